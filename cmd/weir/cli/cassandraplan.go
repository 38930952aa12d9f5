package cli

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/check"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// rejoinTime is how long it takes to confirm that a started node is connected to all other nodes.
const rejoinTime = 30 * time.Second

// assumedStart is used if no pod shows how long a node takes to start.
const assumedStart = 2 * time.Minute

// ringPlan is the estimated duration of a successful release.
type ringPlan struct {
	Datacenters []datacenterPlan `json:"datacenters"`
	// Settle is the wait before the first node.
	Settle metav1.Duration `json:"settle"`
	// Analyzed is true if steps also wait for a verdict.
	Analyzed bool `json:"analysed,omitempty"`
	// Between is the sum of the waits between datacenters. Total is the duration of the release.
	Between metav1.Duration `json:"between"`
	Total   metav1.Duration `json:"total"`
	// Approvals names the approval gates. The time that they take is not included.
	Approvals []string `json:"approvals,omitempty"`
}

// datacenterPlan is the estimate for one datacenter.
type datacenterPlan struct {
	Name  string `json:"name"`
	Nodes int    `json:"nodes"`
	// Racks is the number of racks if nodes restart rack by rack, and otherwise zero.
	Racks int `json:"racks,omitempty"`
	// Restarts is the time to restart all nodes. Holds is the total soak time of the steps.
	Restarts metav1.Duration `json:"restarts"`
	Holds    metav1.Duration `json:"holds"`
	// Assumed is true if no pod of this datacenter showed how long it takes to start.
	Assumed bool `json:"assumed,omitempty"`
}

// planCassandra estimates how long a release would take.
func (s *session) planCassandra(ctx context.Context, name string, out format) error {
	clusters, r, err := s.ring(ctx, name)
	if err != nil {
		return err
	}
	sets, err := clusters.statefulSets(ctx, r, "")
	if err != nil {
		return err
	}
	starts, pause := map[string][]time.Duration{}, r.Spec.PauseAfterNode.Or(0)
	for _, set := range sets {
		found, err := startsOf(ctx, r, set)
		if err != nil {
			return err
		}
		starts[set.datacenter] = append(starts[set.datacenter], found...)
		if set.api != nil {
			pause = max(pause, time.Duration(set.Spec.MinReadySeconds)*time.Second)
		}
	}
	p := makeRingPlan(r, starts, pause)
	if done, err := printObject(s.out, out, p); done {
		return err
	}
	return s.printf("%s", multiline(p.text()))
}

// startsOf returns how long each node of a StatefulSet last took to start, or 0 if that is unknown.
func startsOf(ctx context.Context, r *v1alpha1.CassandraRollout, set ringSet) ([]time.Duration, error) {
	var starts []time.Duration
	if set.api == nil {
		for _, n := range r.Status.Nodes {
			if n.Datacenter == set.datacenter && set.has(n.Name) {
				starts = append(starts, 0)
			}
		}
		return starts, nil
	}
	pods := &corev1.PodList{}
	if err := set.api.List(ctx, pods, client.InNamespace(r.Namespace), client.MatchingLabels(set.Spec.Selector.MatchLabels)); err != nil {
		return nil, explain.Cannot("list the pods of datacenter "+set.datacenter, err)
	}
	for i := range pods.Items {
		if metav1.IsControlledBy(&pods.Items[i], set.StatefulSet) {
			starts = append(starts, check.StartOf(&pods.Items[i]))
		}
	}
	return starts, nil
}

// medianStartup returns the median of the known startup times. A mean would be skewed, because a pod that was
// briefly unready appears to have taken days to start.
func medianStartup(starts ...[]time.Duration) time.Duration {
	known := slices.DeleteFunc(slices.Concat(starts...), func(d time.Duration) bool { return d <= 0 })
	if len(known) == 0 {
		return 0
	}
	slices.Sort(known)
	return known[(len(known)-1)/2]
}

// makeRingPlan adds up the restart and soak times of the steps that the controller would use. pause is
// the wait after each node.
func makeRingPlan(r *v1alpha1.CassandraRollout, starts map[string][]time.Duration, pause time.Duration) *ringPlan {
	spec := &r.Spec
	p := &ringPlan{Settle: metav1.Duration{Duration: decide.SettleTime}, Analyzed: spec.Analysis != nil && !spec.Analysis.Reports()}
	if spec.Between != nil && len(spec.Datacenters) > 1 {
		p.Between.Duration = spec.Between.Hold.Or(0) * time.Duration(len(spec.Datacenters)-1)
		p.await(spec.Between.Approvals)
	}
	p.Total.Duration = p.Settle.Duration + p.Between.Duration
	for _, datacenter := range spec.Datacenters {
		d := datacenterPlan{Name: datacenter.Name, Nodes: len(starts[datacenter.Name])}
		start := medianStartup(starts[d.Name])
		if d.Assumed = start == 0; d.Assumed {
			start = cmp.Or(medianStartup(slices.Collect(maps.Values(starts))...), assumedStart)
		}
		rounds := d.Nodes
		if d.Racks = wholeRacks(r, d.Name); d.Racks > 0 {
			// The first node restarts alone, and the end of each step may split a rack.
			rounds = min(rounds, d.Racks+1+countSplits(decide.Steps(spec, d.Name)))
		}
		d.Restarts.Duration = time.Duration(rounds) * (start + max(rejoinTime, pause))
		for _, step := range decide.Steps(spec, d.Name) {
			terms := decide.TermsOf(spec, &step, false)
			d.Holds.Duration += terms.Hold
			p.await(terms.Approvals)
		}
		p.Total.Duration += d.Restarts.Duration + d.Holds.Duration
		p.Datacenters = append(p.Datacenters, d)
	}
	return p
}

// wholeRacks returns the number of racks in a datacenter, or 0 unless the spec and the latest check
// allow restarting rack by rack.
func wholeRacks(r *v1alpha1.CassandraRollout, datacenter string) int {
	if r.Spec.RestartBy != v1alpha1.RestartByRack || !slices.Contains(r.Status.Checks, v1alpha1.CassandraCheck{Name: check.WholeRacks, Result: v1alpha1.CheckPass}) {
		return 0
	}
	racks := map[string]bool{}
	for _, n := range r.Status.Nodes {
		if n.Datacenter == datacenter {
			racks[n.Rack] = true
		}
	}
	return len(racks)
}

// countSplits counts the steps that end neither with the first node nor with the last.
func countSplits(steps []v1alpha1.CassandraStep) int {
	if steps[0].Nodes == intstr.FromInt32(1) {
		steps = steps[1:]
	}
	return len(steps) - 1
}

func (p *ringPlan) await(approvals []v1alpha1.ApprovalGate) {
	for _, a := range approvals {
		if !slices.Contains(p.Approvals, a.Name) {
			p.Approvals = append(p.Approvals, a.Name)
		}
	}
}

func (p *ringPlan) text() string {
	var b strings.Builder
	writef(&b, "A release takes about %s, if all goes well:\n", words.Span(p.Total.Round(time.Minute)))
	writef(&b, "  before the first node: %s, until the templates have stopped changing\n", words.Span(p.Settle.Duration))
	for _, d := range p.Datacenters {
		basis := "based on their last starts"
		if d.Assumed {
			basis = "a guess: their start times are unknown"
		}
		how := "one after another"
		if d.Racks > 0 {
			how = "rack by rack"
		}
		writef(&b, "  %s: %s, %s: %s (%s); holds of %s\n",
			d.Name, words.Count(int32(d.Nodes), "node"), how, words.Span(d.Restarts.Round(time.Second)), basis, words.Span(d.Holds.Duration))
	}
	if p.Between.Duration > 0 {
		writef(&b, "  between datacenters: %s\n", words.Span(p.Between.Duration))
	}
	if len(p.Approvals) > 0 {
		writef(&b, "It also waits for approvals: %s.\n", strings.Join(p.Approvals, ", "))
	}
	if p.Analyzed {
		b.WriteString("A step takes longer than its hold if the analysis has no verdict by then.\n")
	}
	writef(&b, "A node needs about %s after its start to show that it is connected. Add the time that each\ntakes to drain. In a large ring with little traffic, the first restart may wait some minutes more.\n", words.Span(rejoinTime))
	return b.String()
}
