// Package check reports whether a release of a Rollout could begin, and which faults would roll it back.
package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload"
)

const (
	pass, warn, fail = v1alpha1.CheckPass, v1alpha1.CheckWarn, v1alpha1.CheckFail
	// unknown is the result of a check that could not be made.
	unknown v1alpha1.CheckResult = "Unknown"
)

// A Line is the result of one check. Both kinds of Rollout print the same fields.
type Line = v1alpha1.CassandraCheck

// A Report holds the results of all checks.
type Report struct {
	Lines []Line
	// IsIncomplete is true if the analysis could not be checked.
	IsIncomplete bool
	// IsPending is true if the controller has yet to act on a change, so that the results may soon differ.
	IsPending bool
}

// Failed reports whether any check has failed.
func (r *Report) Failed() bool {
	return slices.ContainsFunc(r.Lines, func(l Line) bool { return l.Result == fail })
}

// Input is what the command has read.
type Input struct {
	// Rollout has the defaults of its class, unless ClassErr says why that could not be read.
	Rollout  *v1alpha1.Rollout
	ClassErr error
	// HasLease is true if the controller's Lease could be read. Outage is set if it has expired.
	HasLease bool
	Outage   string
	// Frozen says what a new release would wait for, if anything. FreezeErr is why that is not known.
	Frozen    string
	FreezeErr error
	Now       time.Time
}

type checker struct {
	Input
	Report
	cluster  *discovery.Cluster
	workload *discovery.Workload
	services []corev1.Service
	outlook  discovery.Outlook
	routing  discovery.Routing
	// routingErr is why routing could not be read.
	routingErr error
	// sources are in the order of their first use.
	sources   []*source
	templates []sourcedTemplate
	// working holds the required metrics that have data, and signals the counters behind their signal RequestErrors.
	working []v1alpha1.Metric
	signals *metrics.RequestCounters
}

// Run makes all checks. It writes nothing.
func Run(ctx context.Context, cluster *discovery.Cluster, in Input) *Report {
	c := &checker{Input: in, cluster: cluster}
	defer c.closeSources()
	c.IsPending = in.Outage == "" && awaitsController(in.Rollout, in.Now)
	c.add("controller")(c.controller())
	ref := c.Rollout.Spec.WorkloadRef
	var err error
	if c.workload, err = cluster.Workload(ctx, ref.Kind, client.ObjectKey{Namespace: c.Rollout.Namespace, Name: ref.Name}); err != nil {
		c.add("workload")(c.incomplete(err))
		return &c.Report
	}
	c.add("hold")(c.hold(ctx))
	if text := workload.PartitionWarning(c.Rollout, c.workload); text != "" {
		c.add("partition")(warn, text)
	}
	c.configMaps(ctx)
	c.add("route")(c.route(ctx))
	c.setup()
	c.analysis(ctx)
	c.add("share")(c.share(ctx))
	c.steps(ctx)
	if c.Frozen != "" {
		c.add("Freeze")(fail, c.Frozen)
	} else if err := cmp.Or(c.FreezeErr, c.ClassErr); err != nil {
		c.add("Freeze")(unknown, err.Error())
	}
	for _, p := range c.Rollout.Spec.ReleaseAfter {
		c.add("order")(c.predecessor(ctx, p.PredecessorReference))
	}
	c.policies()
	c.propagation()
	c.migration(ctx)
	return &c.Report
}

// add returns a function that records the result of the named check.
func (c *checker) add(name string) func(v1alpha1.CheckResult, string) {
	return func(result v1alpha1.CheckResult, message string) {
		c.Lines = append(c.Lines, Line{Name: name, Result: result, Message: message})
	}
}

// incomplete returns the result of a check that err prevents, and without which the analysis is unknown.
func (c *checker) incomplete(err error) (v1alpha1.CheckResult, string) {
	c.IsIncomplete = true
	return unknown, err.Error()
}

// awaitsController reports whether the controller has not seen r, or has yet to put the hold in place. It may
// also refuse a Rollout until it sees the other objects of the same apply.
func awaitsController(r *v1alpha1.Rollout, now time.Time) bool {
	const settleTime = 10 * time.Second
	ready := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady)
	return ready == nil || r.Status.ObservedGeneration != r.Generation ||
		ready.Reason == v1alpha1.ReasonReleasing && cmp.Or(r.Status.Release.Stage, v1alpha1.StageIdle) == v1alpha1.StageIdle && r.Status.Wait.Reason == "" ||
		explain.IsRefusal(ready.Reason) && now.Sub(ready.LastTransitionTime.Time).Abs() < settleTime
}

func (c *checker) controller() (v1alpha1.CheckResult, string) {
	r := c.Rollout
	switch state, message := explain.State(r); {
	case c.Outage != "":
		return fail, c.Outage
	case r.Status.ObservedGeneration != r.Generation:
		return fail, "it has not seen this version of the Rollout: check that it runs and watches this namespace"
	case explain.IsRefusal(state):
		return fail, message
	case r.Spec.Paused:
		return fail, "the Rollout is paused: run " + words.Command("resume", explain.Reference(r))
	case state == v1alpha1.ReasonPaused:
		return fail, message
	case !c.HasLease:
		return unknown, "it has accepted the Rollout, but its Lease cannot be read, so it may have stopped since"
	default:
		return pass, "it runs, and the Rollout is " + state
	}
}

// hold checks that a new template would not roll out by itself.
func (c *checker) hold(ctx context.Context) (v1alpha1.CheckResult, string) {
	w, policy, kind := c.workload, "weir-hold", "MutatingAdmissionPolicyBinding"
	switch label := w.Labels[v1alpha1.RolloutLabel]; label {
	case c.Rollout.Name:
	case "":
		return fail, fmt.Sprintf("Weir does not manage %s yet, so a new template would roll out at once: see %s", w, words.Command("why", explain.Reference(c.Rollout)))
	case v1alpha1.RolloutOff:
		return fail, fmt.Sprintf("Weir ignores %s: run %s", w, words.Kubectl(fmt.Sprintf("label %s %s-", w, v1alpha1.RolloutLabel), w.Namespace))
	default:
		return fail, fmt.Sprintf("%s belongs to Rollout %s: delete one of the two", w, label)
	}
	if c.Rollout.Spec.IsStatefulSet() {
		policy += "-statefulset"
	}
	if c.Rollout.Status.Workload.Hold == v1alpha1.HoldPaused {
		kind = "ValidatingAdmissionPolicyBinding"
	}
	if found, err := daemon.HasBinding(ctx, c.cluster, kind, policy); err != nil {
		return unknown, fmt.Sprintf("Weir manages %s, but its policy cannot be read: %v", w, err)
	} else if found {
		return pass, fmt.Sprintf("Weir would hold a new template of %s until its release", w)
	}
	return fail, fmt.Sprintf("%s %s is missing, so a new template can bypass Weir: install Weir again", kind, policy)
}
