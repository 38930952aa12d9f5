package decide_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

var now = time.Unix(1_800_000_000, 0)

// pair returns a ring of two nodes with revision a, in a StatefulSet whose newest revision is b.
func pair() decide.Input {
	r := &v1alpha1.CassandraRollout{}
	r.Name, r.Finalizers = "shop", []string{v1alpha1.Finalizer}
	r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1"}}
	r.Status.Record.Seq = 7
	r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "cassandra", Revision: "b", From: "a"}}}}
	return decide.Input{Now: now, Fresh: true, Rollout: r, Ring: ring.New(ring.Normal), Sets: []decide.Set{{
		Datacenter: "eu-1", Name: "cassandra", Label: "shop", Partition: decide.Held, Observed: true, Replicas: 2, Stamp: 7, UpdateRevision: "b", CurrentRevision: "a",
		Pods: []decide.Pod{{Name: "cassandra-0", UID: "0", Ordinal: 0, Revision: "a", Ready: true}, {Name: "cassandra-1", UID: "1", Ordinal: 1, Revision: "a", Ready: true}},
	}}}
}

// TestServesThoughNotReady checks that an unready node that still answers is not restarted while another
// node is down.
func TestServesThoughNotReady(t *testing.T) {
	for answers, want := range map[bool]bool{true: false, false: true} {
		in := pair()
		in.Sets[0].Partition, in.Sets[0].Pods[1].Ready = 1, false
		st := &in.Rollout.Status
		st.Release.Stage, st.Datacenter = v1alpha1.StageProgressing, "eu-1"
		st.Datacenters[0].StatefulSets[0].Partition = new(int32(1))
		st.Restarting = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "1", Purpose: v1alpha1.RestartUpdate, Revision: "b"}
		poll := ring.Poll{At: now, Nodes: []ring.Node{
			{Datacenter: "eu-1", Pod: "cassandra-0", UID: "0", ChangedAt: now.Add(-time.Minute)},
			{Datacenter: "eu-1", Pod: "cassandra-1", UID: "1", ChangedAt: now.Add(-time.Minute)},
		}}
		if answers {
			poll.Nodes[1].Answer, poll.Nodes[1].AnsweredAt = &ring.Answer{HostID: "1"}, now
		}
		in.Ring.Update(poll)
		d := decide.Decide(in)
		if deleted := deletesPod(d); deleted != want {
			t.Errorf("a pod that is not ready and answers (%t) is deleted: %t, while another node is down. %+v", answers, deleted, d.Effects)
		}
	}
}

// TestRecoveryBeforeRollback checks that a waiting rollback is canceled if a newer template may fix a
// down node. Otherwise each would wait for the other.
func TestRecoveryBeforeRollback(t *testing.T) {
	for newest, want := range map[string]bool{"b": false, "c": true} {
		in := pair()
		in.Sets[0].UpdateRevision, in.Sets[0].Pods[0].Ready, in.Sets[0].Pods[1].Revision = newest, false, "b"
		st := &in.Rollout.Status
		st.Release.Stage, st.Release.Cause, st.Datacenter = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, "eu-1"
		st.Datacenters[0].StatefulSets[0].Revision, st.Datacenters[0].StatefulSets[0].FailedRevision = newest, "b"
		st.Restarting = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "1", Purpose: v1alpha1.RestartRollback, Revision: "a"}
		st.Ill = []v1alpha1.DownNode{{Datacenter: "eu-1", Pod: "cassandra-0"}}
		in.Ring.Update(ring.Poll{At: now, Nodes: []ring.Node{
			{Datacenter: "eu-1", Pod: "cassandra-0", UID: "0", ChangedAt: now.Add(-time.Hour)},
			{Datacenter: "eu-1", Pod: "cassandra-1", UID: "1", Ready: true, Answer: &ring.Answer{HostID: "1", Datacenter: "eu-1", Version: "5.0.6"}, AnsweredAt: now},
		}})
		d := decide.Decide(in)
		if got := d.Status != nil && d.Status.Restarting != nil && d.Status.Restarting.Cancelled; got != want {
			t.Errorf("with template %s the rollback is canceled: %t, want %t", newest, got, want)
		}
	}
}

// TestNodeIsLostWhileIdle checks that a restart that is stuck between releases can be resolved with the
// command that the status suggests.
func TestNodeIsLostWhileIdle(t *testing.T) {
	for ready, requested := range map[bool][]bool{true: {false, true}, false: {true}} {
		for _, asked := range requested {
			in := pair()
			in.Sets[0].UpdateRevision = "a"
			in.Sets[0].Pods[1].Ready, in.Sets[0].Pods[1].RestartRequested = ready, asked
			st := &in.Rollout.Status
			st.Datacenters[0].StatefulSets[0] = v1alpha1.StatefulSetStatus{Name: "cassandra", Revision: "a"}
			st.Restarting = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "before", HostID: "1", Purpose: v1alpha1.RestartRequest, Revision: "a"}
			lost := ring.Node{Datacenter: "eu-1", Pod: "cassandra-1", UID: "1", Ready: ready, ChangedAt: now.Add(-time.Minute)}
			if ready {
				lost.Answer, lost.AnsweredAt = &ring.Answer{HostID: "another", Datacenter: "eu-1", Version: "5.0.6"}, now
			}
			in.Ring.Update(ring.Poll{At: now, Nodes: []ring.Node{lost}})
			d := decide.Decide(in)
			accepted := d.Status != nil && d.Status.Restarting != nil && d.Status.Restarting.HostID == ""
			deleted := deletesPod(d)
			if accepted != asked || deleted == ready {
				t.Errorf("ready %t, asked %t: accepted %t, deleted %t", ready, asked, accepted, deleted)
			}
			if !asked && !strings.Contains(d.Waiting.Message, "kubectl weir restart wcr/shop --node cassandra-1") {
				t.Errorf("the status says: %s", d.Waiting.Message)
			}
		}
	}
}

// TestRenamedDatacenter checks that renaming a datacenter does not retry a failed template.
func TestRenamedDatacenter(t *testing.T) {
	in := pair()
	st := &in.Rollout.Status
	st.Release.Stage, st.Datacenter = v1alpha1.StageAborted, "eu-1"
	st.Datacenters[0].StatefulSets[0].FailedRevision = "b"
	in.Rollout.Spec.Datacenters[0].Name, in.Sets[0].Datacenter = "eu-west", "eu-west"
	d := decide.Decide(in)
	if d.Status == nil || d.Status.Release.Stage != v1alpha1.StageAborted || len(d.Status.Datacenters) != 1 ||
		d.Status.Datacenters[0].Name != "eu-west" || d.Status.Datacenters[0].StatefulSets[0].FailedRevision != "b" || d.Status.Datacenter != "eu-west" {
		t.Errorf("got %+v", d.Status)
	}
	if st.Datacenters[0].StatefulSets[0].Name != "cassandra" {
		t.Error("the input has changed")
	}
}

// TestRollbackIsBounded checks that a node that always returns with the new template is not restarted forever.
func TestRollbackIsBounded(t *testing.T) {
	in := pair()
	set, st := &in.Sets[0], &in.Rollout.Status
	set.Replicas, set.Pods, set.CurrentRevision = 1, set.Pods[:1], "b"
	set.Pods[0].Revision, st.Datacenters[0].StatefulSets[0].FailedRevision = "b", "b"
	st.Release.Stage, st.Release.Cause, st.Datacenter = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, "eu-1"
	restarts := 0
	for range 50 {
		in.Now = in.Now.Add(10 * time.Second)
		answer := &ring.Answer{HostID: "0", Datacenter: "eu-1", Version: "5.0.6"}
		in.Ring.Update(ring.Poll{At: in.Now, Nodes: []ring.Node{{Datacenter: "eu-1", Pod: "cassandra-0", Ready: true, Answer: answer, AnsweredAt: in.Now}}})
		d := decide.Decide(in)
		if d.Status != nil {
			*st, set.Stamp = *d.Status, d.Status.Record.Seq
		}
		if len(d.Effects) == 2 && d.Effects[0].Kind == decide.EffectDeletePod && d.Effects[1].Revision == "a" {
			restarts++
			set.Pods[0].UID += "+"
		}
	}
	if restarts != 4 || st.Release.Stage != v1alpha1.StageAborted {
		t.Errorf("%d restarts, then stage %s", restarts, st.Release.Stage)
	}
}

// pollBoth polls both nodes until they are connected. If silent is true, cassandra-0 misses the last
// poll although its pod is ready.
func pollBoth(in *decide.Input, silent bool) {
	gossip := []ring.Gossip{{Address: "0", HostID: "0", Status: "NORMAL"}, {Address: "1", HostID: "1", Status: "NORMAL"}}
	nodes := make([]ring.Node, 2)
	for poll := range 3 {
		in.Now = in.Now.Add(10 * time.Second)
		for i, pod := range in.Sets[0].Pods {
			if silent && poll == 2 && i == 0 {
				continue
			}
			nodes[i] = ring.Node{Datacenter: "eu-1", Pod: pod.Name, UID: pod.UID, Ready: true, AnsweredAt: in.Now, Answer: &ring.Answer{
				HostID: gossip[i].HostID, Datacenter: "eu-1", Version: "5.0.6", Gossip: gossip,
				Inbound: []ring.Inbound{{Address: gossip[1-i].Address, Received: int64(poll)}},
			}}
		}
		in.Ring.Update(ring.Poll{At: in.Now, Nodes: nodes})
	}
}

func deletesPod(d decide.Decision) bool {
	return slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectDeletePod })
}

// TestRollbackWaitsForSilentNode checks that a rollback waits while another node is ready but does not
// answer, as happens just after its machine dies.
func TestRollbackWaitsForSilentNode(t *testing.T) {
	for _, silent := range []bool{false, true} {
		in := pair()
		in.Sets[0].Pods[1].Revision = "b"
		st := &in.Rollout.Status
		st.Release.Stage, st.Release.Cause, st.Datacenter = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, "eu-1"
		st.Datacenters[0].StatefulSets[0].FailedRevision = "b"
		st.Restarting = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "1", Purpose: v1alpha1.RestartRollback, Revision: "a"}
		pollBoth(&in, silent)
		if d := decide.Decide(in); deletesPod(d) == silent {
			t.Errorf("the other node is silent: %t; got %+v, waiting for %q", silent, d.Effects, d.Waiting.Short)
		}
	}
}

// TestPauseDelaysRequest checks that a pause also delays a restart that was requested earlier.
func TestPauseDelaysRequest(t *testing.T) {
	for _, paused := range []bool{false, true} {
		in := pair()
		in.Rollout.Spec.Paused, in.Sets[0].UpdateRevision, in.Sets[0].Pods[1].RestartRequested = paused, "a", true
		in.Rollout.Status.Datacenters[0].StatefulSets[0] = v1alpha1.StatefulSetStatus{Name: "cassandra", Revision: "a"}
		pollBoth(&in, false)
		if d := decide.Decide(in); deletesPod(d) == paused || strings.Contains(d.Waiting.Message, "kubectl weir resume") != paused {
			t.Errorf("paused: %t; got %+v and %q", paused, d.Effects, d.Waiting.Message)
		}
	}
}

// TestStatusNamesRequest checks that the status explains why a requested restart waits in a paused or
// aborted release.
func TestStatusNamesRequest(t *testing.T) {
	for _, aborted := range []bool{false, true} {
		in := pair()
		in.Rollout.Spec.Paused = true
		if st := &in.Rollout.Status; aborted {
			st.Release.Stage, st.Datacenter, st.Datacenters[0].StatefulSets[0].FailedRevision = v1alpha1.StageAborted, "eu-1", "b"
		}
		pollBoth(&in, false)
		in.Rollout.Status = *decide.Decide(in).Status
		in.Sets[0].Pods[1].RestartRequested = true
		d := decide.Decide(in)
		if d.Status == nil || deletesPod(d) {
			t.Fatalf("aborted: %t; got the effects %+v and the status %+v, want only a new status", aborted, d.Effects, d.Status)
		}
		if ready := meta.FindStatusCondition(d.Status.Conditions, v1alpha1.ConditionReady); !strings.Contains(ready.Message, "restart of cassandra-1") {
			t.Errorf("aborted: %t; the status says %q", aborted, ready.Message)
		}
	}
}

// TestFirstSeenAfterRecreate checks that Weir finds the old template of a StatefulSet that was recreated
// over its pods. Gates and aborts depend on that.
func TestFirstSeenAfterRecreate(t *testing.T) {
	in := pair()
	in.Rollout.Status.Datacenters, in.Sets[0].CurrentRevision = nil, "b"
	if k := decide.Decide(in).Status.Datacenters[0].StatefulSets[0]; k.From != "a" || k.Revision != "b" {
		t.Errorf("got %+v, want a release from a to b", k)
	}
}

// TestNoNewPod checks that a pod that is stuck terminating, or is never recreated, is reported after the
// deadline.
func TestNoNewPod(t *testing.T) {
	for terminating, want := range map[bool]string{true: "has been terminating since", false: "see the events of StatefulSet cassandra"} {
		in := pair()
		st := &in.Rollout.Status
		st.Release.Stage, st.Datacenter = v1alpha1.StageProgressing, "eu-1"
		st.Restarting = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "1", Purpose: v1alpha1.RestartUpdate, Revision: "b"}
		node := ring.Node{Datacenter: "eu-1", Pod: "cassandra-1"}
		if terminating {
			in.Sets[0].Pods[1].Terminating, node.UID, node.Terminating = true, "1", true
		} else {
			in.Sets[0].Pods = in.Sets[0].Pods[:1]
		}
		for _, minutes := range []time.Duration{0, 29, 30} {
			in.Now = now.Add(minutes * time.Minute)
			in.Ring.Update(ring.Poll{At: in.Now, Nodes: []ring.Node{node}})
			d := decide.Decide(in)
			if held := d.Waiting.Reason == decide.WaitHeld && strings.Contains(d.Waiting.Message, want); held != (minutes == 30) || deletesPod(d) {
				t.Errorf("terminating: %t; after %d minutes got %+v and %+v", terminating, minutes, d.Waiting, d.Effects)
			}
		}
	}
}

// TestDownAgain checks that a node that goes down again before its repair needs a new approval for a
// recovery restart.
func TestDownAgain(t *testing.T) {
	in := pair()
	in.Rollout.Status = *decide.Decide(in).Status
	st, asked := &in.Rollout.Status, metav1.NewTime(now)
	st.Ill = []v1alpha1.DownNode{{Datacenter: "eu-1", Pod: "cassandra-1", Since: metav1.NewTime(now.Add(-5 * time.Hour)), MissedWrites: true}}
	st.Release.SafetyGates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: v1alpha1.GateUnhealthy, State: v1alpha1.GatePassed, AskedAt: &asked}}
	in.Now, in.Sets[0].Pods[1].Ready = now.Add(time.Hour), false
	in.Ring.Update(ring.Poll{At: in.Now, Nodes: []ring.Node{{Datacenter: "eu-1", Pod: "cassandra-1", UID: "1", ChangedAt: in.Now.Add(-6 * time.Minute)}}})
	if d := decide.Decide(in); d.Status.Restarting != nil || d.Waiting.Short != "approval unhealthy" {
		t.Errorf("restarts %+v, and waits for %q", d.Status.Restarting, d.Waiting.Short)
	}
}

// TestSetGoneForGood checks that a deleted StatefulSet blocks a release only while its nodes are still
// in the ring.
func TestSetGoneForGood(t *testing.T) {
	for _, decommissioned := range []bool{false, true} {
		in := pair()
		dc := &in.Rollout.Status.Datacenters[0]
		dc.StatefulSets = append(dc.StatefulSets, v1alpha1.StatefulSetStatus{Name: "rack", Revision: "b", From: "a"})
		pollBoth(&in, false)
		if !decommissioned {
			answer := in.Ring.Find("eu-1", "cassandra-0").Answer
			answer.Gossip = append(answer.Gossip, ring.Gossip{Address: "2", HostID: "2", Status: "NORMAL"})
		}
		d := decide.Decide(in)
		forgotten, named := len(d.Status.Datacenters[0].StatefulSets) == 1, strings.Contains(d.Waiting.Message, "StatefulSet rack (eu-1) is missing")
		if forgotten != decommissioned || named == decommissioned {
			t.Errorf("decommissioned: %t; got %+v and %q", decommissioned, d.Status.Datacenters, d.Waiting.Message)
		}
	}
}

// TestNoStaleRollbackTarget checks that a template that reached all nodes without a release becomes the
// rollback target.
func TestNoStaleRollbackTarget(t *testing.T) {
	in := pair()
	in.Sets[0].Pods[0].Revision, in.Sets[0].Pods[1].Revision = "b", "b"
	if k := decide.Decide(in).Status.Datacenters[0].StatefulSets[0]; k.From != "" {
		t.Errorf("an abort of the next release would go back to %q", k.From)
	}
}

// TestAbortWithoutSets checks that an abort ends a release even if a selector matches nothing. The
// selector cannot be fixed until then.
func TestAbortWithoutSets(t *testing.T) {
	in := pair()
	st := &in.Rollout.Status
	st.Release.Stage, st.Release.Cause, st.Datacenter = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, "eu-1"
	in.Sets, in.Problems = nil, []decide.Problem{{Reason: v1alpha1.ReasonWorkloadNotFound, Message: "No StatefulSet has the labels."}}
	if after := decide.Decide(in).Status; after.Release.Stage != v1alpha1.StageAborted || after.Datacenters[0].StatefulSets[0].From != "a" {
		t.Errorf("got %+v", after)
	}
}

// TestIdlePause checks that the status mentions spec.paused even between releases.
func TestIdlePause(t *testing.T) {
	in := pair()
	in.Rollout.Spec.Paused, in.Sets[0].UpdateRevision = true, "a"
	if d := decide.Decide(in); d.Waiting.Reason != decide.WaitNothing || !strings.Contains(d.Waiting.Message, "spec.paused") {
		t.Errorf("got %+v", d.Waiting)
	}
}
