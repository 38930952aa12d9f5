package rollout

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/pods"
)

// follow starts or stops the pod watch and the analysis to match the state of the release.
func (r *Reconciler) follow(o *observation) {
	rollout, name := o.rollout, key(o.rollout)
	status := &rollout.Status
	if subject, ok := analysis.StableSubject(rollout, o.templates); ok {
		subject.Requests, subject.CanaryPods = o.requests, o.statefulPods(status.Stable.Revision)
		r.Pods.Follow(name, pods.Release{Number: status.Release.Number, Canary: status.Stable.Revision, RevisionLabel: o.facts.RevisionLabel})
		r.Analyses.Follow(name, subject)
		return
	}
	if !status.Release.Stage.UnderWay() || status.Canary.Revision == "" {
		r.Pods.Forget(name)
		r.Analyses.Forget(name)
		return
	}
	release := pods.Release{Number: status.Release.Number, Canary: status.Canary.Revision, RevisionLabel: o.facts.RevisionLabel}
	if len(o.templates) > 0 && !rollout.Spec.IsStatefulSet() || len(evaluate.PodLabels(o.templates...)) > 0 {
		release.Stable = status.Stable.Revision // Only the analysis needs the stable pods.
	}
	r.Pods.Follow(name, release)
	subject := o.subject()
	if !measured(rollout) || len(subject.Templates)+len(subject.CanaryServices) == 0 {
		r.Analyses.Forget(name)
		return
	}
	r.Analyses.Follow(name, subject)
}

// subject returns the analysis request for the current release. It is empty if nothing can be compared yet.
func (o *observation) subject() metrics.Request {
	status := &o.rollout.Status
	seen := analysis.Observation{
		Replicas: o.facts.Target.Replicas, IsSticky: o.sticky,
		StablePods: o.statefulPods(status.Stable.Revision), CanaryPods: o.statefulPods(status.Canary.Revision),
		StatefulPods: o.input.StatefulSet.Pods, Now: o.input.Now,
	}
	if o.provider != nil {
		seen.IsRouted, seen.Services = true, o.target.Pairs
	}
	if analysis.IsRolling(status) || status.Release.Reversible && o.input.Route != nil && o.input.Route.Weight == 0 {
		seen.RollingSince = o.input.Now
	}
	subject, ok := analysis.NewRequest(o.rollout, o.templates, seen)
	if !ok {
		return metrics.Request{}
	}
	subject.Requests = o.requests
	return subject
}

// statefulPods returns the names of a StatefulSet's pods that have a revision or will return with it. The pod
// watch cannot supply them: if it lags, a name counts for the wrong version.
func (o *observation) statefulPods(revision string) []string {
	set := &o.input.StatefulSet
	var names []string
	for i := range set.Pods {
		next := set.CurrentRevision
		if i >= int(set.Partition) {
			next = o.input.Target.Revision
		}
		if p := &set.Pods[i]; cmp.Or(p.Revision, next) == revision {
			names = append(names, p.Name)
		}
	}
	return names
}

// measured reports whether the release is between its first exposure and its promotion, when metrics count.
func measured(rollout *v1alpha1.Rollout) bool {
	return rollout.Status.Release.IsAbortable()
}
