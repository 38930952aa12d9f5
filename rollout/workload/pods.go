package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// history is a pod's readiness history, derived from its conditions.
type history struct {
	// ready is the pod's current readiness, and since is when it last changed.
	ready bool
	since time.Time
	// served is true if the pod has ever been ready.
	served bool
}

// historyOf returns a pod's history. The Ready condition is false when a pod starts, so a later
// transition time means that the pod has been ready.
func historyOf(pod *corev1.Pod) history {
	h := history{since: pod.CreationTimestamp.Time}
	if c := objects.PodReadiness(pod); c.Type != "" {
		if !c.LastTransitionTime.IsZero() {
			h.since = c.LastTransitionTime.Time
		}
		h.ready = c.Status == corev1.ConditionTrue
		// Both times are in whole seconds.
		start := pod.Status.StartTime
		h.served = h.ready || start != nil && h.since.Sub(start.Time) > time.Second
	}
	return h
}

// unreadyDelay is how long the kubelet may take to mark a pod unready after a container terminates.
const unreadyDelay = 30 * time.Second

// isDueTo reports whether a container termination at the given time can explain why the pod is not ready.
func (h history) isDueTo(ended time.Time) bool {
	return !h.ready && !ended.Before(h.since.Add(-unreadyDelay))
}

// podsOfSet returns the pods in the snapshot that a ReplicaSet controls.
func (s *snapshot) podsOfSet(of set) []*corev1.Pod {
	var pods []*corev1.Pod
	for i := range s.pods {
		if c := metav1.GetControllerOfNoCopy(&s.pods[i]); c != nil && c.UID == of.UID {
			pods = append(pods, &s.pods[i])
		}
	}
	return pods
}

// inspector finds out why the pods of one revision fail or wait, and who is to blame. It works for any
// kind of workload.
type inspector struct {
	release *v1alpha1.ReleaseStatus
	// read is when the pods were read. Terminations before since belong to an earlier release.
	read, since time.Time
	// template is that of the pods. stable is the stable template, or nil if it is unknown.
	template, stable *corev1.PodTemplateSpec
	pods             []*corev1.Pod
	// refusal is nil unless the API server rejects the revision's pods.
	refusal *refusal
	// surges is true if the pods run in addition to the stable pods. Otherwise each has taken the place of
	// one, and must not keep it empty forever by asking for more room.
	surges bool
	// timeout is how long the events of a new pod, such as failed probes, are part of a normal start.
	timeout time.Duration
	// events has the events of a few failing pods, by UID.
	events map[types.UID][]corev1.Event

	// failures lists the new failures that inspect has found. crashed is the termination behind the Crash.
	failures []failure
	crashed  podstatus.Trouble
}

// refusal is a failure to create a pod.
type refusal struct {
	// pod has the pod's name, or the prefix from which that is generated.
	pod             client.ObjectKey
	reason, message string
	since           time.Time
}

// inspector returns an inspector for the pods of a ReplicaSet.
func (s *snapshot) inspector(of set) *inspector {
	in := &inspector{release: &s.rollout.Status.Release, read: s.read, template: &of.Spec.Template, pods: s.podsOfSet(of), surges: true}
	if stable, ok := s.ownSet(s.rollout.Status.Stable.Revision); ok {
		in.stable = &stable.Spec.Template
	}
	unready := slices.DeleteFunc(slices.Clone(in.pods), func(p *corev1.Pod) bool { return podstatus.IsEnding(p) || historyOf(p).ready })
	if c := createFailure(of.ReplicaSet); c != nil && !of.waitsForItself(c.Message, int32(len(unready))) {
		in.refusal = &refusal{pod: client.ObjectKeyFromObject(of), reason: c.Reason, message: c.Message, since: c.LastTransitionTime.Time}
	}
	return in
}

// inspectCanary adds the state of the canary's pods to the facts of its ReplicaSet, and returns their new failures.
func (c *Client) inspectCanary(ctx context.Context, s *snapshot, facts []decide.Set) ([]decide.PodFailure, error) {
	var failures []failure
	for i := range facts {
		set, ok := s.named(facts[i].Name)
		if !ok || !s.hasPodsOf(set) {
			continue
		}
		in, stable := s.inspector(set), s.rollout.Status.Stable.Revision
		in.readEvents(ctx, c.live)
		if set.hash() == s.rollout.Status.Canary.Revision {
			ready, _ := countReady(in.pods)
			unproven, _ := countReady(in.inspectInjected(&s.rollout.Status, facts[i].Size, &facts[i]))
			facts[i].Available = min(facts[i].Available, ready-unproven)
		}
		in.inspect(&facts[i])
		if in.hasCrashes(&facts[i]) && stable != "" && stable != s.podsOf {
			pods, err := c.listPods(ctx, s, stable, client.Limit(stableSample))
			if err != nil {
				return nil, err
			}
			in.discountSharedCrashes(pods, &facts[i])
		}
		failures = append(failures, in.failures...)
	}
	return podFailures(failures), nil
}

// countReady returns how many pods are ready and not ending, and when the last of them became ready.
func countReady(pods []*corev1.Pod) (ready int32, last time.Time) {
	for _, pod := range pods {
		if h := historyOf(pod); h.ready && !podstatus.IsEnding(pod) {
			ready, last = ready+1, latest(last, h.since)
		}
	}
	return ready, last
}

// inspect adds the state of the pods to fact, whose Size must be the number of pods that should exist.
func (in *inspector) inspect(fact *decide.Set) {
	there := slices.DeleteFunc(slices.Clone(in.pods), podstatus.IsEnding)
	ready, moved := countReady(there)
	var waiting time.Time // when the longest wait began
	if r := in.refusal; r != nil {
		waiting = r.since
		fact.LacksRoom = strings.Contains(r.message, exceededQuota)
		outgrown := fact.LacksRoom && !in.surges && !in.schedulesAsStable()
		blame(fact, isClusterFault(r.message) && !outgrown || in.wouldRefuseStable(), fmt.Sprintf("%s: %s", r.reason, r.message))
	}
	replaced := int32(len(there)) < fact.Size && waiting.IsZero()
	for _, pod := range in.pods {
		for _, end := range podstatus.Ends(pod, in.events[pod.UID]) {
			end.Blame = in.resolve(end.Blame, ready > 0)
			in.noteEnd(pod, &end, fact)
			// Replacing a pod that failed because of the new version does not extend the deadline.
			if end.Container == "" && end.Blame == podstatus.Version && pod.CreationTimestamp.After(moved) && ready < fact.Size {
				waiting, replaced = earliest(waiting, pod.CreationTimestamp.Time), false
				blame(fact, false, end.Text)
			}
		}
	}
	// Check unready pods last, because a termination is a better explanation than an unready replacement.
	for _, pod := range there {
		if h := historyOf(pod); !h.ready {
			waiting = earliest(waiting, h.since)
			in.explainWait(pod, ready > 0, fact)
		}
	}
	// Each pod that becomes ready counts as progress.
	if fact.Stalled = latest(moved, waiting); replaced {
		fact.Stalled = in.read // Pods were just deleted, or the revision was just scaled up.
	}
}

// explainWait adds to fact why a pod is not ready. runs is true if another pod of the revision is ready.
func (in *inspector) explainWait(pod *corev1.Pod, runs bool, fact *decide.Set) {
	if c := unschedulable(pod); c != nil {
		why := fmt.Sprintf("%s: %s", c.Reason, c.Message)
		if by := nodeConflict(in.template); by != "" && in.surges {
			why += "; " + nodesText(by)
		}
		isFull := nodesAreFull(c.Message)
		fact.LacksRoom = fact.LacksRoom || isFull
		blame(fact, isFull && in.surges || in.schedulesAsStable(), why)
	}
	if why := pendingReason(pod); why != "" && in.read.Sub(pod.CreationTimestamp.Time) > eventsAfter {
		blame(fact, in.isPlacedAsStable(), why)
	}
	if t := podstatus.Waiting(pod, in.events[pod.UID]); t != nil {
		mayBeSlow := (fact.Stuck == "" || fact.MayBeSlow) && t.Reason == podstatus.Unhealthy && in.isStarting(pod)
		lacksConfig := in.lacksAsStable(t)
		blame(fact, in.resolve(t.Blame, runs) != podstatus.Version || t.IsOfRegistry && in.pullsAsStable(t.Detail) || lacksConfig, t.Text)
		fact.LacksConfig = fact.LacksConfig || lacksConfig
		fact.MayBeSlow = fact.MayBeSlow || mayBeSlow
	}
	if h := historyOf(pod); h.served && podstatus.HasUnreadyContainer(pod) {
		restarted := slices.ContainsFunc(podstatus.Ends(pod, nil), func(t podstatus.Trouble) bool {
			return t.Blame == podstatus.Cluster && h.isDueTo(t.Ended)
		})
		fact.Faltering = fact.Faltering || !restarted
	}
}

// isStarting reports whether a pod has never been ready, and still has time for that.
func (in *inspector) isStarting(pod *corev1.Pod) bool {
	h := historyOf(pod)
	return !h.served && in.read.Sub(h.since) < decide.StartTime+probeDelay(&pod.Spec)
}

// resolve turns a blame that depends on other pods into Version or Cluster. runs is true if a pod
// of the revision is ready.
func (in *inspector) resolve(b podstatus.Blame, runs bool) podstatus.Blame {
	switch {
	case b == podstatus.Placement && in.template.Spec.NodeName == "":
		return podstatus.Cluster
	case b == podstatus.Placement:
		return in.resolve(podstatus.Node, runs)
	case b != podstatus.Node && b != podstatus.Registry:
		return b
	case runs, b == podstatus.Node && in.runsAsStable():
		return podstatus.Cluster
	default:
		return podstatus.Version
	}
}

// runsAsStable reports whether the pods have the same node requirements as the stable pods.
func (in *inspector) runsAsStable() bool {
	needs := func(t *corev1.PodTemplateSpec) []any {
		all := []any{t.Annotations, t.Spec.SecurityContext, t.Spec.Volumes, t.Spec.OS, t.Spec.HostUsers}
		for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
			all = append(all, c.SecurityContext, c.RestartPolicy)
		}
		return all
	}
	return in.schedulesAsStable() && equality.Semantic.DeepEqual(needs(in.template), needs(in.stable))
}

const (
	// eventsAfter is how long a pod may wait before its events are read.
	eventsAfter = 20 * time.Second
	// maxExplained limits the number of pods whose events are read.
	maxExplained = 3
)

// listPods returns the pods of a revision from the API server.
func (c *Client) listPods(ctx context.Context, s *snapshot, revision string, opts ...client.ListOption) ([]corev1.Pod, error) {
	var pods corev1.PodList
	opts = append(opts, client.InNamespace(s.rollout.Namespace), client.MatchingLabels{HashLabel: revision})
	if err := c.live.List(ctx, &pods, opts...); err != nil {
		return nil, fmt.Errorf("cannot list the pods of revision %s: %w", revision, err)
	}
	return pods.Items, nil
}

// readEvents reads the events of a few pods that have just failed or have waited a long time.
func (in *inspector) readEvents(ctx context.Context, live client.Reader) {
	in.events = map[types.UID][]corev1.Event{}
	for _, pod := range in.pods {
		h, ends := historyOf(pod), podstatus.Ends(pod, nil)
		starts := !h.served && in.read.Sub(h.since) < in.timeout
		waits := !h.ready && unschedulable(pod) == nil && (len(ends) > 0 || !starts && in.read.Sub(h.since) > eventsAfter)
		failed := slices.ContainsFunc(ends, func(t podstatus.Trouble) bool { return in.isNew(&t) && t.Blame != podstatus.Cluster })
		if (waits || failed) && !podstatus.IsEnding(pod) && len(in.events) < maxExplained {
			in.events[pod.UID] = podstatus.Events(ctx, live, pod)
		}
	}
}

// blame stores why pods do not run: in Obstacle if the cluster is at fault, and otherwise in Stuck. The
// first reason wins.
func blame(fact *decide.Set, cluster bool, why string) {
	if cluster {
		fact.Obstacle = cmp.Or(fact.Obstacle, why)
	} else {
		fact.Stuck, fact.MayBeSlow = cmp.Or(fact.Stuck, why), false
	}
}

// earliest returns the earlier of two times, or b if a is zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

// latest returns the latest of the times.
func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
