package chart

import (
	"fmt"
	"strings"
	"testing"
)

// TestReadyWhen checks that readyWhen reaches the controller, and that older values without it still render.
func TestReadyWhen(t *testing.T) {
	for value, want := range map[any]bool{"Promoted": true, "Started": false, nil: false} {
		found := false
		for _, o := range mustRender(t, map[string]any{"readyWhen": value}, modern) {
			found = found || o.GetKind() == "Deployment" && strings.Contains(fmt.Sprint(o.Object), "--ready-when=Promoted")
		}
		if found != want {
			t.Errorf("with readyWhen %v, the controller has the flag: %t", value, found)
		}
	}
}
