package generate_test

import (
	"cmp"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/cmd/weir/internal/generate"
)

// A ringCase runs init for wcr/shop, unless it has another name.
type ringCase struct {
	name               string
	local              []string
	contexts           map[string][]string
	remotes, forbidden []string
	// want has parts of the output or the error. Those that begin with ! must be absent.
	want []string
}

func (c *ringCase) run(t *testing.T) (string, error) {
	t.Helper()
	request := &generate.RingRequest{
		Key: client.ObjectKey{Namespace: "shop", Name: cmp.Or(c.name, "shop")}, Local: discoverytest.New(t, c.local, "", c.forbidden...).Client,
		Remotes: c.remotes, Contexts: map[string]*clientcmdapi.Context{},
		Connect: func(context string) (client.Client, error) {
			if context == "staging" {
				t.Error("connected to a context that nothing names")
			}
			return discoverytest.New(t, c.contexts[context], "").Client, nil
		},
		Flags: func(context string) string { return strings.TrimSuffix(" --context "+context, " --context ") },
	}
	for _, name := range append(slices.Collect(maps.Keys(c.contexts)), "staging") {
		request.Contexts[name] = &clientcmdapi.Context{Cluster: "c", AuthInfo: "u"}
	}
	m, err := generate.ForRing(t.Context(), request)
	if err != nil {
		return "", err
	}
	text, err := m.YAML()
	return string(text), err
}

// commandsIn returns the commands in the comments of the output.
func commandsIn(out string) (script string) {
	for _, match := range regexp.MustCompile(`(?m)^#     (.*\n)`).FindAllStringSubmatch(out, -1) {
		script += match[1]
	}
	return script
}

func TestRing(t *testing.T) {
	const eks, selector = "arn:aws:eks:us-east-1:1:cluster/US", "selector: {matchLabels: {app: cassandra, dc: eu}}"
	eu, us := []string{rack("eu", "a"), rack("eu", "b"), rack("eu", "c")}, map[string][]string{"us": {rack("us", "a")}}
	tls := "client_encryption_options: {enabled: true, truststore: /stores/trust.jks"
	for name, c := range map[string]ringCase{
		"Bitnami": {local: []string{bitnami("db"), controller, egress}, want: []string{
			"- name: datacenter1 selector: matchLabels: app.kubernetes.io/instance: db app.kubernetes.io/name: cassandra cql: credentialsSecretRef: name: weir-shop-login",
			"resourceNames: - weir-shop-login", "name: releaser namespace: cd", "GRANT SELECT", "system_auth", "commonLabels", "!between", "!allowUnavailable", "!Warning",
		}},
		"BitnamiWithoutLogin": {local: []string{strings.Replace(bitnami("db", "ALLOW_EMPTY_PASSWORD=yes"), "CASSANDRA_PASSWORD_FILE", "OTHER", 1)}, want: []string{"!cql", "!Role", "Nothing shows"}},
		"BitnamiPortAndTLS": {
			local: []string{bitnami("db", "CASSANDRA_CQL_PORT_NUMBER=9142", "CASSANDRA_CLIENT_ENCRYPTION=true"), secret("db-cassandra-crt", "ca.crt: Y2E="), controller, egress},
			want:  []string{"port: 9142", "tls: secretRef: name: weir-shop-tls", `get secret db-cassandra-crt -o jsonpath='{.data.ca\.crt}'`, "cqlsh --ssl", "-n cd patch networkpolicy cd-weir", "!Y2E="},
		},
		"TwoReleases":      {local: []string{bitnami("a"), bitnami("b")}, want: []string{"has 2 rings", "wcr/a-cassandra or wcr/b-cassandra"}},
		"OneOfTwoReleases": {name: "b", local: []string{bitnami("a"), bitnami("b")}, want: []string{"instance: b", "!instance: a"}},
		"TwoReleasesOfOneRing": {
			local: []string{bitnami("a", gossiping), bitnami("b", gossiping, "CASSANDRA_DATACENTER=dc2", "CASSANDRA_CQL_PORT_NUMBER=9043", "CASSANDRA_SEEDS=a-cassandra-0.a-cassandra-headless")},
			want:  []string{"name: dc1", "name: dc2", "cqlPort: 9043", "between: hold: 1h approvals: - name: next-datacenter", "cassandrarollouts/next-datacenter", "!ALTER KEYSPACE"},
		},
		"Racks":             {local: append([]string{reaper}, eu...), want: []string{"EU has 3 nodes", "- name: EU selector: matchLabels: app: cassandra dc: eu", "!rack:", "!version", "!reaper"}},
		"Cassandra40":       {local: []string{strings.Replace(bitnami("db"), ":5.0.4", ":4.0.18-debian-12", 1)}, want: []string{"Warning: datacenter datacenter1 runs", "4.1 or newer"}},
		"OneRackSoFar":      {local: eu[:1], want: []string{"!rack:", `allowUnavailable: - "*"`, "Warning: with 1 node"}},
		"SnitchIgnoresName": {local: []string{official("db", "app: db", "CASSANDRA_DC=eu")}, want: []string{"name: datacenter1", "!nodetool info"}},
		"CloudSnitch":       {local: []string{official("db", "app: db", "CASSANDRA_ENDPOINT_SNITCH=Ec2Snitch")}, want: []string{"exec db-0 -c db -- nodetool info", "/spec/datacenters/0/name"}},
		"LabelsOfReaper": {local: []string{official("db", "app: cassandra"), reaper}, want: []string{
			"label statefulset db cassandra-datacenter=db", "matchLabels: cassandra-datacenter: db",
		}},
		"OnDelete": {local: []string{strings.Replace(eu[0], "replicas:", "updateStrategy: {type: OnDelete}, replicas:", 1)}, want: []string{`{"partition":1000000},"type":"RollingUpdate"`}},
		"ConfigMap": {
			local: configured("endpoint_snitch: GossipingPropertyFileSnitch\nnative_transport_port: 9000\nauthenticator: {class_name: org.apache.cassandra.auth.PasswordAuthenticator}"),
			want:  []string{"name: west", "port: 9000", "CQL_PASSWORD", "check no permissions", "!GRANT", "cannot see Weir's Deployment"},
		},
		"Truststore":      {local: append(configured(tls+"}"), secret("stores", "trust.jks: YQ==")), want: []string{"weir-shop-tls --from-file=ca.crt #", "!credentialsSecretRef"}},
		"AuthorityAsPEM":  {local: append(configured(tls+"}"), secret("stores", "ca.crt: YQ==")), want: []string{"get secret stores"}},
		"MutualTLS":       {local: configured(tls + ", require_client_auth: true}"), want: []string{"--from-file=tls.key"}},
		"OptionalTLS":     {local: configured(tls + ", optional: true}"), want: []string{"!tls:"}},
		"ConfigMapDenied": {local: configured(tls + "}"), forbidden: []string{"ConfigMap"}, want: []string{"Warning: cannot read ConfigMap db", "nodetool info"}},

		"PolicyBlocks": {local: []string{eu[0], controller, policy("closed", "{ports: [{port: 9042}], from: [{podSelector: {}}]}")}, want: []string{
			"kind: NetworkPolicy name: closed uid: uid-1", "podSelector: matchLabels: app: cassandra dc: eu", "kubernetes.io/metadata.name: cd",
		}},
		"PolicyOpensPort":  {local: []string{bitnami("db"), policy("closed", ""), policy("open", "{ports: [{port: cql}]}")}, want: []string{"!NetworkPolicy"}},
		"PolicyAdmitsWeir": {local: []string{eu[0], controller, policy("open", "{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: cd}}}]}")}, want: []string{"!NetworkPolicy"}},
		"PolicyDenied":     {local: eu, forbidden: []string{"NetworkPolicy"}, want: []string{"Warning: cannot list NetworkPolicies", "kind: CassandraRollout"}},

		"Operator": {local: slices.Concat(operated("dc1", "Main_DC", login), []string{reaper}), want: []string{
			"- name: Main_DC selector: matchLabels: cassandra.datastax.com/datacenter: dc1 cql:", "get secret shop-ring-superuser", "patch cassandradatacenter dc1",
		}},
		"OperatorDenied":      {local: operated("dc1", "Main_DC", login), forbidden: []string{"CassandraDatacenter"}, want: []string{"name: Main_DC", "shop-ring-superuser", "Warning: cannot list CassandraDatacenters"}},
		"OperatorHasNoSetYet": {local: operated("dc1", "Main_DC", login)[:1], want: []string{"name: Main_DC", "datacenter: dc1", "get pods -l", "!allowUnavailable"}},
		"OperatorAndChart":    {name: "dc1", local: append(operated("dc1", "dc1", ""), bitnami("db")), want: []string{"name: dc1", "!datacenter1", "!cql"}},
		"K8ssandra": {local: append(operated("east", "east", login), k8ssandra), contexts: map[string][]string{"us": operated("west", "US_West", login)}, want: []string{
			"- name: US_West selector: matchLabels: cassandra.datastax.com/datacenter: west clusterRef: name: us - name: east selector: matchLabels: cassandra.datastax.com/datacenter: east between:",
			"kind: RemoteCluster", `/datacenters/0/metadata/commonLabels","value":{"team":"a","weir.dev/rollout":"shop"}`, "!home", "!patch cassandradatacenter", "!system_auth",
		}},
		"K8ssandraWithoutContext": {local: []string{k8ssandra}, want: []string{"name: US_West", "clusterRef: name: home", "credentialsSecretRef", "Warning: the datacenters in context us"}},
		"K8ssandraDenied":         {local: append(operated("east", "east", ""), k8ssandra), forbidden: []string{"K8ssandraCluster"}, want: []string{"may lack the datacenters in other clusters"}},
		"K8ssandraElsewhere":      {local: []string{strings.Replace(k8ssandra, "name: east", "name: east, namespace: other", 1)}, want: []string{"datacenter east in namespace other"}},

		"Remote": {local: eu, contexts: us, remotes: []string{"us", "us"}, want: []string{
			"allowedNamespaces: matchLabels: kubernetes.io/metadata.name: shop", "clusterRef: name: us", "helm install weir", "--kube-context us", "create secret generic us", "!set-context",
		}},
		"SecretIsNoWord": {
			local:    append([]string{strings.NewReplacer("Ref: {name: us}", "Ref: {name: x $(id)}", "True", "False").Replace(remoteCluster("{}"))}, eu...),
			contexts: us, remotes: []string{"us"}, want: []string{"create secret generic 'x $(id)'"},
		},
		"DatacenterIsNoWord": {
			local: []string{strings.NewReplacer("name: west", "name: x $(id)", "name: east", "name: x $(pwd)").Replace(k8ssandra)},
			want:  []string{"datacenter='x $(", "!datacenter=x"},
		},
		"ApproverExists": {
			local: append([]string{`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: weir-shop-approver, namespace: shop}}`, rack("ap", "a")}, eu...),
			want:  []string{"between:", "!create rolebinding"},
		},
		"OnlyOperatorThere": {contexts: map[string][]string{"us": {k8ssandra}}, remotes: []string{"us"}, want: []string{"context us: ", "no nodes"}},
		"OnlyRemote":        {contexts: us, remotes: []string{"us"}, want: []string{"name: US", "clusterRef"}},
		"ContextIsNoName":   {local: eu, contexts: map[string][]string{eks: us["us"]}, remotes: []string{eks}, want: []string{"clusterRef: name: arn-aws-eks-us-east-1-1-cluster-us", "config set-context arn-aws"}},
		"WeirRunsThere": {local: eu, remotes: []string{"us"}, want: []string{"helm upgrade cd", "remoteNamespaces={other,shop}", "-n cd wait secret/cd-weir-remote"}, contexts: map[string][]string{"us": {
			rack("us", "a"), controller, `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: cd-weir-remote-work, namespace: other, labels: {app.kubernetes.io/name: weir}}}`,
		}}},
		"RemoteClusterExists": {local: append([]string{remoteCluster("{matchLabels: {kubernetes.io/metadata.name: other}}")}, eu...), contexts: us, remotes: []string{"us"}, want: []string{
			`"values":["other","shop"]`, "!kind: RemoteCluster", "!helm install", "!token",
		}},
		"RemoteClusterDenied": {local: eu, contexts: us, remotes: []string{"us"}, forbidden: []string{"RemoteCluster"}, want: []string{"have an administrator", "!kind: RemoteCluster"}},
		"UnknownContext":      {local: eu, remotes: []string{"usa"}, want: []string{"context usa: your kubeconfig has no such context"}},
		"OwnContext":          {local: eu, contexts: map[string][]string{"eu": eu}, remotes: []string{"eu"}, want: []string{"datacenter EU was found twice"}},
		"OtherRingThere":      {local: eu, contexts: map[string][]string{"us": {bitnami("db")}}, remotes: []string{"us"}, want: []string{"no nodes with the cluster_name"}},

		"Exists": {
			local: []string{bitnami("a"), bitnami("b"), ringObject("shop", "pauseAfterNode: 1m, cql: {credentialsSecretRef: {name: mine}}, datacenters: [{name: dc1, selector: {matchLabels: {app.kubernetes.io/instance: b}}}]")},
			want:  []string{"pauseAfterNode: 1m", "name: mine", "selects datacenter datacenter1 by the name dc1", "!CREATE ROLE", "!instance: a"},
		},
		"GainsDatacenter": {local: append([]string{rack("ap", "a"), ringObject("shop", "datacenters: [{name: EU, "+selector+"}]")}, eu...), want: []string{"dc: eu - name: AP", "between:"}},
		"KeepsRegion":     {local: append([]string{ringObject("shop", "datacenters: [{name: EU, "+selector+"}, {name: AP, clusterRef: {name: ap}, "+selector+"}]")}, eu...), want: []string{"name: ap", "!between:"}},
		"SecretExists":    {local: []string{bitnami("db"), secret("weir-shop-login", "")}, want: []string{"ALTER ROLE", "!urandom"}},
		"Taken":           {local: append([]string{ringObject("old", "datacenters: [{name: EU, "+selector+"}]")}, eu...), want: []string{"write wcr/old"}},
		"Labeled":         {local: []string{official("db", "weir.dev/rollout: old")}, want: []string{"write wcr/old"}},
		"NoRing":          {local: []string{reaper}, want: []string{`namespace "shop" has no K8ssandraCluster`}},
		"SetsDenied":      {local: eu, forbidden: []string{"StatefulSet"}, want: []string{"cannot list StatefulSets", "ask an administrator"}},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := c.run(t)
			if err != nil {
				if slices.ContainsFunc(c.want, func(part string) bool { return part[0] == '!' }) {
					t.Fatal(err)
				}
				discoverytest.Expect(t, err.Error(), c.want...)
				return
			}
			discoverytest.Expect(t, out, c.want...)
			var r v1alpha1.CassandraRollout
			documents := strings.Split(out, "\n---\n")
			if err := yaml.UnmarshalStrict([]byte(documents[len(documents)-1]), &r); err != nil || len(r.Spec.Datacenters) == 0 {
				t.Errorf("the last document is no CassandraRollout: %v\n%s", err, out)
			}
			if text, err := exec.CommandContext(t.Context(), "sh", "-n", "-c", commandsIn(out)).CombinedOutput(); err != nil {
				t.Errorf("the commands are no valid script: %s\n%s", text, out)
			}
		})
	}
}

// TestRingLogin runs the steps in a shell, where kubectl runs the command of an exec itself, and cqlsh prints its input.
func TestRingLogin(t *testing.T) {
	const password = `-it's "a" $HOME\n`
	dir := t.TempDir()
	for name, script := range map[string]string{
		"kubectl": `#!/bin/sh
case "$*" in
*" exec "*) while [ "$1" != -- ]; do shift; done; shift; exec "$@" ;;
*"create secret"*) cat > "$DIR/created" ;;
*weir-shop-login*) base64 < "$DIR/created" ;;
*.username*) printf admin | base64 ;;
*.password*) printf %s "$CASSANDRA_PASSWORD" | base64 ;;
*podIP*) printf 10.0.0.1 ;;
esac`,
		"cqlsh":    "#!/bin/sh\n" + `printf '%s ' cqlsh "$@" "$(cat)" >&2; echo "{'replication_factor': '$FACTOR'}"`,
		"nodetool": "#!/bin/sh\n" + `echo nodetool "$@"`,
		"password": password,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		local  []string
		factor string
	}{
		"PasswordFile":     {[]string{bitnami("db")}, "1"},
		"PasswordVariable": {[]string{strings.Replace(bitnami("db"), "CASSANDRA_PASSWORD_FILE", "CASSANDRA_PASSWORD", 1)}, "5"},
		"Operator":         {operated("dc1", "dc1", login), "1"},
		"Plain":            {configured("{" + login + "}"), "3"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := (&ringCase{local: c.local}).run(t)
			if err != nil {
				t.Fatal(err)
			}
			sh := exec.CommandContext(t.Context(), "sh", "-ec", commandsIn(out))
			sh.Env = []string{
				"PATH=" + dir + ":" + os.Getenv("PATH"), "DIR=" + dir, "FACTOR=" + c.factor, "CQL_USER=admin", "CQL_PASSWORD=" + password,
				"CASSANDRA_USER=admin", "CASSANDRA_PASSWORD=" + password, "CASSANDRA_PASSWORD_FILE=" + filepath.Join(dir, "password"),
			}
			got, err := sh.CombinedOutput()
			created, _ := os.ReadFile(filepath.Join(dir, "created"))
			if err != nil || len(created) != 32 {
				t.Fatalf("got %v and the password %q:\n%s", err, created, got)
			}
			discoverytest.Expect(t, string(got), "GRANT SELECT ON system_views.repair_participates TO weir;",
				"cqlsh --username=admin --password="+password+" 10.0.0.1 9042 CREATE ROLE IF NOT EXISTS weir; ALTER ROLE weir WITH LOGIN = true AND PASSWORD = '"+string(created)+"';")
			if repairs, want := strings.Count(string(got), "repair --full system_auth"), map[string]int{"1": 6}[c.factor]; repairs != want {
				t.Errorf("got %d repairs of system_auth with %s replicas, want %d:\n%s", repairs, c.factor, want, got)
			}
		})
	}
}
