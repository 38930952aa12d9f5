package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/check"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/words"
)

// rejoinTime is how long it takes to confirm that a started node is connected to all other nodes.
const rejoinTime = 30 * time.Second

// assumedStart is used if no pod shows how long a node takes to start.
const assumedStart = 2 * time.Minute

// Ring is the estimated duration of a successful release.
type Ring struct {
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

// MakeRing adds up the restart and soak times of the steps that the controller would use. pause is
// the wait after each node.
func MakeRing(r *v1alpha1.CassandraRollout, starts map[string][]time.Duration, pause time.Duration) *Ring {
	spec := &r.Spec
	p := &Ring{Settle: metav1.Duration{Duration: decide.SettleTime}, Analyzed: spec.Analysis != nil && !spec.Analysis.Reports()}
	if len(spec.Datacenters) > 1 {
		p.Between.Duration = spec.GatesBetween().Hold.Or(0) * time.Duration(len(spec.Datacenters)-1)
		p.await(spec.GatesBetween().Approvals)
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

func (p *Ring) await(approvals []v1alpha1.ApprovalGate) {
	for _, a := range approvals {
		if !slices.Contains(p.Approvals, a.Name) {
			p.Approvals = append(p.Approvals, a.Name)
		}
	}
}

// String returns the plan as text.
func (p *Ring) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "A release takes about %s, if all goes well:\n", words.Span(p.Total.Round(time.Minute)))
	fmt.Fprintf(&b, "  before the first node: %s, until the templates have stopped changing\n", words.Span(p.Settle.Duration))
	for _, d := range p.Datacenters {
		basis := "based on their last starts"
		if d.Assumed {
			basis = "a guess: their start times are unknown"
		}
		how := "one after another"
		if d.Racks > 0 {
			how = "rack by rack"
		}
		fmt.Fprintf(&b, "  %s: %s, %s: %s (%s); holds of %s\n",
			d.Name, words.Count(int32(d.Nodes), "node"), how, words.Span(d.Restarts.Round(time.Second)), basis, words.Span(d.Holds.Duration))
	}
	if p.Between.Duration > 0 {
		fmt.Fprintf(&b, "  between datacenters: %s\n", words.Span(p.Between.Duration))
	}
	if len(p.Approvals) > 0 {
		fmt.Fprintf(&b, "It also waits for approvals: %s.\n", strings.Join(p.Approvals, ", "))
	}
	if p.Analyzed {
		b.WriteString("A step takes longer than its hold if the analysis has no verdict by then.\n")
	}
	fmt.Fprintf(&b, "A node needs about %s after its start to show that it is connected. Add the time that each\ntakes to drain. In a large ring with little traffic, the first restart may wait some minutes more.\n", words.Span(rejoinTime))
	return b.String()
}
