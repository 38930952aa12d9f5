package explain

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestWaitForSource(t *testing.T) {
	for state, whoActs := range map[string]string{v1alpha1.ReasonWaitingForEvidence: "Weir acts next", v1alpha1.ReasonHeld: "a person must act"} {
		r := waitsIn(pay(nil), state, v1alpha1.StageIdle, v1alpha1.WaitMissingData)
		r.Status.Next = v1alpha1.NextStatus{Revision: "next", Reason: v1alpha1.ReasonWaitingForEvidence}

		v := SubjectOf(r).View(noon)
		if v.WhoActs() != whoActs {
			t.Errorf("%s: got %q, want %q", state, v.WhoActs(), whoActs)
		}
		advice := strings.Join(v.actionLines(), "\n")
		for _, action := range []v1alpha1.ApprovalAction{v1alpha1.ActionPromote, v1alpha1.ActionExpedite} {
			if err := v.Applicable(action, ""); err != nil {
				t.Errorf("%s: %v", state, err)
			}
			if release, revision := v.Target(action); release != 8 || revision != "next" {
				t.Errorf("%s: %s is for release %d of %s", state, action, release, revision)
			}
			if want := strings.ToLower(string(action)) + " pay -n shop --release 8 --revision next"; !strings.Contains(advice, want) {
				t.Errorf("%s: the advice lacks %q:\n%s", state, want, advice)
			}
		}

		r.Status.Next.Reason = v1alpha1.ReasonFrozen
		if Applicable(r, v1alpha1.ActionPromote, "") == nil {
			t.Errorf("%s: a frozen version can be promoted", state)
		}
	}
}
