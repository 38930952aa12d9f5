// Package topology finds the datacenters of a Cassandra ring in StatefulSets and in the objects of
// cass-operator and k8ssandra-operator. It reads with the user's rights, and asks no node.
package topology

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/rollout/explain"
)

// A Ring is a Cassandra cluster.
type Ring struct {
	// Name is cluster_name, if that is known.
	Name        string
	Datacenters []*Datacenter
	// K8ssandra is nil unless a K8ssandraCluster defines the ring.
	K8ssandra *K8ssandraCluster
	// Warnings say what could not be read.
	Warnings []string
}

// ensureRing returns the ring with the given name, and appends it to rings if it is new.
func ensureRing(rings *[]*Ring, name string) *Ring {
	at := slices.IndexFunc(*rings, func(r *Ring) bool { return r.Name == name })
	if at < 0 {
		at, *rings = len(*rings), append(*rings, &Ring{Name: name})
	}
	return (*rings)[at]
}

// A Datacenter is a part of a Ring.
type Datacenter struct {
	// Name is its name in Cassandra. IsGuessed is true if no object states it.
	Name      string
	IsGuessed bool
	// Context is the kubeconfig context of its cluster. It is empty for the cluster that Weir runs in.
	Context string
	// Sets is empty if only an operator's object is known.
	Sets []*appsv1.StatefulSet
	// Selector is nil if no labels tell Sets from the other StatefulSets of the namespace.
	Selector map[string]string
	Nodes    int32
	// Object names its CassandraDatacenter, and Owner the K8ssandraCluster that writes that.
	Object, Owner string
	IsBitnami     bool
	Settings
}

// A Query says which ring to find, and where.
type Query struct {
	// Key is that of the CassandraRollout. If a namespace has several rings, the name chooses one.
	Key client.ObjectKey
	// Existing is the spec of that CassandraRollout, or empty.
	Existing v1alpha1.CassandraRolloutSpec
	// Local reads the cluster that Weir runs in.
	Local client.Client
	// Contexts name other clusters that have datacenters.
	Contexts []string
	// Connect returns a client for a context.
	Connect func(context string) (client.Client, error)
}

// Find returns a ring. Of other clusters, it reads only those that q or a K8ssandraCluster names: a cluster
// for tests often has a ring of the same name.
func Find(ctx context.Context, q *Query) (*Ring, error) {
	local := &search{Reader: q.Local, namespace: q.Key.Namespace}
	rings, err := local.rings(ctx)
	if err != nil {
		return nil, err
	}
	ring := &Ring{}
	if len(rings) > 0 || len(q.Contexts) == 0 {
		if ring, err = q.choose(rings); err != nil {
			return nil, errors.New(strings.Join(append([]string{err.Error()}, local.warnings...), ". Also, "))
		}
	}
	ring.Warnings = local.warnings
	for _, name := range q.Contexts {
		if err := q.addRemote(ctx, ring, name); err != nil {
			return nil, fmt.Errorf("context %s: %w", name, err)
		}
	}
	k := ring.K8ssandra
	if k == nil {
		return ring, nil
	}
	if err := k.validate(); err != nil {
		return nil, err
	}
	for _, name := range k.remoteContexts(ring) {
		if err := q.addRemote(ctx, ring, name); err != nil {
			ring.Warnings = append(ring.Warnings, fmt.Sprintf("the datacenters in context %s are taken from the K8ssandraCluster alone, "+
				"and the steps need that context: %v", name, err))
		}
	}
	k.complete(ring)
	return ring, nil
}

// Names reports whether key names a ring, or a part of one.
func Names(ctx context.Context, c client.Reader, key client.ObjectKey) bool {
	rings, _ := (&search{Reader: c, namespace: key.Namespace}).rings(ctx) // What cannot be read is no ring.
	return len((&Query{Key: key}).named(rings)) > 0
}

// addRemote adds the datacenters that a ring has in another cluster.
func (q *Query) addRemote(ctx context.Context, ring *Ring, name string) error {
	c, err := q.Connect(name)
	if err != nil {
		return err
	}
	remote := &search{Reader: c, namespace: q.Key.Namespace, context: name}
	rings, err := remote.rings(ctx)
	if err != nil {
		return err
	}
	isKnown, missing := len(ring.Datacenters) > 0 || ring.K8ssandra != nil, "nodes"
	if isKnown {
		missing = fmt.Sprintf("nodes with the cluster_name %q", ring.Name)
	}
	if rings = slices.DeleteFunc(rings, func(r *Ring) bool { return len(r.Datacenters) == 0 || isKnown && r.Name != ring.Name }); len(rings) == 0 {
		return fmt.Errorf("namespace %s has no %s there: a ring needs the same namespace in every cluster", q.Key.Namespace, missing)
	}
	found, err := q.choose(rings)
	if err != nil {
		return err
	}
	for _, dc := range found.Datacenters {
		if existing := ring.datacenter(dc.Name); existing != nil && (!dc.IsGuessed || dc.isSame(existing)) {
			return fmt.Errorf("datacenter %s was found twice: name each other cluster once, and only those of this ring. A datacenter cannot span clusters", dc.Name)
		} else if existing != nil {
			dc.Name += fmt.Sprint("-", len(ring.Datacenters)+1)
		}
		ring.Datacenters = append(ring.Datacenters, dc)
	}
	ring.Name, ring.Warnings = found.Name, append(ring.Warnings, remote.warnings...)
	return nil
}

// choose returns the ring that q names, or else the only one.
func (q *Query) choose(rings []*Ring) (*Ring, error) {
	if named := q.named(rings); len(named) > 0 {
		rings = named
	}
	switch len(rings) {
	case 0:
		return nil, fmt.Errorf("namespace %q has no K8ssandraCluster, no CassandraDatacenter, and no StatefulSet with a container or an image named cassandra: "+
			"choose another namespace with -n", q.Key.Namespace)
	case 1:
		return rings[0], nil
	}
	var names []string
	for _, r := range rings {
		names = append(names, "wcr/"+r.handle())
	}
	return nil, fmt.Errorf("namespace %q has %d rings, and %q does not choose one: write %s", q.Key.Namespace, len(rings), q.Key.Name, strings.Join(names, " or "))
}

// named returns the rings that q means. The name of an object counts before a name that rings can share.
func (q *Query) named(rings []*Ring) []*Ring {
	name := q.Key.Name
	hasDatacenter := func(is func(*Datacenter) bool) func(*Ring) bool {
		return func(r *Ring) bool { return slices.ContainsFunc(r.Datacenters, is) }
	}
	hasLabel := func(key string) func(*Ring) bool {
		return hasDatacenter(func(dc *Datacenter) bool {
			return slices.ContainsFunc(dc.Sets, func(set *appsv1.StatefulSet) bool { return set.Labels[key] == name })
		})
	}
	for _, isMeant := range []func(*Ring) bool{
		hasDatacenter(func(dc *Datacenter) bool { return dc.EntryIn(&q.Existing, dc.Context) != nil }),
		hasLabel(v1alpha1.RolloutLabel),
		func(r *Ring) bool { return r.K8ssandra != nil && r.K8ssandra.Name == name },
		hasDatacenter(func(dc *Datacenter) bool { return dc.Object == name || dc.has(name) }),
		hasLabel("app.kubernetes.io/instance"),
		func(r *Ring) bool { return strings.EqualFold(r.Name, name) },
	} {
		if meant := slices.DeleteFunc(slices.Clone(rings), func(r *Ring) bool { return !isMeant(r) }); len(meant) > 0 {
			return meant
		}
	}
	return nil
}

// handle returns a name that chooses r.
func (r *Ring) handle() string {
	if r.K8ssandra != nil {
		return r.K8ssandra.Name
	}
	if dc := r.Datacenters[0]; dc.Object != "" {
		return dc.Object
	}
	return r.Datacenters[0].Sets[0].Name
}

func (r *Ring) datacenter(name string) *Datacenter {
	if i := slices.IndexFunc(r.Datacenters, func(dc *Datacenter) bool { return dc.Name == name }); i >= 0 {
		return r.Datacenters[i]
	}
	return nil
}

func (dc *Datacenter) has(name string) bool {
	return slices.ContainsFunc(dc.Sets, func(set *appsv1.StatefulSet) bool { return set.Name == name })
}

// isSame reports whether two contexts have led to the same StatefulSet.
func (dc *Datacenter) isSame(other *Datacenter) bool {
	return len(dc.Sets) > 0 && len(other.Sets) > 0 && dc.Sets[0].UID == other.Sets[0].UID
}

// EntryIn returns the entry of a spec that selects a StatefulSet of dc, or nil. cluster is the name of dc's RemoteCluster.
func (dc *Datacenter) EntryIn(spec *v1alpha1.CassandraRolloutSpec, cluster string) *v1alpha1.CassandraDatacenter {
	for i := range spec.Datacenters {
		entry := &spec.Datacenters[i]
		if spec.ClusterOf(entry.Name) == cluster &&
			slices.ContainsFunc(dc.Sets, func(set *appsv1.StatefulSet) bool { return discovery.Matches(&entry.Selector, set.Labels) }) {
			return entry
		}
	}
	return nil
}

// A search reads one namespace of one cluster.
type search struct {
	client.Reader
	namespace, context string
	warnings           []string
	// configMaps caches the data of the ConfigMaps by name.
	configMaps map[string]map[string]string
}

func (s *search) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if s.context != "" {
		text = "in context " + s.context + ", " + text
	}
	if !slices.Contains(s.warnings, text) {
		s.warnings = append(s.warnings, text)
	}
}

// rings returns all rings in the namespace.
func (s *search) rings(ctx context.Context) ([]*Ring, error) {
	var list appsv1.StatefulSetList
	if err := s.List(ctx, &list, client.InNamespace(s.namespace)); err != nil {
		return nil, explain.Cannot("list StatefulSets", err)
	}
	slices.SortFunc(list.Items, func(a, b appsv1.StatefulSet) int { return strings.Compare(a.Name, b.Name) })
	var operated []*appsv1.StatefulSet
	var racks []*rack
	for i := range list.Items {
		set := &list.Items[i]
		switch c := Container(&set.Spec.Template.Spec); {
		case c == nil:
		case set.Labels[datacenterLabel] != "":
			operated = append(operated, set)
		default:
			racks = append(racks, s.readRack(ctx, set, c))
		}
	}
	rings := s.addK8ssandra(ctx, s.operatedRings(ctx, operated))
	for _, plain := range ringsOf(racks) {
		// A ring that moves to an operator has datacenters of both kinds for a while.
		if i := slices.IndexFunc(rings, func(r *Ring) bool { return r.isJoinedBy(plain) }); i >= 0 {
			rings[i].Datacenters = append(rings[i].Datacenters, plain.Datacenters...)
		} else {
			rings = append(rings, plain)
		}
	}
	for _, r := range rings {
		for _, dc := range r.Datacenters {
			dc.Selector = selectorFor(dc, list.Items)
		}
	}
	return rings, nil
}

// isJoinedBy reports whether r belongs to an operator, and plain has further datacenters of it.
func (r *Ring) isJoinedBy(plain *Ring) bool {
	isOperated := r.K8ssandra != nil || r.Datacenters[0].Object != ""
	return isOperated && r.Name == plain.Name && r.datacenter(plain.Datacenters[0].Name) == nil
}
