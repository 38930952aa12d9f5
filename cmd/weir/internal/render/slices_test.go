package render

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestWhyNamesSlices(t *testing.T) {
	r := fixture.Rollout(v1alpha1.ReasonReleasing, "", waitingForApproval)
	r.Status.Analysis = fixture.FailedSlice("/%s\x1b[2J\u202e\n'kubectl a'")
	var out strings.Builder
	if err := Why(&out, &inspect.Report{View: explain.SubjectOf(r).View(fixture.Noon)}, "", false, fixture.Noon); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{
		"errors of /%s[2J ’kubectl a'  100%    0.2%    Fail":                              1,
		"Latency of GET /search: 40% over 250ms on the canary, 5% on stable. Looks worse": 1,
		"/items": 0, "\x1b": 0,
	} {
		if strings.Count(out.String(), text) != want {
			t.Errorf("want %q %d times in:\n%s", text, want, &out)
		}
	}
}
