package dashboard

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestRelease checks that the page shows the same explanation as the command line.
func TestRelease(t *testing.T) {
	r := waiting("pay")
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "25%", Configured: "25%"}
	r.Status.History = []v1alpha1.HistoryEntry{{Number: 6, Revision: "w6", Result: v1alpha1.ResultPromoted, Approvers: []string{"bob"}}}
	v := visit(t, r)
	text := v.reads(payPage)
	want := []string{"Release 7", "1.4.2", "1.5.0", "Needs approval", "pay is like this.", "Approve sre-leads", "Reject sre-leads...", "Abort...", "Weir rolls the release back."}
	want = append(want, `data-copy="kubectl weir approve pay sre-leads -n shop --release 7 --uid uid-pay"`)
	want = append(want, "Traffic", "not confirmed", `width="75%"`, `x="75%" width="25%"`, "accepted by the data plane: unknown", "nothing at this weight", "Approvals", "Waiting", "Other options", "To roll it back", "To skip the remaining steps")
	inOrder(t, text, append(want, "History", "Approved by", "Promoted", "bob")...)
	// The Content-Security-Policy forbids inline styles and scripts.
	if found := regexp.MustCompile(`<[^>]* (style|on[a-z]+)=|<script>|<style>`).FindString(text); found != "" {
		t.Errorf("the page contains %s", found)
	}
	for path, status := range map[string]int{"/rollouts/shop/none": http.StatusNotFound, "/pods/shop/pay": http.StatusNotFound} {
		if answer := v.do(v.request(http.MethodGet, path, nil)); answer.StatusCode != status {
			t.Errorf("%s: got %d, want %d", path, answer.StatusCode, status)
		}
	}
}

// TestRights checks that the page hides forbidden buttons and names the missing permission.
func TestRights(t *testing.T) {
	const missing = "it needs verb approve on rollouts/sre-leads in group weir.dev"
	v := visit(t, waiting("pay"))
	form := v.form(payPage, approve)
	carol := visit(t, waiting("pay"))
	carol.lacks = []string{"approve"}
	text := carol.reads(payPage)
	if strings.Contains(text, approve) || strings.Contains(text, reject) || !strings.Contains(text, missing) || !strings.Contains(text, "Abort...") {
		t.Errorf("a user who may not approve sees\n%s", text)
	}
	if text := carol.reads("/"); strings.Contains(text, "Approve sre-leads") {
		t.Errorf("a user who may not approve sees\n%s", text)
	}
	nobody := visit(t, waiting("pay"))
	nobody.lacks = []string{"create"}
	if text := nobody.reads(payPage); strings.Contains(text, "<form") || !strings.Contains(text, "it needs verb create on approvals") {
		t.Errorf("a user who may not create Approvals sees\n%s", text)
	}
	if form.Get("gate") != "sre-leads" {
		t.Errorf("the form for an authorized user is %v", form)
	}
}

// TestDecide checks that a button creates an Approval, and only for the displayed release.
func TestDecide(t *testing.T) {
	t.Run("Approve", func(t *testing.T) {
		v := visit(t, waiting("pay"))
		answer := v.do(v.request(http.MethodPost, "/decisions", v.form("/", approve)))
		if answer.StatusCode != http.StatusSeeOther {
			t.Fatalf("got %d:\n%s", answer.StatusCode, body(t, answer))
		}
		want := v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: "pay", UID: "uid-pay"}, Release: 7, Revision: "w7", Action: v1alpha1.ActionApprove, Gate: "sre-leads",
		}
		if all := v.recorded(); len(all) != 1 || all[0].Spec != want {
			t.Errorf("recorded %+v, want %+v", all, want)
		}
		inOrder(t, v.reads(answer.Header.Get("Location")), "Approve gate sre-leads of rollout pay, release 7", "The controller has not looked at it yet.")
	})
	cases := map[string]struct {
		reason string
		form   string
		change map[string]string
		status int
		want   string
	}{
		"OldPage":    {"a newer release is another one", approve, map[string]string{"release": "6", "revision": "w6"}, http.StatusConflict, "your page showed release 6 (revision w6), but the latest is release 7"},
		"NewRollout": {"so is one of a Rollout that was made anew", approve, map[string]string{"uid": "other"}, http.StatusConflict, "Review it and decide again"},
		"NoGate":     {"what would have no effect is not recorded", approve, map[string]string{"gate": "none"}, http.StatusConflict, "has no approval gate named"},
		"NoRollout":  {"what is gone is said", approve, map[string]string{"name": "none"}, http.StatusNotFound, "there is no such release"},
		"NoKind":     {"a kind that is none has no decisions", approve, map[string]string{"kind": "Pod"}, http.StatusBadRequest, "there is no kind"},
		"NoNumber":   {"a form that somebody has changed is refused", approve, map[string]string{"release": "x"}, http.StatusConflict, "is not the number of a release"},
		"TooLong":    {"so is one that is too long", reject, map[string]string{"reason": strings.Repeat("a", maxForm)}, http.StatusBadRequest, "the form cannot be read"},
	}
	v := visit(t, waiting("pay"))
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		tc := cases[name]
		t.Run(name, func(t *testing.T) {
			form := v.form(payPage, tc.form)
			for field, value := range tc.change {
				form.Set(field, value)
			}
			answer := v.do(v.request(http.MethodPost, "/decisions", form))
			if text := body(t, answer); answer.StatusCode != tc.status || !strings.Contains(text, "Nothing was recorded") || !strings.Contains(text, tc.want) {
				t.Errorf("%s: got %d, want %d and %q:\n%s", tc.reason, answer.StatusCode, tc.status, tc.want, text)
			}
		})
	}
	if all := v.recorded(); len(all) > 0 {
		t.Errorf("these were recorded: %+v", all)
	}
}
