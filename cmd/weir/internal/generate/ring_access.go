package generate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/shell"
	"github.com/weir-dev/weir/cmd/weir/internal/topology"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
)

// addAccess sets spec.cql, and adds the Role and the steps for the Secrets that it names.
func (g *ringGenerator) addAccess(ctx context.Context) {
	spec, all := &g.rollout.Spec, g.ring.Datacenters
	cql := cmp.Or(spec.CQL, &v1alpha1.CassandraCQL{})
	if cql.Port == 0 && all[0].Port != topology.DefaultPort {
		cql.Port = all[0].Port
	}
	for _, dc := range all {
		// A port that differs in an existing spec is the user's correction.
		isNew := dc.EntryIn(g.stored, clusterName(dc.Context)) == nil
		if entry := &spec.Datacenters[g.entryOf(dc)]; isNew && entry.CQLPort == 0 && dc.Port != cmp.Or(cql.Port, topology.DefaultPort) {
			entry.CQLPort = dc.Port
		}
		if dc.NeedsTLS != all[0].NeedsTLS {
			g.warn("only one of the datacenters %s and %s requires TLS, and Weir connects to all in the same way: let both accept TLS", all[0].Name, dc.Name)
		}
	}
	var secrets []string
	if i := slices.IndexFunc(all, func(dc *topology.Datacenter) bool { return dc.NeedsTLS }); i >= 0 {
		name := "weir-" + g.Key.Name + "-tls"
		if cql.TLS = cmp.Or(cql.TLS, &v1alpha1.CassandraTLS{SecretRef: v1alpha1.LocalSecretReference{Name: name}}); cql.TLS.SecretRef.Name == name {
			secrets = append(secrets, name)
			g.addTLS(ctx, all[i], name)
		}
	}
	if i := slices.IndexFunc(all, func(dc *topology.Datacenter) bool { return dc.NeedsLogin }); i >= 0 {
		name := "weir-" + g.Key.Name + "-login"
		if cql.CredentialsSecretRef = cmp.Or(cql.CredentialsSecretRef, &v1alpha1.LocalSecretReference{Name: name}); cql.CredentialsSecretRef.Name == name {
			secrets = append(secrets, name)
			g.addLogin(ctx, all[i], name)
		}
	}
	if *cql == (v1alpha1.CassandraCQL{}) {
		g.note("Nothing shows that the nodes require a login or TLS. If they do, docs/cassandra/README.md in Weir's repository says how to give Weir access")
		return
	}
	spec.CQL = cql
	if len(secrets) > 0 {
		g.addSecretRole(secrets)
	}
}

// addSecretRole lets the controller read the named Secrets.
func (g *ringGenerator) addSecretRole(secrets []string) {
	metadata := metav1.ObjectMeta{Namespace: g.Key.Namespace, Name: "weir-" + g.Key.Name + "-cql"}
	version := rbacv1.SchemeGroupVersion.String()
	g.objects = append(g.objects, manifest{
		APIVersion: version, Kind: "Role", Metadata: metadata,
		Rules: []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"secrets"}, ResourceNames: secrets, Verbs: []string{"get"}}},
	}, manifest{
		APIVersion: version, Kind: "RoleBinding", Metadata: metadata, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: metadata.Name},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: g.installation().Namespace, Name: g.weir.ServiceAccount}},
	})
	g.note("Role %s lets the ServiceAccount %s/%s read Secret %s", metadata.Name, g.weir.Namespace, g.weir.ServiceAccount, strings.Join(secrets, " and "))
}

// secret returns a Secret of the ring's namespace in a context, or nil if it cannot be read.
func (g *ringGenerator) secret(ctx context.Context, context, name string) *corev1.Secret {
	secret := &corev1.Secret{}
	if c, err := g.connect(context); err != nil || c.Get(ctx, client.ObjectKey{Namespace: g.Key.Namespace, Name: name}, secret) != nil {
		return nil
	}
	return secret
}

// readKey returns a command that prints a key of a Secret.
func readKey(kubectl, secret, key string) string {
	return fmt.Sprintf(`%s get secret %s -o jsonpath='{.data.%s}' | base64 -d`, kubectl, shell.Quote(secret), strings.ReplaceAll(key, ".", `\.`))
}

// addTLS adds the step that creates a Secret with the certificates. Weir never gets the key of a node.
func (g *ringGenerator) addTLS(ctx context.Context, dc *topology.Datacenter, name string) {
	if g.secret(ctx, "", name) != nil {
		return
	}
	create := g.kubectl("") + " create secret generic " + name
	if dc.NeedsCertificate {
		g.step("The nodes require mutual TLS. Save their certificate authority as ca.crt, and a client certificate for Weir as tls.crt and tls.key, all as PEM. Then store them",
			create+" --from-file=ca.crt --from-file=tls.crt --from-file=tls.key")
		return
	}
	for _, store := range dc.StoreSecrets {
		if secret := g.secret(ctx, dc.Context, store); secret != nil && len(secret.Data["ca.crt"]) > 0 {
			g.step("The nodes require TLS. Copy their certificate authority, and repeat this if it changes",
				readKey(g.kubectl(dc.Context), store, "ca.crt")+" | "+create+" --from-file=ca.crt=/dev/stdin")
			return
		}
	}
	g.step("The nodes require TLS. Save their certificate authority as ca.crt, in PEM format. 'keytool -list -rfc' prints it from a truststore. Then store it",
		create+" --from-file=ca.crt")
}

// addLogin adds the steps that create Weir's role, and let logins work while a node restarts.
func (g *ringGenerator) addLogin(ctx context.Context, dc *topology.Datacenter, name string) {
	text := "The nodes require a login. Create the role weir, which cannot read your data"
	if !dc.NeedsGrants {
		text = "The nodes require a login, and check no permissions. Create the role weir"
	}
	if dc.SuperuserSecret == "" && dc.PasswordVariable == "" {
		text += ". First set CQL_USER and CQL_PASSWORD to a superuser's, unless both are cassandra"
	}
	if dc.NeedsCertificate {
		text += ". cqlsh needs a client certificate in the pod's cqlshrc"
	}
	commands := []string{g.cqlFunction(dc)}
	if g.secret(ctx, "", name) == nil {
		commands = append(commands, fmt.Sprintf(`printf %%s "$(head -c 24 /dev/urandom | base64)" | %s create secret generic %s --from-literal=username=weir --from-file=password=/dev/stdin`, g.kubectl(""), name))
	}
	commands = append(commands, fmt.Sprintf(`password=$(%s) && [ -n "$password" ] && cql "CREATE ROLE IF NOT EXISTS weir; ALTER ROLE weir WITH LOGIN = true AND PASSWORD = '$password';"`,
		readKey(g.kubectl(""), name, "password")))
	if dc.NeedsGrants {
		commands = append(commands, fmt.Sprintf(`cql "$(printf 'GRANT SELECT ON system_views.%%s TO weir; ' %s)"`, strings.Join(nodes.Views, " ")))
	}
	g.step(text, commands...)

	// k8ssandra-operator replicates system_auth itself, and so must anyone whose logins work in two datacenters.
	if pods := podsOf(dc); dc.Owner == "" && len(g.rollout.Spec.Datacenters) == 1 && len(pods) >= quorumNodes {
		g.step("If system_auth still has one replica, logins fail while that node restarts. Add two, one at a time, so that every quorum has the roles. This can take minutes. If it is interrupted, run repair, and then the last line again",
			fmt.Sprintf(`repair() { for pod in %s; do %s -- nodetool repair --full system_auth || return; done; }`, strings.Join(pods, " "), g.exec(dc, `"$pod"`)),
			`replicate() { cql "ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': $1};" && repair; }`,
			`if cql "DESCRIBE KEYSPACE system_auth;" | grep "'replication_factor': '[12]'"; then replicate 2 && replicate 3; fi`)
	}
}

// cqlFunction returns the shell function cql, which runs its argument as a superuser. Passwords travel on
// standard input, because the API server logs the arguments of kubectl exec.
func (g *ringGenerator) cqlFunction(dc *topology.Datacenter) string {
	kubectl := g.kubectl(dc.Context)
	pod := fmt.Sprintf(`"$(%s get pods -l cassandra.datastax.com/datacenter=%s -o jsonpath='{.items[0].metadata.name}')"`, kubectl, shell.Quote(dc.Object))
	if pods := podsOf(dc); len(pods) > 0 {
		pod = pods[0]
	} else if dc.Object == "" {
		pod = dc.Sets[0].Name + "-0"
	}
	input, login := `"${CQL_USER:-cassandra}" "${CQL_PASSWORD:-cassandra}" `, `read -r u; read -r p`
	switch {
	case dc.SuperuserSecret != "":
		input = fmt.Sprintf(`"$(%s)" "$(%s)" `, readKey(kubectl, dc.SuperuserSecret, "username"), readKey(kubectl, dc.SuperuserSecret, "password"))
	case dc.PasswordVariable == topology.PasswordFileVariable:
		input, login = "", `u=${CASSANDRA_USER:-cassandra}; p=$(cat "$`+dc.PasswordVariable+`")`
	case dc.PasswordVariable != "":
		input, login = "", `u=${CASSANDRA_USER:-cassandra}; p=$`+dc.PasswordVariable
	}
	cqlsh := "cqlsh"
	if dc.NeedsTLS {
		cqlsh = "SSL_VALIDATE=false cqlsh --ssl" // The connection stays within the pod.
	}
	address := fmt.Sprintf(`"$(%s get pod %s -o jsonpath='{.status.podIP}')"`, kubectl, pod)
	return fmt.Sprintf(`cql() { printf '%%s\n' %s"$1" | %s -i -- sh -c '%s; %s --username="$u" --password="$p" "$0" %d' %s; }`,
		input, g.exec(dc, pod), login, cqlsh, dc.Port, address)
}
