package workload

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestMissesCanary: a Service misses the canary if it was written for a port or label that only a
// newer template has.
func TestMissesCanary(t *testing.T) {
	d, canary := deployment(), owned("wc", "v2", 1)
	probed(&d.Spec.Template, 9090)
	probed(&canary.Spec.Template, 8080)
	d.Spec.Template.Labels["version"] = "3"
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = "wc" })
	s := &snapshot{rollout: r, live: true, target: d, digest: "newest-template", sets: []set{{ReplicaSet: canary, digest: "canary-template"}}}
	for name, tc := range map[string]struct {
		port     string
		selector map[string]string
		want     bool
	}{
		"Unchanged":   {"8080", nil, false},
		"UnknownPort": {"7070", nil, false},
		"NewPort":     {"9090", nil, true},
		"NewLabel":    {"8080", map[string]string{"app": "web", "version": "3"}, true},
	} {
		if got := s.userFact(leading(tc.port, tc.selector), nil).MissesCanary; got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
