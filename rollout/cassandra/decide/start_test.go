package decide_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// starting is like pair, but cassandra-1 is starting with the new template.
func starting() decide.Input {
	in := pair()
	in.Sets[0].Pods[1] = decide.Pod{Name: "cassandra-1", UID: "new", Ordinal: 1, Revision: "b", Running: true}
	st := &in.Rollout.Status
	st.Release.Stage, st.Release.Number, st.Release.Revision, st.Datacenter = v1alpha1.StageProgressing, 1, "r", "eu-1"
	st.Restarting = &v1alpha1.RestartingNode{
		Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "1", Purpose: v1alpha1.RestartUpdate, Revision: "b", Attempt: 1, DownSince: metav1.NewTime(now),
	}
	return in
}

// pollStarting polls both nodes the given number of minutes after cassandra-1 restarted.
func pollStarting(in *decide.Input, minutes time.Duration, answers bool) {
	in.Now = now.Add(minutes * time.Minute)
	node := ring.Node{Datacenter: "eu-1", Pod: "cassandra-1", UID: "new", ChangedAt: now}
	if answers {
		node.Answer, node.AnsweredAt = &ring.Answer{HostID: "1"}, in.Now
	}
	healthy := ring.Node{
		Datacenter: "eu-1", Pod: "cassandra-0", UID: "0", Ready: true, AnsweredAt: in.Now, Answer: &ring.Answer{HostID: "0", Datacenter: "eu-1", Version: "5.0.6"},
	}
	in.Ring.Update(ring.Poll{At: in.Now, Nodes: []ring.Node{healthy, node}})
}

// TestFailingSidecar checks that a failing sidecar is reported at once, but that the pod is replaced
// only after Cassandra has answered for sidecarWait.
func TestFailingSidecar(t *testing.T) {
	in := starting()
	in.Sets[0].Pods[1].CannotStart = "container exporter has ended 3 times"
	for _, poll := range []struct {
		minutes           time.Duration
		answers, replaced bool
	}{{1, false, false}, {60, false, false}, {61, true, false}, {66, true, false}, {67, true, true}} {
		pollStarting(&in, poll.minutes, poll.answers)
		d := decide.Decide(in)
		if replaced := d.Status != nil && d.Status.Restarting.Attempt > 1; replaced != poll.replaced || !strings.Contains(d.Waiting.Message, "exporter") {
			t.Errorf("after %d minutes, replaced: %t; the status says: %s", poll.minutes, replaced, d.Waiting.Message)
		}
	}
}

// TestThirdExit checks that an updated node keeps its pod, and so its logs, unless it has exited before it was ready.
func TestThirdExit(t *testing.T) {
	for started, isReplaced := range map[time.Duration]bool{-time.Minute: false, 20 * time.Second: true} {
		in := starting()
		in.Rollout.Status.Restarting = nil
		p := &in.Sets[0].Pods[1]
		p.Running, p.CannotStart = false, "container cassandra has ended 3 times"
		p.Exit = decide.Exit{Container: "cassandra", Started: now.Add(started), Ended: now.Add(max(0, 2*started)), WasReady: true}
		pollStarting(&in, 1, false)
		if d := decide.Decide(in); (d.Status.Restarting != nil) != isReplaced {
			t.Errorf("started %s after the pod turned unready: restarting %+v, and the status says: %s", started, d.Status.Restarting, d.Waiting.Message)
		}
	}
}

// TestRetryAfterRevert checks that a retry rolls back an unready node whose template has been reverted.
func TestRetryAfterRevert(t *testing.T) {
	in := starting()
	in.Sets[0].UpdateRevision = "a"
	pollStarting(&in, 40, true)
	retry := v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Name: "retry", UID: "retry", CreationTimestamp: metav1.NewTime(in.Now)}}
	retry.Spec = v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.TargetOf(v1alpha1.KindCassandraRollout, in.Rollout), Release: 1, Revision: "r",
		Action: v1alpha1.ActionRetry, Approver: &v1alpha1.Approver{Username: "alice"},
	}
	in.Approvals = []v1alpha1.Approval{retry}
	d := decide.Decide(in)
	if r := d.Status.Restarting; r == nil || r.Purpose != v1alpha1.RestartRollback || r.Revision != "a" || r.Cancelled {
		t.Errorf("got %+v, waiting for %q", r, d.Waiting.Message)
	}
}

// TestLostPods checks that failed starts and the deadline count across the pods that someone else deletes,
// even if the controller restarts.
func TestLostPods(t *testing.T) {
	for name, tc := range map[string]struct {
		// ready has the readiness of each pod. A pod lasts 20 minutes.
		ready []bool
		want  string
	}{
		"OneEviction":    {[]bool{true, false}, v1alpha1.ReasonReleasing},
		"Deadline":       {[]bool{false, false, false}, v1alpha1.ReasonHeld},
		"ThreeFailures":  {[]bool{false, false, false, false}, v1alpha1.ReasonRollingBack},
		"ThreeEvictions": {[]bool{true, true, true, false}, v1alpha1.ReasonHeld},
	} {
		in := starting()
		for i, ready := range tc.ready {
			in.Now = now.Add(time.Duration(i) * 20 * time.Minute)
			pod := &in.Sets[0].Pods[1]
			pod.UID, pod.Ready = types.UID(fmt.Sprint("new", i)), ready
			poll := ring.Poll{At: in.Now, Nodes: []ring.Node{{Datacenter: "eu-1", Pod: pod.Name, UID: pod.UID, Revision: "b", Ready: ready, ChangedAt: in.Now}}}
			in.Ring.Update(poll)
			record(&in)
			in.Ring = ring.New(ring.Normal)
			in.Ring.Update(poll)
		}
		if got := in.Rollout.Status.Conditions[0]; got.Reason != tc.want {
			t.Errorf("%s: got %s, want %s: %s", name, got.Reason, tc.want, got.Message)
		}
	}
}
