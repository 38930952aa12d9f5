package generate_test

import (
	"fmt"
	"strings"
)

// statefulSet returns a StatefulSet in the namespace shop. It selects its pods by selector, and also has labels.
func statefulSet(name string, replicas int, selector, labels, pod string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: %[1]s, namespace: shop, uid: uid-%[1]s, labels: {%[3]s, %[4]s}},
  spec: {replicas: %[2]d, serviceName: %[1]s-headless, selector: {matchLabels: {%[3]s}}, template: {metadata: {labels: {%[3]s, %[4]s}}, spec: {%[5]s}}}}`,
		name, replicas, selector, labels, pod)
}

// variables turns NAME=VALUE into the entries of a container's env.
func variables(pairs ...string) string {
	var all []string
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		all = append(all, fmt.Sprintf("{name: %s, value: %q}", name, value))
	}
	return strings.Join(all, ", ")
}

// bitnami returns a release of Bitnami's chart with three nodes. env overrides the chart's defaults.
func bitnami(release string, env ...string) string {
	name := release + "-cassandra"
	defaults := variables("BITNAMI_DEBUG=false", "CASSANDRA_CLUSTER_NAME=cassandra", "CASSANDRA_SEEDS="+name+"-0."+name+"-headless.shop.svc.cluster.local",
		"CASSANDRA_PASSWORD_FILE=/opt/bitnami/cassandra/secrets/cassandra-password", "CASSANDRA_USER=cassandra", "CASSANDRA_DATACENTER=dc1",
		"CASSANDRA_ENDPOINT_SNITCH=SimpleSnitch", "CASSANDRA_RACK=rack1", "CASSANDRA_CQL_PORT_NUMBER=9042")
	return statefulSet(name, 3, "app.kubernetes.io/name: cassandra, app.kubernetes.io/instance: "+release,
		"app.kubernetes.io/managed-by: Helm, app.kubernetes.io/version: 5.0.4, helm.sh/chart: cassandra-12.3.4",
		`initContainers: [{name: init-certs, volumeMounts: [{name: certs, mountPath: /certs}]}],
  containers: [{name: cassandra, image: "registry.example/bitnami/cassandra:5.0.4", ports: [{name: intra, containerPort: 7000}, {name: cql, containerPort: 9042}],
    env: [`+defaults+", "+variables(env...)+`]}, {name: metrics, image: registry.example/bitnami/cassandra-exporter}],
  volumes: [{name: certs, secret: {secretName: `+name+`-crt}}]`)
}

const gossiping = "CASSANDRA_ENDPOINT_SNITCH=GossipingPropertyFileSnitch"

// official returns a StatefulSet of Docker's official image, with one node.
func official(name, selector string, env ...string) string {
	return statefulSet(name, 1, selector, "version: v1", `containers: [{name: db, image: "cassandra:5.0", env: [`+variables(env...)+`]}]`)
}

// rack returns a rack of a datacenter whose labels follow its names.
func rack(datacenter, name string) string {
	return official(datacenter+"-"+name, "app: cassandra, dc: "+datacenter+", rack: "+name, gossiping, "CASSANDRA_DC="+strings.ToUpper(datacenter), "CASSANDRA_SEEDS=seeds.shop")
}

// configured returns a StatefulSet that mounts a ConfigMap with the given cassandra.yaml, and that ConfigMap.
func configured(config string) []string {
	return []string{
		statefulSet("db", 3, "app: db", "team: a", `containers: [{name: node, image: "registry.example/db:1", ports: [{containerPort: 7000}, {containerPort: 9042}],
  volumeMounts: [{name: stores, mountPath: /stores}]}], volumes: [{name: config, configMap: {name: db}}, {name: stores, secret: {secretName: stores}}]`),
		fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: db, namespace: shop}, data: {cassandra-rackdc.properties: "# dc=old\ndc=west\n", cassandra.yaml: %q}}`, config),
	}
}

// operated returns a CassandraDatacenter of the ring Shop_Ring, and the StatefulSet that cass-operator makes for it.
func operated(object, name, config string) []string {
	data := fmt.Sprintf(`{"cassandra-yaml":{%s},"cluster-info":{"name":"Shop_Ring"},"datacenter-info":{"name":%q}}`, config, name)
	return []string{
		fmt.Sprintf(`{apiVersion: cassandra.datastax.com/v1beta1, kind: CassandraDatacenter, metadata: {name: %s, namespace: shop},
  spec: {clusterName: Shop_Ring, datacenterName: %s, size: 3, config: {cassandra-yaml: {%s}}}}`, object, name, config),
		statefulSet("shop-ring-"+object+"-r1-sts", 3, "cassandra.datastax.com/cluster: Shop_Ring, cassandra.datastax.com/datacenter: "+object+", cassandra.datastax.com/rack: r1",
			"app.kubernetes.io/name: cassandra, app.kubernetes.io/managed-by: cass-operator",
			`initContainers: [{name: server-config-init, env: [`+variables("CONFIG_FILE_DATA="+data)+`]}], containers: [{name: cassandra}, {name: server-system-logger}]`),
	}
}

const (
	login = `"authenticator": "PasswordAuthenticator", "authorizer": "CassandraAuthorizer"`
	// k8ssandra lists its datacenters out of alphabetical order.
	k8ssandra = `{apiVersion: k8ssandra.io/v1alpha1, kind: K8ssandraCluster, metadata: {name: demo, namespace: shop}, spec: {cassandra: {clusterName: Shop_Ring, datacenters: [
  {metadata: {name: west, commonLabels: {team: a}}, k8sContext: us, datacenterName: US_West, size: 3}, {metadata: {name: east}, k8sContext: home, size: 3}]}}}`
	controller = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: cd-weir, namespace: cd, labels: {app.kubernetes.io/name: weir}, annotations: {meta.helm.sh/release-name: cd}},
  spec: {selector: {matchLabels: {app.kubernetes.io/name: weir}}, template: {spec: {serviceAccountName: releaser}}}}`
	egress = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: cd-weir, namespace: cd, labels: {app.kubernetes.io/name: weir}},
  spec: {podSelector: {matchLabels: {app.kubernetes.io/name: weir}}, egress: [{ports: [{port: 9042}]}]}}`
)

var reaper = statefulSet("reaper", 1, "app.kubernetes.io/name: reaper", "app: cassandra", `containers: [{name: reaper, image: "thelastpickle/cassandra-reaper:3.8", ports: [{containerPort: 8080}]}]`)

func policy(name, ingress string) string {
	return `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: ` + name + `, namespace: shop, uid: uid-1}, spec: {podSelector: {}, policyTypes: [Ingress], ingress: [` + ingress + `]}}`
}

func secret(name, data string) string {
	return `{apiVersion: v1, kind: Secret, metadata: {name: ` + name + `, namespace: shop}, data: {` + data + `}}`
}

func ringObject(name, spec string) string {
	return `{apiVersion: weir.dev/v1alpha1, kind: CassandraRollout, metadata: {name: ` + name + `, namespace: shop}, spec: {` + spec + `}}`
}

func remoteCluster(allowed string) string {
	return `{apiVersion: weir.dev/v1alpha1, kind: RemoteCluster, metadata: {name: us}, spec: {kubeconfigSecretRef: {name: us}, allowedNamespaces: ` + allowed + `},
  status: {conditions: [{type: Ready, status: "True"}]}}`
}
