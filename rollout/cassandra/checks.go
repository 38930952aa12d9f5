package cassandra

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/check"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/round"
)

const (
	// checkEvery is the normal interval of the checks. recheckEvery applies after a failure, so that a
	// fix shows soon.
	checkEvery, recheckEvery = time.Hour, time.Minute
	// idleInterval is how often the pods of an idle ring are read.
	idleInterval = time.Minute
)

// checksDue reports whether the checks should run, and updates k.checking. They run on creation, at each
// release, hourly and on request.
func (r *Reconciler) checksDue(owner *v1alpha1.CassandraRollout, k *ringState) bool {
	last, start := owner.Status.CheckedAt, owner.Status.Release.StartTime
	isRequested := owner.Annotations[v1alpha1.CheckAnnotation] != owner.Status.CheckRequest
	due := last == nil || r.nextCheck(owner, k) <= round.MinWake || isRequested || last.Before(start)
	switch {
	case !due:
		k.checking = time.Time{}
	case k.checking.IsZero():
		k.checking = r.Now()
	}
	return due
}

// nextCheck returns the time until the checks are due. It is shorter if a check has failed or a node is missing.
func (r *Reconciler) nextCheck(owner *v1alpha1.CassandraRollout, k *ringState) time.Duration {
	if owner.Status.CheckedAt == nil {
		return round.MinWake
	}
	every := checkEvery
	if k.incomplete || slices.ContainsFunc(owner.Status.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }) {
		every = recheckEvery
	}
	return max(every-r.Now().Sub(owner.Status.CheckedAt.Time), round.MinWake)
}

// check runs the checks if they are due, and reports whether it wrote their results. It delays the write
// for up to r.Quiet while further polls may improve them.
func (r *Reconciler) check(ctx context.Context, o *observation, k *ringState) (bool, error) {
	if k.checking.IsZero() || !o.input.Fresh {
		return false, nil
	}
	inspection := r.Sets.Inspect(ctx, o.owner, o.facts)
	k.requests.inspection = slices.Clone(inspection.Problems)
	in := check.Input{
		Ring: k.ring, Terms: ring.Terms{AllowUnavailable: o.owner.Spec.AllowUnavailable}, ByRack: o.owner.Spec.RestartBy == v1alpha1.RestartByRack,
		Budgets: inspection.Budgets, Problems: inspection.Problems, Unreachable: map[int]string{},
	}
	for _, m := range o.facts.Members {
		if m.Pod != nil {
			in.Pods = append(in.Pods, m.Pod)
		}
	}
	for _, p := range o.input.Problems {
		in.Unreachable[len(in.Problems)] = p.Lost
		in.Problems, in.Partial = append(in.Problems, p.Message), in.Partial || p.Lost != ""
	}
	for _, set := range o.facts.StatefulSets {
		in.Sets, in.Datacenters = append(in.Sets, *set.StatefulSet), append(in.Datacenters, set.Datacenter)
	}
	for _, dc := range o.owner.Spec.Datacenters {
		if r.Hold == v1alpha1.HoldPaused && dc.ClusterRef == nil {
			in.Uncorrected = append(in.Uncorrected, dc.Name)
		}
	}
	checks, settled := check.Run(in)
	if !settled && r.Now().Sub(k.checking) < r.Quiet {
		return false, nil
	}
	status := *o.owner.Status.DeepCopy()
	now := metav1.NewTime(r.Now())
	status.Checks, status.CheckedAt, status.Nodes = checks, &now, decide.NodeTable(o.input)
	status.CheckRequest = o.owner.Annotations[v1alpha1.CheckAnnotation]
	if err := r.update(ctx, o, status); err != nil {
		return false, err
	}
	k.checking = time.Time{}
	return true, nil
}
