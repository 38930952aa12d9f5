package istio

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/providers/internal/routetest"
	"github.com/weir-dev/weir/providers/split"
)

// TestStatus checks how the status of a VirtualService at generation 3 is interpreted.
func TestStatus(t *testing.T) {
	reconciled := func(status string, generation any) map[string]any {
		return map[string]any{"conditions": []any{map[string]any{
			"type": "Reconciled", "status": status, "message": "1/2 proxies up to date", "observedGeneration": generation,
			"lastProbeTime": "2026-01-01T00:00:00Z", "lastTransitionTime": "2026-01-01T00:00:00Z",
		}}}
	}
	found := func(level string, generation any) map[string]any {
		return map[string]any{"observedGeneration": generation, "validationMessages": []any{map[string]any{
			"type": map[string]any{"name": "ReferencedResourceNotFound", "code": "IST0101"}, "level": level,
			"documentationUrl": "https://istio.io/latest/docs/reference/config/analysis/ist0101/",
		}}}
	}
	accepted := split.Status{Accepted: true, Processed: true}
	cases := map[string]struct {
		reason string
		status any
		want   split.Status
	}{
		"Silent":     {reason: "by default Istio writes no status", want: accepted},
		"Empty":      {reason: "an empty status gives no information", status: map[string]any{}, want: accepted},
		"Reconciled": {reason: "all proxies have the configuration", status: reconciled("True", int64(3)), want: accepted},
		"AsText":     {reason: "generations are written as text", status: reconciled("True", "3"), want: accepted},
		"NoGeneration": {
			reason: "a status without a generation is taken at face value",
			status: reconciled("True", nil), want: accepted,
		},
		"Older": {
			reason: "the proxies have an older generation",
			status: reconciled("True", "2"),
			want:   split.Status{Message: "VirtualService/shop: proxies have not got generation 3 yet"},
		},
		"OlderObject": {
			reason: "the whole status is for an older generation",
			status: func() any { s := reconciled("True", nil); s["observedGeneration"] = "2"; return s }(),
			want:   split.Status{Message: "VirtualService/shop: proxies have not got generation 3 yet"},
		},
		"SomeProxies": {
			reason: "some proxies do not have the configuration yet",
			status: reconciled("False", "3"),
			want:   split.Status{Message: "VirtualService/shop: not all proxies have it: 1/2 proxies up to date"},
		},
		"Error": {
			reason: "an error that was found is reported, and proxies have the object nevertheless",
			status: found("ERROR", "3"),
			want:   split.Status{Processed: true, Rejected: true, Message: "VirtualService/shop: Istio found ReferencedResourceNotFound (IST0101): see istioctl analyze"},
		},
		"OldError":   {reason: "an error in an older generation may have been fixed", status: found("ERROR", "2"), want: accepted},
		"Warning":    {reason: "a warning does not block the route", status: found("WARNING", "3"), want: accepted},
		"OtherKinds": {reason: "other conditions say nothing of proxies", status: map[string]any{"conditions": []any{map[string]any{"type": "Ready", "status": "False"}}}, want: accepted},
		"Unreadable": {
			reason: "an unreadable status does not count as accepted",
			status: map[string]any{"conditions": "none"},
			want:   split.Status{Message: "VirtualService/shop: its status cannot be read: cannot restore slice from string"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			u := routetest.Object(t, "shop")
			if tc.status != nil {
				u.Object["status"] = tc.status
			}
			if diff := cmp.Diff(tc.want, dialect{}.Status(t.Context(), u, true)); diff != "" {
				t.Errorf("\n%s\n-want +got:\n%s", tc.reason, diff)
			}
		})
	}
}
