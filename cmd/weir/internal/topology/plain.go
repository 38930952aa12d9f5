package topology

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"
)

// Variables with the superuser's password in Bitnami's image.
const (
	PasswordVariable     = "CASSANDRA_PASSWORD"
	PasswordFileVariable = "CASSANDRA_PASSWORD_FILE"
)

// A rack is a StatefulSet that no operator manages. It may also hold all racks of its datacenter.
type rack struct {
	Datacenter
	ring  string
	seeds []string
}

// readRack reads the configuration of a StatefulSet from its variables and ConfigMaps, as Bitnami's image and
// Docker's official one apply them.
func (s *search) readRack(ctx context.Context, set *appsv1.StatefulSet, c *corev1.Container) *rack {
	pod := &set.Spec.Template
	env, files := s.environment(ctx, pod, c), s.files(ctx, &pod.Spec)
	_, hasDebug := env["BITNAMI_DEBUG"]
	isBitnami := hasDebug || strings.Contains(c.Image, "bitnami")
	var config cassandraYAML
	text, hasFile := files["cassandra.yaml"]
	if err := yaml.Unmarshal([]byte(text), &config); err != nil {
		s.warn("cannot read all of cassandra.yaml of StatefulSet %s: %v", set.Name, err)
	}
	if !isBitnami || !hasFile { // Bitnami's image leaves a mounted file as it is.
		config.override(env)
	}
	if isBitnami && !hasFile {
		config.addBitnamiDefaults(env)
	}
	if !hasFile && (isBitnami || isOfficial(c)) {
		config.Snitch = cmp.Or(config.Snitch, "SimpleSnitch")
	}
	config.Port = cmp.Or(config.Port, namedPort(c))

	r := &rack{ring: config.ClusterName, Datacenter: Datacenter{
		Context: s.context, Sets: []*appsv1.StatefulSet{set}, Nodes: ptr.Deref(set.Spec.Replicas, 1), IsBitnami: isBitnami, Settings: config.settings(),
	}}
	r.Name, r.IsGuessed = datacenterName(config.Snitch, env, files["cassandra-rackdc.properties"], pod.Labels)
	r.StoreSecrets = secretsAt(&pod.Spec, config.Encryption.Truststore, config.Encryption.Keystore)
	r.seeds = strings.Fields(strings.ReplaceAll(cmp.Or(env["CASSANDRA_SEEDS"], config.seeds()), ",", " "))
	if isBitnami {
		r.PasswordVariable = passwordVariable(env)
		r.StoreSecrets = append(r.StoreSecrets, secretsAt(&pod.Spec, "/certs")...) // An init container makes the stores from it.
		if len(r.seeds) == 0 {                                                     // The chart's dynamicSeedDiscovery asks this Service.
			r.seeds = []string{set.Spec.ServiceName}
		}
	}
	return r
}

// isOfficial reports whether c runs Docker's official image, with its own entrypoint.
func isOfficial(c *corev1.Container) bool {
	name := repository(c)
	return len(c.Command) == 0 && (name == "cassandra" || strings.HasSuffix("/"+name, "/library/cassandra"))
}

func passwordVariable(env map[string]string) string {
	for _, name := range []string{PasswordFileVariable, PasswordVariable} {
		if _, ok := env[name]; ok {
			return name
		}
	}
	return ""
}

// override applies the variables that images commonly write into cassandra.yaml.
func (y *cassandraYAML) override(env map[string]string) {
	y.ClusterName = cmp.Or(env["CASSANDRA_CLUSTER_NAME"], y.ClusterName)
	y.Snitch = cmp.Or(classOf(env["CASSANDRA_ENDPOINT_SNITCH"]), y.Snitch)
	y.Authenticator = cmp.Or(classOf(env["CASSANDRA_AUTHENTICATOR"]), y.Authenticator)
	y.Authorizer = cmp.Or(classOf(env["CASSANDRA_AUTHORIZER"]), y.Authorizer)
	if port, err := strconv.ParseUint(env["CASSANDRA_CQL_PORT_NUMBER"], 10, 16); err == nil {
		y.Port = int32(port)
	}
}

func (y *cassandraYAML) addBitnamiDefaults(env map[string]string) {
	y.Encryption.Enabled = slices.Contains([]string{"true", "yes", "1"}, strings.ToLower(env["CASSANDRA_CLIENT_ENCRYPTION"]))
	if env["ALLOW_EMPTY_PASSWORD"] != "yes" || passwordVariable(env) != "" {
		y.Authenticator, y.Authorizer = cmp.Or(y.Authenticator, "PasswordAuthenticator"), cmp.Or(y.Authorizer, "CassandraAuthorizer")
	}
}

// namedPort returns the port that a container declares for CQL, or zero.
func namedPort(c *corev1.Container) int32 {
	for _, p := range c.Ports {
		if slices.Contains([]string{"cql", "native", "tcp-cql"}, p.Name) {
			return p.ContainerPort
		}
	}
	return 0
}

var datacenterProperty = regexp.MustCompile(`(?m)^[ \t]*dc[ \t]*[=:][ \t]*(.*\S)`)

// datacenterName returns the name that a snitch gives a node. Most snitches ask a cloud, so their name is a guess.
func datacenterName(snitch class, env map[string]string, properties string, labels map[string]string) (name string, isGuessed bool) {
	if snitch == "SimpleSnitch" {
		return SimpleDatacenter, false
	}
	if match := datacenterProperty.FindStringSubmatch(properties); match != nil && !strings.ContainsAny(match[1], "${") {
		name = match[1]
	}
	// Bitnami's variable yields to the file, and the official image writes its own into it.
	name = cmp.Or(env["CASSANDRA_DC"], name, env["CASSANDRA_DATACENTER"], env["DATACENTER"])
	if name != "" && (snitch == "" || snitch == "GossipingPropertyFileSnitch") {
		return name, false
	}
	return cmp.Or(name, labels["datacenter"], labels["dc"], SimpleDatacenter), true
}

// serves reports whether a seed names a pod or the Service of r.
func (r *rack) serves(seed string) bool {
	set := r.Sets[0]
	host, _, _ := strings.Cut(strings.ReplaceAll(seed, ":", "."), ".")
	ordinal, isPod := strings.CutPrefix(host, set.Name+"-")
	return host == set.Spec.ServiceName || isPod && strings.Trim(ordinal, "0123456789") == ""
}

// mayJoin reports whether the nodes of r may find those of other. Two releases of a chart have the same
// cluster_name by default, and only their seeds keep them apart.
func (r *rack) mayJoin(other *rack, all []*rack) bool {
	isUnknown := func(seed string) bool {
		return !slices.ContainsFunc(all, func(owner *rack) bool { return owner.serves(seed) })
	}
	if r.ring != other.ring {
		return false
	}
	return len(r.seeds) == 0 || slices.ContainsFunc(r.seeds, other.serves) || slices.ContainsFunc(r.seeds, isUnknown)
}

// ringsOf groups racks into rings, and into datacenters by name.
func ringsOf(racks []*rack) (rings []*Ring) {
	for left := slices.Clone(racks); len(left) > 0; {
		members := []*rack{left[0]}
		left = left[1:]
		for i := 0; i < len(members); i++ {
			left = slices.DeleteFunc(left, func(r *rack) bool {
				joins := r.mayJoin(members[i], racks) || members[i].mayJoin(r, racks)
				if joins {
					members = append(members, r)
				}
				return joins
			})
		}
		ring := &Ring{Name: members[0].ring}
		for _, r := range members {
			if dc := ring.datacenter(r.Name); dc != nil {
				dc.Sets, dc.Nodes = append(dc.Sets, r.Sets...), dc.Nodes+r.Nodes
			} else {
				ring.Datacenters = append(ring.Datacenters, new(r.Datacenter))
			}
		}
		rings = append(rings, ring)
	}
	return rings
}
