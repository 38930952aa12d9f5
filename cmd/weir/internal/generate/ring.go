package generate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/topology"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// nextDatacenter is the approval between two datacenters.
	nextDatacenter = "next-datacenter"
	// quorumNodes is the fewest nodes that keep a quorum while one restarts.
	quorumNodes = 3
)

// A RingRequest names a CassandraRollout, and holds the user's connections.
type RingRequest struct {
	Key   client.ObjectKey
	Local client.Client
	// Remotes are the contexts of other clusters that the user has named.
	Remotes []string
	// Contexts are those of the user's kubeconfig, and Connect returns a client for one.
	Contexts map[string]*clientcmdapi.Context
	Connect  func(context string) (client.Client, error)
	// Flags returns kubectl's flags for a context, each after a space. The local cluster is "".
	Flags func(context string) string
}

// RingManifests are the objects that a ring needs, and the commands for what no manifest should hold.
type RingManifests struct {
	findings
	objects []manifest
	steps   []step
}

// A step has commands for a POSIX shell, one on each line.
type step struct {
	text     string
	commands []string
}

// Messages returns the notes, the warnings and the steps. Only commands are indented.
func (m *RingManifests) Messages() []string {
	lines := append(m.findings.Messages(), "After you have applied the manifests, paste these commands into one shell:")
	for i, s := range m.steps {
		lines = append(lines, fmt.Sprintf("%d. %s:", i+1, words.Line(s.text)))
		for _, command := range s.commands {
			lines = append(lines, "    "+words.Line(command))
		}
	}
	return lines
}

// YAML returns the objects, after the messages as comments.
func (m *RingManifests) YAML() ([]byte, error) { return encode(m.Messages(), m.objects) }

type ringGenerator struct {
	RingManifests
	*RingRequest
	ring    *topology.Ring
	rollout *v1alpha1.CassandraRollout
	// stored is the spec of rollout before this run.
	stored *v1alpha1.CassandraRolloutSpec
	weir   discovery.Installation
}

// ForRing returns the manifests for a ring. It starts from the CassandraRollout if that exists, because
// applying a manifest removes the fields that it omits.
func ForRing(ctx context.Context, request *RingRequest) (*RingManifests, error) {
	g := &ringGenerator{RingRequest: request, rollout: &v1alpha1.CassandraRollout{}}
	g.rollout.Namespace, g.rollout.Name = g.Key.Namespace, g.Key.Name
	var all v1alpha1.CassandraRolloutList
	switch err := g.Local.List(ctx, &all, client.InNamespace(g.Key.Namespace)); {
	case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
		g.warn("this cluster has no CassandraRollouts: install Weir before you apply the manifests")
	case err != nil:
		return nil, explain.Cannot("look for an existing CassandraRollout", err)
	}
	if i := slices.IndexFunc(all.Items, func(r v1alpha1.CassandraRollout) bool { return r.Name == g.Key.Name }); i >= 0 {
		g.rollout = &all.Items[i]
		g.note("CassandraRollout %s exists, and keeps its datacenters, steps and other settings", g.Key.Name)
	}
	g.stored = g.rollout.Spec.DeepCopy()
	var err error
	g.ring, err = topology.Find(ctx, &topology.Query{Key: g.Key, Existing: g.rollout.Spec, Local: g.Local, Contexts: g.remoteContexts(), Connect: g.connect})
	if err != nil {
		return nil, err
	}
	g.Warnings = append(g.Warnings, g.ring.Warnings...)
	if err := g.checkOwners(all.Items); err != nil {
		return nil, err
	}
	g.weir = discovery.FindInstallation(ctx, g.Local, inspect.DefaultNamespace)
	if err := g.addDatacenters(); err != nil {
		return nil, err
	}
	g.addClusters(ctx)
	g.addAccess(ctx)
	g.openNetwork(ctx)
	if spec := &g.rollout.Spec; len(g.stored.Datacenters) <= 1 && len(spec.Datacenters) > 1 && spec.Between == nil {
		spec.Between = &v1alpha1.Gates{Hold: "1h", Approvals: []v1alpha1.ApprovalGate{{Name: nextDatacenter}}}
		g.note("A release takes the datacenters in this order. Before each further one, it waits an hour and for the approval %s", nextDatacenter)
	}
	g.addApprover(ctx)
	g.step("Ask the nodes whether a release could start", "kubectl weir check wcr/"+g.Key.Name+" -n "+g.Key.Namespace+g.Flags(""))
	g.addLabel()
	g.objects = append(g.objects, manifestOf(v1alpha1.KindCassandraRollout, g.rollout.ObjectMeta, g.rollout.Spec))
	return &g.RingManifests, nil
}

// step adds a step, unless it has no commands.
func (m *RingManifests) step(text string, commands ...string) {
	if len(commands) > 0 {
		m.steps = append(m.steps, step{text, commands})
	}
}

// kubectl returns the beginning of a command for the ring's namespace in a context.
func (g *ringGenerator) kubectl(context string) string {
	return "kubectl" + g.Flags(context) + " -n " + g.Key.Namespace
}

func (g *ringGenerator) connect(context string) (client.Client, error) {
	if context == "" {
		return g.Local, nil
	}
	if g.Contexts[context] == nil {
		return nil, errors.New("your kubeconfig has no such context: 'kubectl config get-contexts' lists all")
	}
	return g.Connect(context)
}

// remoteContexts returns one context for each cluster that the user or the existing CassandraRollout names.
func (g *ringGenerator) remoteContexts() (contexts []string) {
	known := slices.DeleteFunc(sets.RemoteClusters(&g.rollout.Spec), func(name string) bool { return g.Contexts[name] == nil })
	for _, name := range slices.Concat(g.Remotes, known) {
		if name != "" && !slices.ContainsFunc(contexts, func(other string) bool { return clusterName(other) == clusterName(name) }) {
			contexts = append(contexts, name)
		}
	}
	return contexts
}

// checkOwners returns an error if another object releases a part of the ring.
func (g *ringGenerator) checkOwners(all []v1alpha1.CassandraRollout) error {
	for _, dc := range g.ring.Datacenters {
		for i := range all {
			if other := &all[i]; other.Name != g.Key.Name && dc.EntryIn(&other.Spec, clusterName(dc.Context)) != nil {
				return fmt.Errorf("CassandraRollout %[1]s already selects datacenter %[2]s: write wcr/%[1]s", other.Name, dc.Name)
			}
		}
		for _, set := range dc.Sets {
			switch label := set.Labels[v1alpha1.RolloutLabel]; {
			case sets.HasOtherOwnerKind(set):
				return fmt.Errorf("StatefulSet %s belongs to the Rollout %s: delete that first", set.Name, label)
			case label == v1alpha1.RolloutOff:
				g.warn("no node restarts until you remove the label %s=off from StatefulSet %s", v1alpha1.RolloutLabel, set.Name)
			case label != "" && label != g.Key.Name:
				return fmt.Errorf("StatefulSet %[1]s has the label %[2]s=%[3]s: write wcr/%[3]s, or correct the label", set.Name, v1alpha1.RolloutLabel, label)
			}
		}
	}
	return nil
}

// entryOf returns the index of a datacenter in the spec, or -1.
func (g *ringGenerator) entryOf(dc *topology.Datacenter) int {
	spec, name := &g.rollout.Spec, dc.Name
	if entry := dc.EntryIn(spec, clusterName(dc.Context)); entry != nil && (dc.IsGuessed || spec.Datacenter(name) == nil) {
		name = entry.Name
	}
	return slices.IndexFunc(spec.Datacenters, func(entry v1alpha1.CassandraDatacenter) bool { return entry.Name == name })
}

// addDatacenters adds the datacenters that the spec lacks.
func (g *ringGenerator) addDatacenters() error {
	spec := &g.rollout.Spec
	var nodes int32
	for _, dc := range g.ring.Datacenters {
		g.describe(dc)
		nodes += dc.Nodes
		at := g.entryOf(dc)
		if at < 0 {
			at, spec.Datacenters = len(spec.Datacenters), append(spec.Datacenters, v1alpha1.CassandraDatacenter{Name: dc.Name})
			if dc.Context != "" {
				spec.Datacenters[at].ClusterRef = &v1alpha1.ClusterReference{Name: clusterName(dc.Context)}
			}
			spec.Datacenters[at].Selector = metav1.LabelSelector{MatchLabels: g.selectorOf(dc)}
		}
		if entry := spec.Datacenters[at].Name; dc.IsGuessed && len(dc.Sets) > 0 {
			g.askName(dc, at)
		} else if entry != dc.Name {
			g.warn("spec.datacenters selects datacenter %s by the name %s: correct that entry", dc.Name, entry)
		}
		g.requireRollingUpdate(dc)
		g.warnOfOldVersion(dc)
	}
	if errs := v1alpha1.ValidateDatacenters(spec); len(errs) > 0 {
		return fmt.Errorf("cannot write a valid CassandraRollout: %w", errs.ToAggregate())
	}
	if len(sets.RemoteClusters(spec)) == 0 && g.ring.K8ssandra == nil {
		g.note("If the ring also has datacenters in other clusters, run this command with --remote CONTEXT for each")
	}
	if len(g.stored.Datacenters) == 0 && nodes > 0 && nodes < quorumNodes {
		spec.AllowUnavailable = []string{"*"}
		g.warn("with %s, requests at a quorum fail during every restart, and spec.allowUnavailable accepts that: remove it once you have %d",
			words.Count(nodes, "node"), quorumNodes)
	}
	return nil
}

// describe notes where a datacenter was found.
func (g *ringGenerator) describe(dc *topology.Datacenter) {
	var names []string
	for _, set := range dc.Sets {
		names = append(names, set.Name)
	}
	source := "StatefulSet " + words.List(names, 5)
	if dc.Object != "" {
		source = "CassandraDatacenter " + dc.Object
	}
	if dc.Context != "" {
		source += ", in context " + dc.Context
	}
	g.note("Datacenter %s has %s (%s)", dc.Name, words.Count(dc.Nodes, "node"), source)
	if dc.IsBitnami && !dc.IsGuessed && dc.Name == topology.SimpleDatacenter {
		g.note("With SimpleSnitch, Cassandra calls its datacenter datacenter1, whatever the chart's cluster.datacenter says")
	}
}
