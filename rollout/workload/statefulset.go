package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// statefulSnapshot is a StatefulSet with its revisions and pods, from live reads.
type statefulSnapshot struct {
	rollout *v1alpha1.Rollout
	read    time.Time
	set     *appsv1.StatefulSet
	// revision names the template of set.
	revision string
	// revisions are sorted by age, oldest first, and pods by ordinal.
	revisions []statefulRevision
	pods      []corev1.Pod
}

// statefulRevision is the name and template of a ControllerRevision. The template is nil if nothing uses the revision.
type statefulRevision struct {
	name     string
	template *corev1.PodTemplateSpec
}

// observeStatefulSet is Observe for a StatefulSet.
func (c *Client) observeStatefulSet(ctx context.Context, rollout *v1alpha1.Rollout) (Facts, error) {
	facts, ref := Facts{RevisionLabel: appsv1.StatefulSetRevisionLabel}, rollout.Spec.WorkloadRef
	facts.Jobs, facts.ReadErr = c.observeLiveJobs(ctx, rollout)
	if !c.StatefulSets {
		facts.Problems = []decide.Problem{unsupported("kind StatefulSet is turned off in this installation of Weir: set the chart's value statefulSets.enabled to true")}
		return facts, nil
	}
	// Read the StatefulSet first, so that the lists show all that its controller did for the observed generation.
	s := &statefulSnapshot{rollout: rollout, read: c.now(), set: &appsv1.StatefulSet{}}
	switch err := c.live.Get(ctx, key(rollout, ref.Name), s.set); {
	case apierrors.IsNotFound(err), err == nil && s.set.DeletionTimestamp != nil: // It creates no more pods.
		facts.Problems = notFound(ref)
		return facts, nil
	case err != nil:
		return Facts{}, fmt.Errorf("cannot read StatefulSet %q: %w", ref.Name, err)
	}
	var revisions []appsv1.ControllerRevision
	reads, readCtx := safe.WithContext(ctx)
	reads.Go(func() (err error) {
		revisions, err = statefulset.Revisions(readCtx, c.live, s.set)
		return err
	})
	reads.Go(func() (err error) {
		s.pods, err = statefulset.Pods(readCtx, c.live, s.set)
		return err
	})
	if err := reads.Wait(); err != nil {
		return Facts{}, err
	}
	pruned, err := c.prunedStable(ctx, rollout, s.set, revisions)
	if err != nil {
		return Facts{}, err
	}
	if pruned != nil {
		revisions = slices.Insert(revisions, 0, *pruned)
	}
	if err := c.setRevisions(s, revisions); err != nil {
		return Facts{}, err
	}
	rings, err := listRings(ctx, c.cached, rollout.Namespace) // claimable checks this live before the first write.
	facts.ReadErr = cmp.Or(facts.ReadErr, err)
	facts.stateful, facts.Target, facts.StatefulSet = s, s.targetFacts(), statefulFacts(s.set, s.pods, c.now())
	facts.Problems, facts.StatefulSet.StablePruned = StatefulSetProblems(s.set, rings), pruned != nil
	facts.HasConfigSeen = s.set.Labels[v1alpha1.ConfigSeenLabel] != ""
	facts.Usages, facts.SharedConfig = s.usages(), template.SharedConfig(s.stableTemplate(), &s.set.Spec.Template)
	switch t := &facts.Target; {
	case t.Label == v1alpha1.RolloutOff:
	case isForeign(s.set, rings):
		t.Label = v1alpha1.KindCassandraRollout + "/" + t.Label // No Rollout has such a name.
	case rollout.DeletionTimestamp != nil && !statefulset.IsRolling(s.set):
		t.Label = v1alpha1.RolloutOff // Nothing can be restored without a partition, so the deletion must not wait.
	case t.Label == rollout.Name && !statefulset.IsClaimed(s.set, rollout.Name):
		t.Label, facts.Unclaimed = "", true
	}
	c.inspectRevisions(ctx, s, &facts)
	c.observeStatefulHealth(ctx, s, &facts)
	return facts, nil
}

// setRevisions sets s.revision and s.revisions. It decodes only the older templates that are in use.
func (c *Client) setRevisions(s *statefulSnapshot, all []appsv1.ControllerRevision) (err error) {
	if s.revision, err = c.nameTemplate(s.set, all); err != nil {
		return err
	}
	status := &s.rollout.Status
	for i := range all {
		r := statefulRevision{name: all[i].Name}
		switch {
		case r.name == s.revision:
			r.template = &s.set.Spec.Template
		case r.name == status.Stable.Revision, r.name == status.Canary.Revision, r.name == s.set.Status.CurrentRevision, len(s.podsOf(r.name)) > 0:
			if r.template, err = template.DecodeRevision(&all[i]); err != nil {
				return err
			}
		}
		s.revisions = append(s.revisions, r)
	}
	return nil
}

// nameTemplate returns the revision of the StatefulSet's template. Every change of the partition makes
// the status outdated for a moment, which must not look like a new template.
func (c *Client) nameTemplate(set *appsv1.StatefulSet, revisions []appsv1.ControllerRevision) (string, error) {
	if statefulset.IsObserved(set) {
		c.observed.Add(set.UID, statefulRevision{set.Status.UpdateRevision, set.Spec.Template.DeepCopy()})
		return set.Status.UpdateRevision, nil
	}
	// A ControllerRevision lacks the defaults that an upgrade of the API server adds to the template.
	v, _ := c.observed.Get(set.UID)
	if last, ok := v.(statefulRevision); ok && template.Equal(last.template, &set.Spec.Template) {
		return last.name, nil
	}
	for i := range slices.Backward(revisions) {
		if t, err := template.DecodeRevision(&revisions[i]); err != nil || template.Equal(t, &set.Spec.Template) {
			return revisions[i].Name, err
		}
	}
	return decide.PendingRevision, nil
}

// stableTemplate returns the template of the stable revision, or nil.
func (s *statefulSnapshot) stableTemplate() *corev1.PodTemplateSpec {
	for _, r := range s.revisions {
		if r.name == s.rollout.Status.Stable.Revision {
			return r.template
		}
	}
	return nil
}

func (s *statefulSnapshot) targetFacts() decide.Target {
	facts, spec := metadataFacts(s.set), &s.set.Spec
	facts.ObservedGeneration, facts.Revision = s.set.Status.ObservedGeneration, s.revision
	facts.Replicas, facts.MaxUnavailable = countedReplicas(s.set), 1
	if rolling := spec.UpdateStrategy.RollingUpdate; rolling != nil && rolling.MaxUnavailable != nil {
		n, _ := intstr.GetScaledValueFromIntOrPercent(rolling.MaxUnavailable, int(facts.Replicas), false) // The API server has validated it.
		facts.MaxUnavailable = max(1, int32(n))
	}
	facts.Deadline, facts.MinReady = max(defaultDeadline, startupTime(&spec.Template.Spec)), time.Duration(spec.MinReadySeconds)*time.Second
	addHashes(&facts, markUnversioned(&spec.Template, s.stableTemplate()))
	facts.Change = changeOf(s.set, s.stableTemplate(), &spec.Template)
	facts.ConfigSharedSince = configSharedSince(s.set, s.stableTemplate(), &spec.Template)
	if s.set.Annotations[v1alpha1.RolledBackAnnotation] == s.revision {
		facts.PausedBy = v1alpha1.PausedByRollback
	}
	return facts
}

// countedReplicas returns the replicas that decisions see. More than these are a problem, which stops a release.
func countedReplicas(set *appsv1.StatefulSet) int32 {
	return min(replicas(set.Spec.Replicas), statefulset.MaxReplicas)
}

// indexOf returns a pod's position among the replicas of a StatefulSet, or false if it is not one of them.
func indexOf(set *appsv1.StatefulSet, pod *corev1.Pod) (int32, bool) {
	i := statefulset.Ordinal(pod) - statefulset.FirstOrdinal(set)
	return i, i >= 0 && i < countedReplicas(set)
}

// statefulFacts returns the facts of a StatefulSet and its pods, which must be sorted by ordinal.
func statefulFacts(set *appsv1.StatefulSet, pods []corev1.Pod, now time.Time) decide.StatefulSet {
	facts := decide.StatefulSet{
		Partition: statefulset.Partition(set), CurrentRevision: set.Status.CurrentRevision, Token: fence.TokenOf(set),
		Counted: set.Status.Replicas, CountedUpdated: set.Status.UpdatedReplicas, CountedReady: set.Status.ReadyReplicas,
	}
	facts.PinnedRevision, facts.PinnedFrom = statefulset.Pin(set)
	for i := range countedReplicas(set) {
		facts.Pods = append(facts.Pods, decide.Pod{Name: statefulset.PodName(set, statefulset.FirstOrdinal(set)+i)})
	}
	minReady := time.Duration(set.Spec.MinReadySeconds) * time.Second
	for i := range pods {
		pod := &pods[i]
		p := decide.Pod{
			Name: pod.Name, UID: pod.UID, Revision: pod.Labels[appsv1.StatefulSetRevisionLabel],
			Created: pod.CreationTimestamp.Time, Started: latestContainerStart(pod), Token: fence.TokenOf(pod),
		}
		if at := pod.DeletionTimestamp; at != nil {
			p.Terminating, p.Deleted = true, at.Time
		} else if h := historyOf(pod); h.ready {
			p.Ready, p.Available = true, minReady == 0 || now.Sub(h.since) >= minReady
			p.AvailableAt = h.since.Add(minReady)
		}
		if at, ok := indexOf(set, pod); ok {
			facts.Pods[at] = p
		} else {
			facts.Condemned = append(facts.Condemned, p)
		}
	}
	return facts
}

// podsOf returns the replicas that have a revision.
func (s *statefulSnapshot) podsOf(revision string) []corev1.Pod {
	var pods []corev1.Pod
	for i := range s.pods {
		if _, ok := indexOf(s.set, &s.pods[i]); ok && s.pods[i].Labels[appsv1.StatefulSetRevisionLabel] == revision {
			pods = append(pods, s.pods[i])
		}
	}
	return pods
}

// inspectRevisions sets facts.Sets and facts.Failures.
func (c *Client) inspectRevisions(ctx context.Context, s *statefulSnapshot, facts *Facts) {
	status := &s.rollout.Status
	refused, why := c.statefulRefusal(ctx, s.set, facts.StatefulSet.Pods)
	for _, r := range s.revisions {
		if r.template == nil {
			continue
		}
		pods := s.podsOf(r.name)
		fact := decide.Set{Name: r.name, Revision: r.name, Hash: r.name, Owner: decide.OwnerTarget, Size: int32(len(pods))}
		fact.Core, _ = coreHash(r.template)
		fact.VersionHash, fact.RestartMarks = versionOf(r.template)
		in := &inspector{release: &status.Release, read: s.read, template: r.template, stable: s.stableTemplate()}
		if start := status.Release.StartTime; start != nil {
			in.since = start.Time
		}
		if r.name != status.Canary.Revision { // Any cause for these pods asks a user to step in.
			in.timeout = s.rollout.Spec.ProgressDeadline.Or(facts.Target.Deadline)
		}
		if r.name == refused {
			in.refusal, fact.Refused = why, true
		}
		for i := range pods {
			in.pods = append(in.pods, &pods[i])
		}
		in.readEvents(ctx, c.live)
		if r.name == status.Canary.Revision {
			wanted := max(fact.Size, facts.Target.Replicas-facts.StatefulSet.Partition)
			withholdPods(&facts.StatefulSet, in.inspectInjected(status, wanted, &fact))
		}
		in.inspect(&fact)
		switch r.name {
		case status.Stable.Revision:
			fact.LookedAt = s.read
			fact.Starting = slices.ContainsFunc(in.pods, func(p *corev1.Pod) bool {
				return !historyOf(p).ready && s.read.Sub(p.CreationTimestamp.Time) < startTime
			})
		case status.Canary.Revision:
			in.discountSharedCrashes(s.podsOf(status.Stable.Revision), &fact)
			c.noteAttempts(s.rollout, in.pods, &fact)
			facts.Failures = podFailures(in.failures)
			facts.Problems = append(facts.Problems, redirectProblems(s.rollout, r.template, pods)...)
		}
		facts.Sets = append(facts.Sets, fact)
	}
}

// attemptsKey identifies the pods that have one name during one release.
type attemptsKey struct {
	rollout types.UID
	release int64
	pod     string
}

// startAttempts counts the pods of one name since the last that was ready.
type startAttempts struct {
	count int
	last  types.UID
	since time.Time
}

// maxAttempts is the attempt from which a new pod no longer extends the deadline. It allows for a drain.
const maxAttempts = 3

// noteAttempts blames the canary for a pod that keeps being replaced before it is ready. The StatefulSet
// controller deletes an evicted or rejected pod at once, so the failure itself is rarely seen.
func (c *Client) noteAttempts(rollout *v1alpha1.Rollout, pods []*corev1.Pod, fact *decide.Set) {
	for _, pod := range pods {
		key := attemptsKey{rollout.UID, rollout.Status.Release.Number, pod.Name}
		if historyOf(pod).ready || fact.Obstacle != "" {
			c.attempts.Remove(key)
			continue
		}
		v, _ := c.attempts.Get(key)
		a, _ := v.(startAttempts)
		if a.last != pod.UID {
			a = startAttempts{a.count + 1, pod.UID, earliest(a.since, historyOf(pod).since)}
			c.attempts.Add(key, a)
		}
		if a.count >= maxAttempts {
			fact.Stalled = earliest(fact.Stalled, a.since)
			blame(fact, false, "pod "+pod.Name+" keeps being replaced before it is ready; see its events")
		}
	}
}

// missingPod is the pod that a generation of a StatefulSet creates next, and when it was first seen missing.
type missingPod struct {
	name       string
	generation int64
	since      time.Time
}

// refusalAfter is how long a pod must be missing before a refusal counts. A full quota refuses every
// replacement for a moment, until it has noticed that the old pod is gone.
const refusalAfter = 5 * time.Second

// statefulRefusal returns the revision from which the StatefulSet controller fails to create the next pod,
// and the cause. It returns "" and nil if there is no such failure.
func (c *Client) statefulRefusal(ctx context.Context, set *appsv1.StatefulSet, pods []decide.Pod) (string, *refusal) {
	ordered := set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
	at := slices.IndexFunc(pods, func(p decide.Pod) bool { return p.UID == "" || ordered && !p.Available })
	if at < 0 || pods[at].UID != "" || !statefulset.IsObserved(set) {
		c.missing.Remove(set.UID)
		return "", nil // The controller has not tried, so its events are about an earlier attempt.
	}
	v, _ := c.missing.Get(set.UID)
	missing, _ := v.(missingPod)
	if missing.name != pods[at].Name || missing.generation != set.Generation {
		missing = missingPod{pods[at].Name, set.Generation, c.now()}
		c.missing.Add(set.UID, missing)
	}
	if c.now().Sub(missing.since) < refusalAfter {
		return "", nil
	}
	r := &refusal{pod: client.ObjectKey{Namespace: set.Namespace, Name: pods[at].Name}, reason: "FailedCreate", since: missing.since}
	if r.message = podstatus.StatefulSetRefusal(ctx, c.live, set, r.pod.Name); r.message == "" {
		return "", nil
	}
	return statefulset.NextRevision(set, statefulset.FirstOrdinal(set)+int32(at)), r
}
