package render

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWrapKeepsCommandsWhole(t *testing.T) {
	want := []string{"Weir's job", "'a' hangs:", "'kubectl delete job/a -n shop'.", "An 'open", "quote ends", "nothing"}
	if diff := cmp.Diff(want, wrapLines(strings.Join(want, " "), 10)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
