package workload

import (
	"cmp"
	"context"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/services"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Facts contains the parts of decide.Input that Observe reads.
type Facts struct {
	Target   decide.Target
	Sets     []decide.Set
	Backends []decide.Backend
	Preview  *decide.Backend
	Jobs     []gate.Job
	Problems []decide.Problem
	Failures []decide.PodFailure
	Restart  decide.Restart
	Health   decide.Health
	// LoadBalancer names a cloud load balancer on one of the Services. Only live reads set it.
	LoadBalancer string
	// RevisionLabel is the pod label whose value is the revision.
	RevisionLabel string
	// StatefulSet is set if the workload is one.
	StatefulSet decide.StatefulSet
	// Unclaimed is true if a user has labeled the StatefulSet for this Rollout, which has yet to add its
	// kind. Target.Label is empty until then.
	Unclaimed bool
	// HasConfigSeen is true if the workload has the label weir.dev/config-seen.
	HasConfigSeen bool
	// Usages has the configuration that the template, the stable revision and all revisions with pods use, by revision.
	Usages map[string]template.Usage
	// SharedConfig is [template.SharedConfig] of the stable and the newest template. Only live reads set it.
	SharedConfig []string
	// ReadErr is the first error of a live read that a rollback can do without. The facts then have the cached
	// Services or Jobs, or lack some Problems. LacksPodFacts is true if they lack the facts that need pods.
	ReadErr       error
	LacksPodFacts bool

	// snapshot is the source of live facts. It is nil for cached facts.
	snapshot *snapshot
	// stateful takes the place of snapshot for a StatefulSet.
	stateful *statefulSnapshot
}

// Services returns the names of the user's Services whose traffic is split.
func (f Facts) Services() []string {
	var names []string
	for _, b := range f.Backends {
		if !b.Canary && !b.Beside {
			names = append(names, b.Name)
		}
	}
	return names
}

// Unrouted returns the names of the user's other Services that a release pins. With routes, these are all
// that select the workload's pods. Without routes, they are those that cannot serve both versions at
// once or are already pinned.
func (f Facts) Unrouted() []string {
	routed := slices.ContainsFunc(f.Backends, func(b decide.Backend) bool { return b.Canary })
	var names []string
	for _, b := range f.Backends {
		if !b.Canary && b.Beside && b.Exists && (routed || b.Apart || b.Revision != "") {
			names = append(names, b.Name)
		}
	}
	return names
}

// Observe reads a Rollout's workload. behind names the backend Services of the routes; Observe ignores
// those that do not select the workload's pods. Without routes, behind is empty and
// spec.traffic.serviceRefs is used instead.
//
// If live is true, Observe reads from the API server, including the canary's pods. Otherwise it returns
// only the cached ReplicaSets and Services, without Problems or facts that need pods, such as crashes
// and obstacles. A StatefulSet is always read live. The caller must set Target.Hold.
//
// It returns an error only if the workload or its revisions cannot be read; see Facts.ReadErr for the others.
// ErrPrecondition means that an object changed during the read, and the caller should retry.
func (c *Client) Observe(ctx context.Context, rollout *v1alpha1.Rollout, behind []string, live bool) (Facts, error) {
	if rollout.Spec.IsStatefulSet() {
		return c.observeStatefulSet(ctx, rollout)
	}
	if live {
		return c.observeLive(ctx, rollout, behind)
	}
	s, err := c.readCached(ctx, rollout)
	if err != nil {
		return Facts{}, err
	}
	facts := c.factsOf(s)
	facts.Jobs, facts.ReadErr = c.observeJobs(ctx, rollout, false)
	c.addLastStableCheck(s, facts.Sets)
	return facts, c.addCachedServices(ctx, s, behind, &facts)
}

// factsOf returns the facts of the Deployment and its ReplicaSets.
func (c *Client) factsOf(s *snapshot) Facts {
	facts := Facts{Target: s.targetFacts(), Sets: s.setFacts(), RevisionLabel: HashLabel}
	facts.HasConfigSeen = s.target != nil && s.target.Labels[v1alpha1.ConfigSeenLabel] != ""
	facts.Usages, facts.SharedConfig = s.usages(), template.SharedConfig(s.stableTemplate(), s.templateOf(""))
	if s.target != nil && (s.live || hasHandoverLock(s.target)) {
		// The cache keeps a Deployment's conditions only during a handover.
		facts.Target.ActsPaused = c.actsPaused(s.target)
	}
	return facts
}

// addCachedServices adds the Services to facts as the caches have them.
func (c *Client) addCachedServices(ctx context.Context, s *snapshot, behind []string, facts *Facts) error {
	listed, err := services.List(ctx, c.cached, s.rollout)
	if err != nil {
		return err
	}
	observer := c.serviceObserver(s, c.cached, listed)
	observer.Live = false
	found, err := observer.Observe(ctx, behind)
	facts.Backends, facts.Preview = found.Backends, found.Preview
	return err
}

// serviceObserver returns an observer of the listed Services, which makes its other reads with reader.
func (c *Client) serviceObserver(s *snapshot, reader client.Reader, listed map[string]*corev1.Service) *services.Observer {
	return &services.Observer{
		Workload: s.describe(), Reader: reader, Cache: c.cached, Services: listed, Missed: c.missed, Now: c.now,
		Sharer: func(ctx context.Context, selector labels.Set) (string, error) { return c.sharer(ctx, s, selector) },
	}
}

// targetFacts returns the facts of the Deployment, or the zero value if it does not exist.
func (s *snapshot) targetFacts() decide.Target {
	if s.target == nil {
		return decide.Target{}
	}
	t := s.target
	facts := metadataFacts(t)
	facts.ObservedGeneration, facts.Revision = t.Status.ObservedGeneration, s.revision(s.digest)
	facts.Replicas, facts.Pods, facts.MaxUnavailable = replicas(t.Spec.Replicas), t.Status.Replicas, maxUnavailable(t)
	facts.Deadline, facts.MinReady = startDeadline(t), time.Duration(t.Spec.MinReadySeconds)*time.Second
	facts.Paused, facts.ActsPaused = t.Spec.Paused, t.Spec.Paused // Observe refines ActsPaused.
	facts.PausedBy, facts.Vetoed = t.Annotations[v1alpha1.PausedByAnnotation], hasHandoverLock(t)
	if s.live { // Cached reads have no templates.
		addHashes(&facts, markUnversioned(&t.Spec.Template, s.stableTemplate()))
	}
	facts.Change, facts.GracePeriod = changeOf(t, s.stableTemplate(), &t.Spec.Template), s.gracePeriod()
	facts.ConfigSharedSince = configSharedSince(t, s.stableTemplate(), &t.Spec.Template)
	return facts
}

// metadataFacts returns the facts in the metadata of any workload.
func metadataFacts(workload metav1.Object) decide.Target {
	annotations := workload.GetAnnotations()
	return decide.Target{
		UID:               workload.GetUID(),
		Generation:        workload.GetGeneration(),
		Created:           workload.GetCreationTimestamp().Time,
		ManagedBy:         managedBy(workload),
		Label:             workload.GetLabels()[v1alpha1.RolloutLabel],
		ReadyWhenPromoted: readyWhenPromoted(workload),
		ChangeAuthor:      cmp.Or(annotations[v1alpha1.ChangeAuthorAnnotation], annotations[v1alpha1.ChangedByAnnotation]),
		ChangedBy:         annotations[v1alpha1.ChangedByAnnotation],
		ChangeRef:         annotations[v1alpha1.ChangeRefAnnotation],
		RestartRequest:    annotations[v1alpha1.RestartRequestAnnotation],
	}
}

// startDeadline returns how long pods may take to start: the Deployment's progress deadline or the
// longest startup probe, whichever is longer.
func startDeadline(d *appsv1.Deployment) time.Duration {
	longest := defaultDeadline
	if own := d.Spec.ProgressDeadlineSeconds; own != nil && *own != noProgressDeadline {
		longest = time.Duration(*own) * time.Second
	}
	return max(longest, startupTime(&d.Spec.Template.Spec))
}

// startupTime returns how long the most patient startup probe of a pod waits.
func startupTime(spec *corev1.PodSpec) (longest time.Duration) {
	for _, c := range containers(spec) {
		if p := c.StartupProbe; p != nil {
			tries := time.Duration(p.InitialDelaySeconds) + time.Duration(p.PeriodSeconds)*time.Duration(p.FailureThreshold)
			longest = max(longest, tries*time.Second)
		}
	}
	return longest
}

// defaultDeadline is the Kubernetes default for progressDeadlineSeconds.
const defaultDeadline = 10 * time.Minute

// maxUnavailable resolves maxUnavailable as the Deployment controller does: rounded down, at least 1 if
// maxSurge is 0, and at most spec.replicas.
func maxUnavailable(d *appsv1.Deployment) int32 {
	rolling := d.Spec.Strategy.RollingUpdate
	if rolling == nil || rolling.MaxUnavailable == nil || replicas(d.Spec.Replicas) == 0 {
		return 0
	}
	size := replicas(d.Spec.Replicas)
	surge, err := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(rolling.MaxSurge, intstr.FromInt32(0)), int(size), true)
	if err != nil {
		return 0
	}
	unavailable, err := intstr.GetScaledValueFromIntOrPercent(rolling.MaxUnavailable, int(size), false)
	if err != nil {
		return 0
	}
	if surge == 0 && unavailable == 0 {
		return 1
	}
	return min(int32(unavailable), size)
}

// setFacts returns the facts of the ReplicaSets, sorted by name.
func (s *snapshot) setFacts() []decide.Set {
	facts := make([]decide.Set, 0, len(s.sets))
	for _, set := range s.sets {
		if set.DeletionTimestamp != nil && set.Status.Replicas == 0 {
			continue // Only terminating pods are left, and nothing waits for them.
		}
		fact := decide.Set{
			Name:      set.Name,
			UID:       set.UID,
			Revision:  s.revisionOf(set),
			Hash:      set.hash(),
			Owner:     set.owner,
			Size:      set.size(),
			Pods:      set.Status.Replicas,
			Available: set.Status.AvailableReplicas,
			Created:   set.CreationTimestamp.Time,
			Stamp:     fence.TokenOf(set),
			Vetoed:    hasHandoverLock(set),
			Restarted: restarted(set),
			Refused:   createFailure(set.ReplicaSet) != nil,
			Retried:   set.retried(),
			Attached:  set.isAttached(),
			Labelled:  set.owner != decide.OwnerWeir,
		}
		if s.live && set.owner == decide.OwnerTarget && (fact.Size > 0 || set.hash() == s.rollout.Status.Stable.Revision) {
			fact.Core, _ = coreHash(&set.Spec.Template)
			fact.VersionHash, fact.RestartMarks = versionOf(&set.Spec.Template)
		}
		if set.DeletionTimestamp != nil {
			fact.Size = 0 // A terminating ReplicaSet creates no pods, whatever its spec says.
		}
		if s.hasPodsOf(set) {
			ready, _ := countReady(s.podsOfSet(set))
			fact.Available = min(fact.Available, ready) // The status lags behind the pods.
		}
		facts = append(facts, fact)
	}
	return facts
}

// hasHandoverLock reports whether obj has the handover annotation.
func hasHandoverLock(obj metav1.Object) bool {
	_, ok := obj.GetAnnotations()[v1alpha1.HandoverAnnotation]
	return ok
}
