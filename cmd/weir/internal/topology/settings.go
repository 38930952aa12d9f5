package topology

import (
	"cmp"
	"encoding/json"
	"strings"
)

const (
	// DefaultPort is Cassandra's port for CQL.
	DefaultPort = 9042
	// SimpleDatacenter is the name that SimpleSnitch gives every datacenter.
	SimpleDatacenter = "datacenter1"
)

// Settings say how a client connects to the nodes of a datacenter.
type Settings struct {
	Port int32
	// NeedsLogin is true if the nodes ask for a password, and NeedsGrants if they also check permissions.
	NeedsLogin, NeedsGrants bool
	// NeedsTLS is true if Port refuses plain text, and NeedsCertificate if it also asks for the client's certificate.
	NeedsTLS, NeedsCertificate bool
	// StoreSecrets are the Secrets from which the nodes get their certificates for clients.
	StoreSecrets []string
	// SuperuserSecret names a Secret with the keys username and password, if an operator keeps one.
	SuperuserSecret string
	// PasswordVariable is the container's variable with the superuser's password or the path of its file, if
	// it has one, as in Bitnami's image.
	PasswordVariable string
}

// cassandraYAML is the part of cassandra.yaml that concerns a client.
type cassandraYAML struct {
	ClusterName   string `json:"cluster_name"`
	Snitch        class  `json:"endpoint_snitch"`
	Authenticator class  `json:"authenticator"`
	Authorizer    class  `json:"authorizer"`
	Port          int32  `json:"native_transport_port"`
	TLSPort       int32  `json:"native_transport_port_ssl"`
	Encryption    struct {
		Enabled    bool   `json:"enabled"`
		Optional   bool   `json:"optional"`
		IsMutual   bool   `json:"require_client_auth"`
		Keystore   string `json:"keystore"`
		Truststore string `json:"truststore"`
	} `json:"client_encryption_options"`
	SeedProviders []struct {
		Parameters []struct {
			Seeds string `json:"seeds"`
		} `json:"parameters"`
	} `json:"seed_provider"`
}

// A class is the name of a Java class, without its package.
type class string

func classOf(name string) class { return class(name[strings.LastIndexByte(name, '.')+1:]) }

// UnmarshalJSON reads a name, or the object with class_name that Cassandra 5.0 also accepts.
func (c *class) UnmarshalJSON(data []byte) error {
	var object struct {
		Name string `json:"class_name"`
	}
	err := json.Unmarshal(data, &object.Name)
	if err != nil {
		err = json.Unmarshal(data, &object)
	}
	*c = classOf(object.Name)
	return err
}

// settings returns what y says, with Cassandra's defaults.
func (y *cassandraYAML) settings() Settings {
	s := Settings{Port: cmp.Or(y.Port, DefaultPort), NeedsLogin: y.Authenticator != "" && y.Authenticator != "AllowAllAuthenticator"}
	s.NeedsGrants = s.NeedsLogin && y.Authorizer != "" && y.Authorizer != "AllowAllAuthorizer"
	// With a separate port for TLS, the usual one takes plain text.
	s.NeedsTLS = y.Encryption.Enabled && !y.Encryption.Optional && cmp.Or(y.TLSPort, s.Port) == s.Port
	s.NeedsCertificate = s.NeedsTLS && y.Encryption.IsMutual
	return s
}

// seeds returns the seeds, separated by commas.
func (y *cassandraYAML) seeds() string {
	if len(y.SeedProviders) == 0 || len(y.SeedProviders[0].Parameters) == 0 {
		return ""
	}
	return y.SeedProviders[0].Parameters[0].Seeds
}
