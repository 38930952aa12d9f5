package decide_test

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// idle is like pair, without a new template.
func idle() decide.Input {
	in := pair()
	in.Rollout.Namespace, in.Sets[0].UpdateRevision = "data", "a"
	in.Rollout.Status.Datacenters[0].StatefulSets[0] = v1alpha1.StatefulSetStatus{Name: "cassandra", Revision: "a"}
	return in
}

// pollFirst polls a ring in which only the first nodes are up, and have the given gossip.
func pollFirst(in *decide.Input, up int, gossip ...ring.Gossip) {
	poll := ring.Poll{At: in.Now}
	for i := range in.Sets[0].Pods {
		p := &in.Sets[0].Pods[i]
		p.Ready = i < up
		n := ring.Node{Datacenter: "eu-1", Pod: p.Name, UID: p.UID, Ready: p.Ready, ChangedAt: now}
		if p.Ready {
			n.Answer, n.AnsweredAt = &ring.Answer{HostID: p.Name, Gossip: gossip}, in.Now
		}
		poll.Nodes = append(poll.Nodes, n)
	}
	in.Ring.Update(poll)
}

func TestHealth(t *testing.T) {
	for name, tc := range map[string]struct {
		// before and after count the nodes that are up. gossip is the status of the second node.
		before, after    int
		gossip           string
		age              time.Duration
		isDown, degraded bool
	}{
		"Eviction":       {2, 1, "shutdown", 4 * time.Minute, false, false},
		"NodeDown":       {2, 1, "shutdown", 5 * time.Minute, false, true},
		"AllDown":        {2, 0, "", time.Second, true, false},
		"FirstStart":     {0, 0, "", time.Hour, false, false},
		"Joining":        {1, 1, "BOOT", time.Hour, false, false},
		"DownBeforeWeir": {1, 1, "NORMAL", time.Hour, false, true},
	} {
		for _, revision := range []string{"a", "b"} { // The ring is idle, or has a paused release.
			in := idle()
			in.Sets[0].UpdateRevision, in.Rollout.Spec.Paused = revision, true
			pollFirst(&in, tc.before)
			record(&in)
			in.Now, in.Ring = now.Add(tc.age), ring.New(ring.Normal) // The controller has restarted.
			pollFirst(&in, tc.after, ring.Gossip{HostID: "cassandra-1", Status: tc.gossip})
			events, c := record(&in).Events, in.Rollout.Status.Conditions
			if (c[0].Reason == v1alpha1.ReasonServiceDown) != tc.isDown || meta.IsStatusConditionTrue(c, v1alpha1.ConditionDegraded) != tc.degraded {
				t.Errorf("%s with revision %s: got %+v", name, revision, c)
			}
			if warned := len(events) == 1 && strings.Contains(events[0].Message, "'kubectl describe pod cassandra-1 -n data'"); warned != (tc.isDown || tc.degraded) {
				t.Errorf("%s with revision %s: got the events %+v", name, revision, events)
			}
		}
	}
}

// TestControllerManagerDown checks that a wait that is too common to be written is reported if it lasts.
func TestControllerManagerDown(t *testing.T) {
	in := pair()
	record(&in)
	in.Sets[0].Observed = false
	d := record(&in)
	if d.Status != nil {
		t.Fatalf("a short wait is written: %+v", d.Status.Wait)
	}
	in.Now, in.LastWait = d.WakeAt, d.Wait
	record(&in)
	if st := &in.Rollout.Status; st.Conditions[0].Reason != v1alpha1.ReasonHeld || st.Wait.Reason != v1alpha1.WaitWorkload || !st.Wait.Since.Time.Equal(now) {
		t.Errorf("got %s with %+v", st.Conditions[0].Reason, st.Wait)
	}
}

// TestOutdatedCRD checks that a ring is held in time, and with no further writes, if status.wait is dropped.
func TestOutdatedCRD(t *testing.T) {
	in, writes := starting(), 0
	in.Problems = []decide.Problem{decide.Unreachable("us-1", "no answer.")}
	for range 30 {
		d := record(&in)
		if d.Status != nil {
			writes++
		}
		in.Now, in.LastWait, in.Rollout.Status.Wait = in.Now.Add(10*time.Second), d.Wait, v1alpha1.WaitStatus{}
	}
	if state := in.Rollout.Status.Conditions[0].Reason; state != v1alpha1.ReasonHeld || writes != 2 {
		t.Errorf("got %s after %d writes, want Held after 2", state, writes)
	}
}

// TestPushBeforeFirstNode checks that a release is named after the image that it brings.
func TestPushBeforeFirstNode(t *testing.T) {
	in := idle()
	for _, revision := range []string{"b", "c"} {
		images := v1alpha1.Images{Stable: "cassandra:a", Canary: "cassandra:" + revision}
		in.Sets[0].UpdateRevision, in.Sets[0].Change.Images = revision, images
		if r := record(&in).Status.Release; r.Number != 1 || r.Images != images {
			t.Errorf("release %d has %+v, want %+v", r.Number, r.Images, images)
		}
	}
}

// TestHoldAfterRelease checks that a StatefulSet is held again if the release ends before its currentRevision
// has caught up.
func TestHoldAfterRelease(t *testing.T) {
	in := pair()
	s, st := &in.Sets[0], &in.Rollout.Status
	s.Partition, s.Pods[0].Revision, s.Pods[1].Revision = 0, "b", "b"
	st.Datacenters[0].StatefulSets[0].Partition = new(int32(0))
	pollFirst(&in, 1)
	if d := record(&in); len(d.Effects) > 0 || d.Wait.Obstacle.Type != string(ring.NodeDown) {
		t.Errorf("want a wait for the down node, got %+v and %+v", d.Wait, d.Effects)
	}
	pollFirst(&in, 2)
	s.CurrentRevision = "b"
	if e := record(&in).Effects; len(e) != 1 || e[0].Kind != decide.EffectHold || e[0].Partition != decide.Held {
		t.Errorf("want a hold, got %+v", e)
	}
}

// TestNewNodeWithoutPod checks that a node that has never been up degrades the ring if it stays without a pod,
// unless it waits for its turn.
func TestNewNodeWithoutPod(t *testing.T) {
	for name, tc := range map[string]struct {
		// ready is whether the node before it is ready, and age is for how long.
		ready    bool
		age      time.Duration
		degraded bool
	}{
		"BehindJoiningNode": {false, time.Hour, false},
		"TurnHasJustCome":   {true, time.Second, false},
		"Refused":           {true, time.Hour, true},
	} {
		in, end := idle(), now.Add(time.Hour)
		in.Sets[0].Pods = in.Sets[0].Pods[:1]
		in.Sets[0].Pods[0].Ready = tc.ready
		for _, in.Now = range []time.Time{now, end} {
			in.Ring.Update(ring.Poll{At: in.Now, Nodes: []ring.Node{
				{Datacenter: "eu-1", Pod: "cassandra-0", UID: "0", Ready: tc.ready, ChangedAt: end.Add(-tc.age)},
				{Datacenter: "eu-1", Pod: "cassandra-1"},
			}})
			record(&in)
		}
		if c := in.Rollout.Status.Conditions; meta.IsStatusConditionTrue(c, v1alpha1.ConditionDegraded) != tc.degraded {
			t.Errorf("%s: got %+v", name, c)
		}
	}
}
