package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// TestOfferedCommandIsRefusedLater checks that a suggested command works only in the state that it was
// suggested for.
func TestOfferedCommandIsRefusedLater(t *testing.T) {
	ring := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "data", Name: "shop", UID: "u"}}
	ring.Status.Release.Number, ring.Status.Release.Revision = 1, "eu"
	ring.Status.Release.SafetyGates = []v1alpha1.GateStatus{{Name: v1alpha1.GateRepaired, AskedAt: &metav1.Time{Time: noon}}}
	offered := strings.Fields(explain.SubjectOf(ring).DecisionCommand("approve", v1alpha1.GateRepaired))
	for refusal, change := range map[string]func(*v1alpha1.CassandraRollout){
		"":            func(*v1alpha1.CassandraRollout) {},
		"--release 1": func(r *v1alpha1.CassandraRollout) { r.Status.Release.Number++ },
		"--uid u":     func(r *v1alpha1.CassandraRollout) { r.UID = "elsewhere" },
		"--revision":  func(r *v1alpha1.CassandraRollout) { r.Status.Release.Revision = "us" },
		"--asked-at":  func(r *v1alpha1.CassandraRollout) { r.Status.Release.SafetyGates[0].AskedAt.Time = noon.Add(time.Hour) },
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
