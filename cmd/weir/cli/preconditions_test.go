package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

// TestOfferedCommandIsRefusedLater checks that a suggested command works only in the state that it was
// suggested for.
func TestOfferedCommandIsRefusedLater(t *testing.T) {
	ring := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "data", Name: "shop", UID: "u"}}
	ring.Status.Release.Number, ring.Status.Release.Revision = 1, "eu"
	ring.Status.Release.SafetyGates = []v1alpha1.GateStatus{{Name: v1alpha1.GateRepaired, AskedAt: &metav1.Time{Time: fixture.Noon}}}
	offered := strings.Fields(explain.SubjectOf(ring).DecisionCommand("approve", v1alpha1.GateRepaired))
	for refusal, change := range map[string]func(*v1alpha1.CassandraRollout){
		"":            func(*v1alpha1.CassandraRollout) {},
		"--release 1": func(r *v1alpha1.CassandraRollout) { r.Status.Release.Number++ },
		"--uid u":     func(r *v1alpha1.CassandraRollout) { r.UID = "elsewhere" },
		"--revision":  func(r *v1alpha1.CassandraRollout) { r.Status.Release.Revision = "us" },
		"--asked-at": func(r *v1alpha1.CassandraRollout) {
			r.Status.Release.SafetyGates[0].AskedAt.Time = fixture.Noon.Add(time.Hour)
		},
	} {
		now := ring.DeepCopy()
		change(now)
		c, d := &cobra.Command{}, &decision{action: v1alpha1.ActionApprove, gate: v1alpha1.GateRepaired}
		d.bind(c, "")
		c.Flags().StringP("namespace", "n", "", "")
		if err := d.check(explain.SubjectOf(now)); err != nil {
			t.Errorf("a command without flags is refused: %v", err)
		}
		if err := c.ParseFlags(offered); err != nil {
			t.Fatal(err)
		}
		if err := d.check(explain.SubjectOf(now)); (err == nil) != (refusal == "") || err != nil && !strings.HasPrefix(err.Error(), refusal) {
			t.Errorf("%v: got error %v, want %q", offered, err, refusal)
		}
	}
}

// TestRevertBeforeFirstRelease checks that the suggested command withdraws the version that waits, and no other.
func TestRevertBeforeFirstRelease(t *testing.T) {
	for waiting, flags := range map[string]string{"new": "--release 1 --revision new", "": "--release 1"} {
		r := &v1alpha1.Rollout{}
		r.Namespace, r.Name, r.Status.Next.Revision = "shop", "web", waiting
		if hint := explain.RevertHint(r); !strings.Contains(hint, "--revert "+flags+"'") {
			t.Errorf("got %q, want the flags %s", hint, flags)
		}
		d := &decision{action: v1alpha1.ActionAbort}
		d.bind(&cobra.Command{}, "")
		if err := d.flags.Parse(strings.Fields(flags)); err != nil {
			t.Fatal(err)
		}
		if err := d.check(explain.SubjectOf(r)); err != nil {
			t.Errorf("%s is refused: %v", flags, err)
		}
		if r.Status.Next.Revision = "newer"; waiting != "" && d.check(explain.SubjectOf(r)) == nil {
			t.Errorf("%s applies to a newer version", flags)
		}
		if r.Status.Release.Number = 2; d.check(explain.SubjectOf(r)) == nil {
			t.Errorf("%s applies to release 2", flags)
		}
	}
}

func TestShortUID(t *testing.T) {
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{UID: "3f9c01b2-77aa-4c1e-9d0e-5b1a2c3d4e5f"}}
	for uid, matches := range map[string]bool{string(r.UID): true, "3f9c01b2": true, "3f9c01b3": false, "3f9c": false, "": false} {
		d := &decision{action: v1alpha1.ActionPromote}
		d.bind(&cobra.Command{}, "")
		if err := d.flags.Set("uid", uid); err != nil {
			t.Fatal(err)
		}
		if err := d.check(explain.SubjectOf(r)); (err == nil) != matches {
			t.Errorf("--uid %q: got %v", uid, err)
		}
	}
}

func TestOmittedGate(t *testing.T) {
	open := func(name string) v1alpha1.GateStatus {
		return v1alpha1.GateStatus{Type: v1alpha1.GateApproval, Name: name, State: v1alpha1.GateWaiting, AskedAt: &metav1.Time{Time: fixture.Noon}}
	}
	for name, tc := range map[string]struct {
		args, flags []string
		gates, risk []v1alpha1.GateStatus
		want        string
	}{
		"OnlyGate":      {args: []string{"shop"}, gates: []v1alpha1.GateStatus{open("dba")}, want: "dba"},
		"UnsetVariable": {args: []string{"shop", ""}, gates: []v1alpha1.GateStatus{open("dba")}},
		"EmptyFlag":     {args: []string{"shop"}, flags: []string{"--gate="}, gates: []v1alpha1.GateStatus{open("dba")}},
		"OtherSystem":   {args: []string{"shop"}, gates: []v1alpha1.GateStatus{open("board")}},
		"TwoGates":      {args: []string{"shop"}, gates: []v1alpha1.GateStatus{open("dba"), open("sre")}},
		"Risk":          {args: []string{"shop"}, risk: []v1alpha1.GateStatus{open(v1alpha1.GateRepaired)}},
	} {
		ring, d := fixture.Ring(), &decision{action: v1alpha1.ActionApprove}
		ring.Status.Release.Gates, ring.Status.Release.SafetyGates = tc.gates, tc.risk
		ring.Spec.Between.Approvals = []v1alpha1.ApprovalGate{{Name: "board", ChannelRef: &v1alpha1.ChannelReference{Name: "changes"}}}
		d.bind(&cobra.Command{}, "")
		d.flags.StringVar(&d.gate, "gate", "", "")
		if err := d.flags.Parse(tc.flags); err != nil {
			t.Fatal(err)
		}
		d.takeGate(tc.args)
		if err := d.resolveGate(explain.SubjectOf(ring)); d.gate != tc.want {
			t.Errorf("%s: got the gate %q and %v, want %q", name, d.gate, err, tc.want)
		}
	}
}
