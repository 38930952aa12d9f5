package topology

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// Labels that cass-operator puts on StatefulSets.
	clusterLabel, datacenterLabel = "cassandra.datastax.com/cluster", "cassandra.datastax.com/datacenter"
	// k8ssandraLabel is where k8ssandra-operator puts the name of a CassandraDatacenter's K8ssandraCluster.
	k8ssandraLabel = "k8ssandra.io/cluster-name"
)

// cassandraDatacenter is a part of cass-operator's kind.
type cassandraDatacenter struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		ClusterName, DatacenterName, SuperuserSecretName, ConfigSecret string
		Size                                                           int32
		Config                                                         operatorConfig
	}
}

// operatorConfig is spec.config of a CassandraDatacenter. In a pod template, the operator has added the names.
type operatorConfig struct {
	Cluster    struct{ Name string } `json:"cluster-info"`
	Datacenter struct{ Name string } `json:"datacenter-info"`
	YAML       cassandraYAML         `json:"cassandra-yaml"`
}

// listCustom reads the objects of a kind that the cluster may lack. If that fails, it warns and returns none.
// neededFor names what the output then lacks. There is no warning unless such an object is expected.
func listCustom[T any](ctx context.Context, s *search, apiVersion, kind, neededFor string, isExpected bool) []T {
	list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": apiVersion, "kind": kind + "List"}}
	err := s.List(ctx, list, client.InNamespace(s.namespace))
	if err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) && isExpected {
		s.warn("cannot list %ss, so this output may lack %s: %v", kind, neededFor, err)
	}
	items := make([]T, len(list.Items))
	for i := range list.Items {
		text, err := list.Items[i].MarshalJSON()
		if err = cmp.Or(err, json.Unmarshal(text, &items[i])); err != nil {
			s.warn("cannot read all of %s %s: %v", kind, list.Items[i].GetName(), err)
		}
	}
	return items
}

// operatedRings returns the rings of cass-operator. The StatefulSets say what the nodes run. A
// CassandraDatacenter adds the superuser, and stands in for StatefulSets that do not exist yet.
func (s *search) operatedRings(ctx context.Context, sets []*appsv1.StatefulSet) (rings []*Ring) {
	objects := listCustom[cassandraDatacenter](ctx, s, "cassandra.datastax.com/v1beta1", "CassandraDatacenter", "the name of the superuser's Secret", len(sets) > 0)
	owned := map[string][]*appsv1.StatefulSet{}
	for _, set := range sets {
		name := set.Labels[datacenterLabel]
		if owner := metav1.GetControllerOfNoCopy(set); owner != nil {
			name = owner.Name // In some versions, the label has spec.datacenterName.
		}
		owned[name] = append(owned[name], set)
		if !slices.ContainsFunc(objects, func(o cassandraDatacenter) bool { return o.Name == name }) {
			objects = append(objects, cassandraDatacenter{ObjectMeta: metav1.ObjectMeta{Name: name}})
		}
	}
	slices.SortFunc(objects, func(a, b cassandraDatacenter) int { return strings.Compare(a.Name, b.Name) })
	for i := range objects {
		name, dc := s.readDatacenter(&objects[i], owned[objects[i].Name])
		ring := ensureRing(&rings, name)
		ring.Datacenters = append(ring.Datacenters, dc)
	}
	return rings
}

// readDatacenter returns a datacenter and the name of its ring. If o could not be read, it has only its name.
func (s *search) readDatacenter(o *cassandraDatacenter, sets []*appsv1.StatefulSet) (ring string, dc *Datacenter) {
	config, pod := o.Spec.Config, &corev1.PodSpec{}
	dc = &Datacenter{Context: s.context, Sets: sets, Object: o.Name, Owner: o.Labels[k8ssandraLabel]}
	for _, set := range sets {
		pod, ring = &set.Spec.Template.Spec, set.Labels[clusterLabel]
		dc.Nodes += ptr.Deref(set.Spec.Replicas, 1)
	}
	dc.Nodes = max(dc.Nodes, o.Spec.Size)
	for _, c := range pod.InitContainers {
		for _, v := range c.Env {
			if v.Name == "CONFIG_FILE_DATA" && v.ValueFrom != nil {
				s.warn("Secret %s configures datacenter %s: if it sets a port, a login or TLS, add spec.cql", cmp.Or(o.Spec.ConfigSecret, v.Name), o.Name)
			} else if v.Name == "CONFIG_FILE_DATA" {
				_ = json.Unmarshal([]byte(v.Value), &config) // It skips a value of another type, and reads the others.
			}
		}
	}
	ring = cmp.Or(o.Spec.ClusterName, config.Cluster.Name, ring)
	dc.Name, dc.Settings = cmp.Or(config.Datacenter.Name, o.Spec.DatacenterName, o.Name), config.YAML.settings()
	dc.IsGuessed = config.Datacenter.Name == "" && o.Spec.ClusterName == ""
	dc.SuperuserSecret = cmp.Or(o.Spec.SuperuserSecretName, superuserSecret(ring))
	dc.StoreSecrets = secretsAt(pod, config.YAML.Encryption.Truststore, config.YAML.Encryption.Keystore)
	return ring, dc
}

var dnsLabel = regexp.MustCompile(`[a-z]([-a-z0-9]*[a-z0-9])?`)

// superuserSecret returns the name of the Secret that the operators create for a ring.
func superuserSecret(ring string) string {
	if len(validation.IsDNS1035Label(ring)) > 0 {
		ring = strings.Join(dnsLabel.FindAllString(strings.ReplaceAll(strings.ToLower(ring), "_", "-"), -1), "")
	}
	return ring + "-superuser"
}
