package ingress

import (
	"maps"
	"testing"
)

// TestUpstreamAnnotations checks that the canary Ingress follows the user's load-balancing annotations.
func TestUpstreamAnnotations(t *testing.T) {
	p, target := setUp(t)
	want := map[string]string{
		nginx + "upstream-hash-by": "$request_uri", nginx + "upstream-hash-by-subset": "true", nginx + "upstream-hash-by-subset-size": "2",
		nginx + "load-balance": "ewma", nginx + "service-upstream": "true",
	}
	user := get(t, p, "front")
	maps.Copy(user.Annotations, want)
	must(t, p.Client.Update(t.Context(), user))
	must(t, p.Raise(t.Context(), target, 2500, 1, nil))
	for key, value := range want {
		if got := get(t, p, "weir-web-front").Annotations[key]; got != value {
			t.Errorf("%s is %q, want %q", key, got, value)
		}
	}

	delete(user.Annotations, nginx+"load-balance")
	must(t, p.Client.Update(t.Context(), user))
	before, err := p.Observe(t.Context(), target, true)
	must(t, err)
	must(t, p.Raise(t.Context(), target, 2500, 2, nil))
	after, err := p.Observe(t.Context(), target, true)
	must(t, err)
	if left := get(t, p, "weir-web-front").Annotations[nginx+"load-balance"]; !before.Loose || after.Loose || left != "" {
		t.Errorf("after a removal, a write is needed: %t, and then: %t; the annotation is %q", before.Loose, after.Loose, left)
	}
}
