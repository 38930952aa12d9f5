package people

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// ringIn returns the CassandraRollout shop/pay, with release 7 running in a datacenter.
func ringIn(datacenter, state string, change func(*v1alpha1.CassandraRolloutStatus)) *v1alpha1.CassandraRollout {
	r := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "pay", UID: "ring"}}
	st := &r.Status
	st.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: state, Message: "Message."}}
	st.Datacenter, st.Updated, st.Release.Revision = datacenter, "1/3", "of-"+datacenter
	st.Release.Number, st.Release.Stage, st.Release.Change = 7, v1alpha1.StageProgressing, "cassandra 5.0.5 to 5.0.6"
	change(st)
	return r
}

// ringAtSafetyGate returns a CassandraRollout that waits at a safety gate.
func ringAtSafetyGate(gate string, at time.Time) *v1alpha1.CassandraRollout {
	return ringIn("us-1", v1alpha1.ReasonWaitingForApproval, func(st *v1alpha1.CassandraRolloutStatus) {
		st.Release.SafetyGates = []v1alpha1.GateStatus{{
			Type: v1alpha1.GateApproval, Name: gate, State: v1alpha1.GateWaiting, AskedAt: &metav1.Time{Time: at}, Message: "Repair db-2.",
		}}
	})
}

// TestRingIsReported checks that each repetition of a CassandraRollout's gate is reported once,
// independently of a Rollout with the same name.
func TestRingIsReported(t *testing.T) {
	namesake := rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads"))
	asks := func(st *v1alpha1.CassandraRolloutStatus) { st.Release.Gates = namesake.Status.Release.Gates }
	f := newSenderFixture(t, namesake, ringIn("eu-1", v1alpha1.ReasonWaitingForApproval, asks))
	const ring = "prod-eu: CassandraRollout shop/pay "
	expect(t, "Both ask.", []string{"prod-eu: shop/pay waits for approval leads", ring + "waits for approval leads in eu-1"}, f.run(time.Minute)[1:])
	for _, step := range []struct {
		ring *v1alpha1.CassandraRollout
		want string
	}{
		{ringIn("us-1", v1alpha1.ReasonWaitingForApproval, asks), "waits for approval leads in us-1"},
		{ringAtSafetyGate(v1alpha1.GateRepaired, noon), "waits for approval repaired in us-1"},
		{ringAtSafetyGate(v1alpha1.GateRepaired, noon.Add(time.Hour)), "waits for approval repaired in us-1"},
		{ringIn("us-1", v1alpha1.ReasonHeld, func(st *v1alpha1.CassandraRolloutStatus) { st.WaitingFor = "db-1 to be up" }), "is held in us-1"},
		{ringIn("us-1", v1alpha1.ReasonHeld, func(st *v1alpha1.CassandraRolloutStatus) {
			st.Release.Stage, st.Release.Cause = v1alpha1.StageAborted, v1alpha1.CauseFailed
		}), "has stopped release 7"},
		{ringIn("", v1alpha1.ReasonBlocked, func(st *v1alpha1.CassandraRolloutStatus) { st.Release.Stage = v1alpha1.StageIdle }), "cannot release: Blocked"},
	} {
		f.update(step.ring)
		expect(t, "Each is reported once.", []string{ring + step.want}, f.run(time.Hour))
	}
}

func TestPartialReleaseIsNotReportedAsPromoted(t *testing.T) {
	for _, result := range []v1alpha1.ReleaseResult{v1alpha1.ResultAborted, v1alpha1.ResultPromoted} { // Older controllers record the latter.
		f := newSenderFixture(t, ringIn("eu-1", v1alpha1.ReasonReleasing, func(*v1alpha1.CassandraRolloutStatus) {}))
		f.run(time.Minute)
		f.update(ringIn("eu-1", v1alpha1.ReasonHeld, func(st *v1alpha1.CassandraRolloutStatus) {
			st.Release.Stage, st.Release.Cause = v1alpha1.StageAborted, v1alpha1.CauseFailed
			st.History = []v1alpha1.HistoryEntry{{Number: 7, Result: result}}
		}))
		expect(t, "Some StatefulSets still have a failed template.", []string{"prod-eu: CassandraRollout shop/pay has stopped release 7"}, f.run(time.Hour))
	}
}

// TestFinishedDatacenterInChat checks that the message has the age of the update, and the card a time that stays true.
func TestFinishedDatacenterInChat(t *testing.T) {
	ring := ringIn("us-1", v1alpha1.ReasonWaitingForApproval, func(st *v1alpha1.CassandraRolloutStatus) {
		st.Release.StepIndex, st.Release.Gates = -1, []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "next", State: v1alpha1.GateWaiting}}
		st.Nodes = []v1alpha1.CassandraNodeStatus{{Name: "db-0", Datacenter: "eu-1", Updated: true}}
		st.Datacenters = []v1alpha1.CassandraDatacenterStatus{{
			Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "db", From: "db-a", Revision: "db-b"}},
			Update: v1alpha1.CassandraDatacenterUpdate{EndTime: &metav1.Time{Time: noon.Add(-time.Hour)}, Crashes: 2},
		}}
	})
	ring.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1"}, {Name: "us-1"}}
	r := explain.SubjectOf(ring)
	card := cardOf("prod-eu", "chat", r)
	for want, got := range map[string]string{
		"eu-1 finished 1h ago. Crashes: 2.":             message("prod-eu", r, notificationsOf(r)[0], noon),
		"eu-1 finished at Mar 4 11:00 UTC. Crashes: 2.": strings.Join(append(card.Lines, card.Commands...), "\n"),
	} {
		if !strings.Contains(got, want) || !strings.Contains(got, "kubectl weir abort wcr/pay -n shop --revert --release 7") {
			t.Errorf("want %q and the command that takes eu-1 back in\n%s", want, got)
		}
	}
}

func TestOwnGateIsExplained(t *testing.T) {
	r := explain.SubjectOf(ringAtSafetyGate(v1alpha1.GateRepaired, noon))
	expect(t, "The message says what to do first.", []string{"prod-eu: CassandraRollout shop/pay waits for approval repaired in us-1\n" +
		"Release 7: cassandra 5.0.5 to 5.0.6. Nodes updated in us-1: 1/3.\nRepair db-2.\n" +
		"To approve: `kubectl weir approve wcr/pay repaired -n shop --release 7 --revision of-us-1 --asked-at 1772625600 --uid ring`\nTo see more: `kubectl weir why wcr/pay -n shop`",
	}, []string{message("prod-eu", r, notificationsOf(r)[0], noon)})
}

// TestOwnGateIsAskedAgain checks that the same user can approve a repeated safety gate, but not with the
// old button.
func TestOwnGateIsAskedAgain(t *testing.T) {
	first, second := ringAtSafetyGate("sre", noon), ringAtSafetyGate("sre", noon.Add(time.Hour))
	c := newRBACClient(t)
	a := &Answerer{Cluster: "prod", Cached: c, Live: c, Writer: c, Count: func(string) {}}
	press := func(r *v1alpha1.CassandraRollout) string {
		_, recorded, err := a.Answer(t.Context(), cardOf("prod", "releases", explain.SubjectOf(r)).Buttons[0].Press, Member{"UALICE", "app"}, "")
		if err != nil {
			t.Fatal(err)
		}
		return recorded
	}
	if err := c.Create(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	before := press(first)
	second.ResourceVersion = first.ResourceVersion
	if err := c.Update(t.Context(), second); err != nil {
		t.Fatal(err)
	}
	if old, again := press(first), press(second); before == "" || old != "" || again == "" || again == before {
		t.Errorf("recorded %q at first, then %q for the old button and %q for the new one", before, old, again)
	}
}
