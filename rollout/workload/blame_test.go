package workload

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/decide"
)

// readyIs makes a pod start at epoch and reach the given readiness after a delay.
func readyIs(status corev1.ConditionStatus, after time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.CreationTimestamp, p.Status.StartTime = metav1.NewTime(epoch), ptr.To(metav1.NewTime(epoch))
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: status, LastTransitionTime: metav1.NewTime(epoch.Add(after))}}
	}
}

// served marks a pod as previously ready and now unready.
func served(p *corev1.Pod) { readyIs(corev1.ConditionFalse, time.Minute)(p) }

// ended gives a pod a container with the given restart count that last terminated at epoch plus after.
func ended(after time.Duration, restarts int32) func(*corev1.Pod) {
	return endedAfter(after, after/time.Duration(restarts+1), restarts)
}

// endedAfter is like ended, but also sets how long the container's last run lasted.
func endedAfter(after, up time.Duration, restarts int32) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		at := corev1.ContainerStateTerminated{
			Reason: "Error", ExitCode: 3, StartedAt: metav1.NewTime(epoch.Add(after - up)), FinishedAt: metav1.NewTime(epoch.Add(after)),
		}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", RestartCount: restarts, LastTerminationState: corev1.ContainerState{Terminated: &at}}}
	}
}

func TestIsClusterFault(t *testing.T) {
	cases := map[string]struct {
		refusal string
		want    bool
	}{
		"Quota":          {`pods "web-x" is forbidden: exceeded quota: q, requested: pods=1, used: pods=4, limited: pods=4`, true},
		"AboveQuota":     {`pods "web-x" is forbidden: exceeded quota: q, requested: limits.memory=10Gi,pods=1, used: limits.memory=0,pods=0, limited: limits.memory=8Gi,pods=4`, false},
		"QuotaNeeds":     {`pods "web-x" is forbidden: failed quota: q: must specify limits.memory for: web`, false},
		"QuotaUnknown":   {`pods "web-x" is forbidden: status unknown for quota: q, resources: pods`, true},
		"ServiceAccount": {`pods "web-x" is forbidden: error looking up service account shop/not-there: serviceaccount "not-there" not found`, false},
		"PodSecurity":    {`pods "web-x" is forbidden: violates PodSecurity "restricted:latest": runAsNonRoot != true`, false},
		"Policy":         {`admission webhook "policy.example.com" denied the request: images must be signed`, false},
		"WebhookDown":    {`Internal error occurred: failed calling webhook "policy.example.com": connection refused`, true},
		"Invalid":        {`Pod "web-x" is invalid: spec.containers[0].ports[0].name: Invalid value`, false},
		"ServerDown":     {`etcdserver: request timed out`, true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got := isClusterFault(tc.refusal); got != tc.want {
				t.Errorf("%s: got %t", tc.refusal, got)
			}
		})
	}
}

// TestUnschedulable checks that the cluster is blamed if the nodes are full or stable has the same
// constraints, and the template otherwise.
func TestUnschedulable(t *testing.T) {
	const (
		full    = "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod."
		tooBig  = "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."
		nowhere = "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."
		drained = "0/3 nodes are available: 3 node(s) were unschedulable. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."
	)
	cases := map[string]struct {
		reason  string
		message string
		differs bool
		cluster bool
	}{
		"Full":    {"nodes that are full get free, or others come", full, true, true},
		"TooBig":  {"more than any node has is never there", tooBig, true, false},
		"Nowhere": {"a node that does not exist does not come", nowhere, true, false},
		"Drained": {"a pod of stable would find no node either", drained, false, true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			canary := canarySet(1, func(rs *appsv1.ReplicaSet) {
				if tc.differs {
					rs.Spec.Template.Spec.NodeSelector = map[string]string{"disk": "gold"}
				}
			})
			pods := podsOf(canary, 1, func(p *corev1.Pod) {
				p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: tc.message}}
			})
			got := canaryOf(t, append(pods, deployment(), owned(stableHash, "v1", 4), canary)...)
			if (got.Obstacle != "") != tc.cluster || (got.Stuck == "") != tc.cluster {
				t.Errorf("%s: obstacle %q, stuck %q", tc.reason, got.Obstacle, got.Stuck)
			}
		})
	}
}

// TestLacksImage checks that a failed image pull is blamed on the version unless another of its pods is ready.
func TestLacksImage(t *testing.T) {
	waits := func(p *corev1.Pod) {
		readyIs(corev1.ConditionFalse, 0)(p)
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}}}
	}
	for others, cluster := range map[corev1.ConditionStatus]bool{corev1.ConditionTrue: true, corev1.ConditionFalse: false} {
		canary := canarySet(2)
		pods := podsOf(canary, 2)
		readyIs(others, 0)(pods[0].(*corev1.Pod))
		waits(pods[1].(*corev1.Pod))
		got := canaryOf(t, append(pods, deployment(), canary)...)
		if (got.Obstacle != "") != cluster || (got.Stuck == "") != cluster {
			t.Errorf("with another pod whose readiness is %s: obstacle %q, stuck %q", others, got.Obstacle, got.Stuck)
		}
	}
}

// canaryOf observes the objects and returns the facts of the canary ReplicaSet.
func canaryOf(t *testing.T, objs ...client.Object) decide.Set {
	t.Helper()
	for _, s := range observe(t, rollout(), objs...).Sets {
		if s.Owner == decide.OwnerWeir {
			return s
		}
	}
	t.Fatal("there is no canary")
	return decide.Set{}
}

// TestCrashes checks that a crash does not count if the pod was never ready or the stable pods crash too.
func TestCrashes(t *testing.T) {
	starting := readyIs(corev1.ConditionFalse, 0)
	cases := map[string]struct {
		reason         string
		canary, stable []func(*corev1.Pod)
		crash          bool
		faltering      bool
		after          time.Duration
	}{
		"Starts": {
			reason: "a pod that was never ready has until its deadline to start",
			canary: []func(*corev1.Pod){starting, ended(50*time.Second, 5)},
		},
		"Served": {
			reason: "a pod that crashes after serving counts against the version",
			canary: []func(*corev1.Pod){served, ended(time.Minute, 2)}, stable: []func(*corev1.Pod){readyIs(corev1.ConditionTrue, time.Second)},
			crash: true, faltering: true,
		},
		"StartedSlowly": {
			reason:    "a pod that took some tries to start, and is not ready for a moment much later, has not crashed",
			canary:    []func(*corev1.Pod){readyIs(corev1.ConditionFalse, 9*time.Minute), ended(time.Minute, 5)},
			stable:    []func(*corev1.Pod){readyIs(corev1.ConditionTrue, time.Second)},
			faltering: true,
		},
		"StableStartedSo": {
			reason: "earlier startup failures of stable pods do not excuse the canary",
			canary: []func(*corev1.Pod){served, ended(10*time.Minute, 4)}, stable: []func(*corev1.Pod){readyIs(corev1.ConditionTrue, time.Minute), ended(30*time.Second, 2)},
			crash: true, faltering: true,
		},
		"StableToo": {
			reason: "a crash does not count if stable pods crash at the same time",
			canary: []func(*corev1.Pod){served, ended(10*time.Minute, 3)}, stable: []func(*corev1.Pod){served, ended(9*time.Minute, 1)},
			faltering: true,
		},
		"StableAtNight": {
			reason: "a late crash loop is not excused by stable crashes hours earlier",
			canary: []func(*corev1.Pod){served, endedAfter(24*time.Hour, 10*time.Second, 5)},
			stable: []func(*corev1.Pod){readyIs(corev1.ConditionTrue, 20*time.Hour), ended(20*time.Hour, 1)},
			crash:  true, faltering: true, after: 24 * time.Hour,
		},
		"LeaksAlike": {
			reason:    "a leak in both versions kills the pods of both after hours",
			canary:    []func(*corev1.Pod){served, endedAfter(24*time.Hour, 6*time.Hour, 3)},
			stable:    []func(*corev1.Pod){readyIs(corev1.ConditionTrue, 20*time.Hour), endedAfter(20*time.Hour, 6*time.Hour, 3)},
			faltering: true, after: 24 * time.Hour,
		},
		"NodeLost": {
			reason: "a pod on a lost node has not crashed",
			canary: []func(*corev1.Pod){served, func(p *corev1.Pod) { p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", Ready: true}} }},
		},
		"Evicted": {
			reason: "an evicted pod has not crashed",
			canary: []func(*corev1.Pod){served, ended(time.Minute, 4), func(p *corev1.Pod) {
				p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue})
			}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			stable, canary := owned(stableHash, "v1", 4), canarySet(1)
			objs := append(podsOf(canary, 1, tc.canary...), podsOf(stable, 4, tc.stable...)...)
			c, _ := newTestClient(t, append(objs, rollout(), deployment(), stable, canary)...)
			c.now = func() time.Time { return epoch.Add(max(tc.after, 10*time.Minute)) }
			facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, true)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range facts.Sets {
				if s.Owner == decide.OwnerWeir && ((s.Crash != nil) != tc.crash || s.Faltering != tc.faltering) {
					t.Errorf("%s: got crash %+v, faltering %t", tc.reason, s.Crash, s.Faltering)
				}
			}
		})
	}
}

// TestRefusedForLackOfRoom checks that a pod that does not fit its node counts as a failure only if the
// template sets nodeName.
func TestRefusedForLackOfRoom(t *testing.T) {
	for node, want := range map[string]bool{"": false, "node-1": true} {
		stable, canary := owned(stableHash, "v1", 1), canarySet(1)
		canary.Spec.Template.Spec.NodeName = node
		refused := podsOf(canary, 1, func(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "OutOfcpu"} })
		c, _ := newTestClient(t, append(refused, rollout(), deployment(), stable, canary)...)
		facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, true)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(facts.Failures) == 1 && facts.Failures[0].Counts; got != want {
			t.Errorf("nodeName %q: got failures %+v, want one that counts: %t", node, facts.Failures, want)
		}
	}
}

func TestEvictionExplainsMost(t *testing.T) {
	canary := canarySet(1)
	pods := podsOf(canary, 2, func(p *corev1.Pod) {
		p.CreationTimestamp.Time, p.Status.Conditions = epoch, nil
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: "RunContainerError"},
		}}}
	})
	pods[1].(*corev1.Pod).Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "its volume exceeds the limit"}
	facts := observe(t, rollout(), append(pods, deployment(), service(), canary)...)
	if got := facts.Sets[0].Stuck; !strings.Contains(got, "exceeds the limit") {
		t.Errorf("the set is stuck because %q", got)
	}
}

// TestStalled checks that a stall begins with the longest wait, and restarts whenever a pod becomes ready.
func TestStalled(t *testing.T) {
	cases := map[string]struct {
		reason string
		size   int32
		pods   [][]func(*corev1.Pod)
		want   time.Duration
	}{
		"Waits":    {"the pod that has waited longest counts", 2, [][]func(*corev1.Pod){{readyIs(corev1.ConditionFalse, 0)}, {served}}, 0},
		"Progress": {"others that get ready are progress", 2, [][]func(*corev1.Pod){{readyIs(corev1.ConditionFalse, 0)}, {readyIs(corev1.ConditionTrue, 4*time.Minute)}}, 4 * time.Minute},
		"Taken":    {"a pod that is not there was taken just now", 2, [][]func(*corev1.Pod){{readyIs(corev1.ConditionTrue, time.Minute)}}, 10 * time.Minute},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			canary := canarySet(tc.size)
			objs := []client.Object{rollout(), deployment(), canary}
			for i, pod := range podsOf(canary, len(tc.pods)) {
				for _, edit := range tc.pods[i] {
					edit(pod.(*corev1.Pod))
				}
				objs = append(objs, pod)
			}
			c, _ := newTestClient(t, objs...)
			c.now = func() time.Time { return epoch.Add(10 * time.Minute) }
			facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, true)
			if err != nil {
				t.Fatal(err)
			}
			if got := facts.Sets[0].Stalled.Sub(epoch); got != tc.want {
				t.Errorf("%s: stalled since %s, want %s", tc.reason, got, tc.want)
			}
		})
	}
}

func TestStartDeadline(t *testing.T) {
	slow := func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].StartupProbe = &corev1.Probe{InitialDelaySeconds: 60, PeriodSeconds: 10, FailureThreshold: 180}
	}
	cases := map[string]struct {
		reason string
		edit   func(*appsv1.Deployment)
		want   time.Duration
	}{
		"Own":   {"the workload's own deadline counts", func(d *appsv1.Deployment) { d.Spec.ProgressDeadlineSeconds = ptr.To[int32](1800) }, 30 * time.Minute},
		"None":  {"one without a deadline has the default", func(d *appsv1.Deployment) { d.Spec.ProgressDeadlineSeconds = ptr.To[int32](noProgressDeadline) }, 10 * time.Minute},
		"Probe": {"a startup probe says how long a container may take", slow, 31 * time.Minute},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, startDeadline(deployment(tc.edit))); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}
