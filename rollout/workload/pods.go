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
	for _, c := range pod.Status.Conditions {
		if c.Type != corev1.PodReady {
			continue
		}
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

// podFacts adds the state of a ReplicaSet's pods to fact. The ReplicaSet's status lags behind its pods,
// so the lower count of available pods wins.
func (s *snapshot) podFacts(set set, fact *decide.Set) {
	all := s.podsOfSet(set)
	there := slices.DeleteFunc(slices.Clone(all), podstatus.IsEnding)
	var ready int32
	// moved is when a pod last became ready. waiting is when the longest wait began.
	var moved, waiting time.Time
	for _, pod := range there {
		if h := historyOf(pod); h.ready {
			ready++
			moved = latest(moved, h.since)
		}
	}
	fact.Available = min(fact.Available, ready)
	if failure := createFailure(set.ReplicaSet); failure != nil && !set.waitsForItself(failure.Message, int32(len(there))-ready) {
		waiting = failure.LastTransitionTime.Time
		fact.LacksRoom = strings.Contains(failure.Message, exceededQuota)
		blame(fact, isClusterFault(failure.Message) || s.wouldRefuseStable(set, failure.Message), fmt.Sprintf("%s: %s", failure.Reason, failure.Message))
	}
	replaced := int32(len(there)) < fact.Size && waiting.IsZero()
	for _, pod := range all {
		for _, end := range podstatus.Ends(pod, s.events[pod.UID]) {
			end.Blame = s.resolve(end.Blame, set, ready > 0)
			s.noteEnd(pod, &end, fact)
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
			s.explainWait(set, pod, ready > 0, fact)
		}
	}
	// Each pod that becomes ready counts as progress.
	if fact.Stalled = latest(moved, waiting); replaced {
		fact.Stalled = s.read // Pods were just deleted, or the ReplicaSet was just scaled up.
	}
}

// explainWait adds to fact why a pod is not ready. runs is true if another pod of the ReplicaSet is ready.
func (s *snapshot) explainWait(set set, pod *corev1.Pod, runs bool, fact *decide.Set) {
	if c := unschedulable(pod); c != nil {
		why := fmt.Sprintf("%s: %s", c.Reason, c.Message)
		if by := nodeConflict(&set.Spec.Template); by != "" {
			why += "; " + nodesText(by)
		}
		isFull := nodesAreFull(c.Message)
		fact.LacksRoom = fact.LacksRoom || isFull
		blame(fact, isFull || s.schedulesAsStable(set), why)
	}
	if why := pendingReason(pod); why != "" && s.read.Sub(pod.CreationTimestamp.Time) > eventsAfter {
		blame(fact, s.isPlacedAsStable(set), why)
	}
	if t := podstatus.Waiting(pod, s.events[pod.UID]); t != nil {
		blame(fact, s.resolve(t.Blame, set, runs) != podstatus.Version || t.IsOfRegistry && s.pullsAsStable(set, t.Detail), t.Text)
	}
	if h := historyOf(pod); h.served && podstatus.HasUnreadyContainer(pod) {
		restarted := slices.ContainsFunc(podstatus.Ends(pod, nil), func(t podstatus.Trouble) bool {
			return t.Blame == podstatus.Cluster && h.isDueTo(t.Ended)
		})
		fact.Faltering = fact.Faltering || !restarted
	}
}

// resolve turns a blame that depends on other pods into Version or Cluster. runs is true if a pod
// of the set is ready.
func (s *snapshot) resolve(b podstatus.Blame, of set, runs bool) podstatus.Blame {
	switch {
	case b == podstatus.Placement && of.Spec.Template.Spec.NodeName == "":
		return podstatus.Cluster
	case b == podstatus.Placement:
		return s.resolve(podstatus.Node, of, runs)
	case b != podstatus.Node && b != podstatus.Registry:
		return b
	case runs, b == podstatus.Node && s.runsAsStable(of):
		return podstatus.Cluster
	default:
		return podstatus.Version
	}
}

// runsAsStable reports whether a ReplicaSet's pods have the same node requirements as the stable pods.
func (s *snapshot) runsAsStable(of set) bool {
	needs := func(t *corev1.PodTemplateSpec) []any {
		all := []any{t.Annotations, t.Spec.SecurityContext, t.Spec.Volumes, t.Spec.OS, t.Spec.HostUsers}
		for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
			all = append(all, c.SecurityContext, c.RestartPolicy)
		}
		return all
	}
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	return ok && s.schedulesAsStable(of) && equality.Semantic.DeepEqual(needs(&of.Spec.Template), needs(&stable.Spec.Template))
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
func (c *Client) readEvents(ctx context.Context, s *snapshot) {
	s.events = map[types.UID][]corev1.Event{}
	for i := range s.pods {
		pod := &s.pods[i]
		h, ends := historyOf(pod), podstatus.Ends(pod, nil)
		waits := !h.ready && unschedulable(pod) == nil && (len(ends) > 0 || s.read.Sub(h.since) > eventsAfter)
		failed := slices.ContainsFunc(ends, func(t podstatus.Trouble) bool { return s.isNew(&t) && t.Blame != podstatus.Cluster })
		if (waits || failed) && !podstatus.IsEnding(pod) && len(s.events) < maxExplained {
			s.events[pod.UID] = podstatus.Events(ctx, c.live, pod)
		}
	}
}

// blame stores why pods do not run: in Obstacle if the cluster is at fault, and otherwise in Stuck. The
// first reason wins.
func blame(fact *decide.Set, cluster bool, why string) {
	if cluster {
		fact.Obstacle = cmp.Or(fact.Obstacle, why)
	} else {
		fact.Stuck = cmp.Or(fact.Stuck, why)
	}
}

// earliest returns the earlier of two times, or b if a is zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

// latest returns the later of two times.
func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
