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

// history is what the conditions of a pod tell of its past.
type history struct {
	// ready says that it takes traffic, and since is when that last changed.
	ready bool
	since time.Time
	// served says that it is ready or was: it did start.
	served bool
}

// historyOf reads the history of a pod. The condition Ready is there, and false, from the
// start of a pod, and its time changes only when it does.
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

// noticed is how long a kubelet may take to call a pod unready whose container has ended.
const noticed = 30 * time.Second

// isDueTo reports whether the end of a container at a time can be why the pod is not ready.
func (h history) isDueTo(ended time.Time) bool {
	return !h.ready && !ended.Before(h.since.Add(-noticed))
}

// podsOfSet returns the pods in scope that a set controls.
func (s *snapshot) podsOfSet(of set) []*corev1.Pod {
	var pods []*corev1.Pod
	for i := range s.pods {
		if c := metav1.GetControllerOfNoCopy(&s.pods[i]); c != nil && c.UID == of.UID {
			pods = append(pods, &s.pods[i])
		}
	}
	return pods
}

// podFacts adds what the pods of a set tell. Its status is counted by another
// controller a moment later than they change, so of the two numbers of
// available pods the smaller one holds.
func (s *snapshot) podFacts(set set, fact *decide.Set) {
	all := s.podsOfSet(set)
	there := slices.DeleteFunc(slices.Clone(all), podstatus.IsEnding)
	var ready int32
	// When the newest pod got ready, and since when the one waits that has waited longest.
	var moved, waiting time.Time
	for _, pod := range there {
		if h := historyOf(pod); h.ready {
			ready++
			moved = latest(moved, h.since)
		}
	}
	fact.Available = min(fact.Available, ready)
	if failure := createFailure(set.ReplicaSet); failure != nil {
		waiting = failure.LastTransitionTime.Time
		fact.LacksRoom = strings.Contains(failure.Message, exceededQuota)
		blame(fact, isOfCluster(failure.Message) || s.wouldRefuseStable(set, failure.Message), fmt.Sprintf("%s: %s", failure.Reason, failure.Message))
	}
	replaced := int32(len(there)) < fact.Size && waiting.IsZero()
	for _, pod := range all {
		for _, end := range podstatus.Ends(pod, s.events[pod.UID]) {
			end.Blame = s.resolve(end.Blame, set, ready > 0)
			s.noteEnd(pod, &end, fact)
			// A pod that takes the place of one that the version has ended gets no more time.
			if end.Container == "" && end.Blame == podstatus.Version && pod.CreationTimestamp.After(moved) && ready < fact.Size {
				waiting, replaced = earliest(waiting, pod.CreationTimestamp.Time), false
				blame(fact, false, end.Text)
			}
		}
	}
	// These come second: why the kubelet has ended a pod says more than why the next one is not ready.
	for _, pod := range there {
		if h := historyOf(pod); !h.ready {
			waiting = earliest(waiting, h.since)
			s.explainWait(set, pod, ready > 0, fact)
		}
	}
	// As long as others get ready nothing is stalled.
	if fact.Stalled = latest(moved, waiting); replaced {
		fact.Stalled = s.read // Somebody has just taken pods away, or asked for more.
	}
}

// explainWait adds why a pod is not ready. runs is true if another pod of its set is.
func (s *snapshot) explainWait(set set, pod *corev1.Pod, runs bool, fact *decide.Set) {
	if c := unschedulable(pod); c != nil {
		why := fmt.Sprintf("%s: %s", c.Reason, c.Message)
		if by := keepsApart(&set.Spec.Template); by != "" {
			why += "; " + nodesText(by)
		}
		isFull := hasRoomTaken(c.Message)
		fact.LacksRoom = fact.LacksRoom || isFull
		blame(fact, isFull || s.asksAsStable(set), why)
	}
	if why := whyUntouched(pod); why != "" && s.read.Sub(pod.CreationTimestamp.Time) > eventsAfter {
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

// runsAsStable reports whether a set's pods need nothing of a kubelet that stable's do not.
func (s *snapshot) runsAsStable(of set) bool {
	needs := func(t *corev1.PodTemplateSpec) []any {
		all := []any{t.Annotations, t.Spec.SecurityContext, t.Spec.Volumes, t.Spec.OS, t.Spec.HostUsers}
		for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
			all = append(all, c.SecurityContext, c.RestartPolicy)
		}
		return all
	}
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	return ok && s.asksAsStable(of) && equality.Semantic.DeepEqual(needs(&of.Spec.Template), needs(&stable.Spec.Template))
}

const (
	// eventsAfter is how long a pod may wait before its events are read.
	eventsAfter = 20 * time.Second
	// maxExplained is for how many pods they are read.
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

// readEvents reads the events of a few pods that have just failed or have waited for long.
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

// blame says what keeps pods from running, and whether that is the cluster's doing.
func blame(fact *decide.Set, cluster bool, why string) {
	if cluster {
		fact.Obstacle = cmp.Or(fact.Obstacle, why)
	} else {
		fact.Stuck = cmp.Or(fact.Stuck, why)
	}
}

// earliest returns the earlier of two times. A zero first one does not count.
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
