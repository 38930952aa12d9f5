package objects

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestChildren checks that callers can use the indexes, and can modify every child.
func TestChildren(t *testing.T) {
	rule := map[string]any{}
	route := map[string]any{"spec": map[string]any{"rules": []any{nil, "text", rule}, "host": "shop"}}
	for i, child := range Children(route, "spec", "rules") {
		child["index"] = i
	}
	if diff := cmp.Diff(map[string]any{"index": 2}, rule); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
	for _, path := range [][]string{{"status", "parents"}, {"spec", "host"}, {"spec", "host", "ports"}} {
		if got := Children(route, path...); len(got) > 0 {
			t.Errorf("%v: got %v, want no children", path, got)
		}
	}
}
