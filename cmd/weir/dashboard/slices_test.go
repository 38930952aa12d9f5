package dashboard

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

func TestWorstSlices(t *testing.T) {
	r := waiting("pay")
	r.Status.Analysis = fixture.FailedSlice("/<u>a\u202e")
	text := visit(t, r).reads(payPage)
	inOrder(t, text, "errors of /<u>a", "100%", "Worst slices", "/<u>a", "Fail", "100%", "of 31", "0.2%", "GET /search", "Looks worse", "GET /items")
	if strings.Contains(text, "<u>") || strings.Contains(text, "\u202e") {
		t.Errorf("a label value is not shown as text:\n%s", text)
	}
}
