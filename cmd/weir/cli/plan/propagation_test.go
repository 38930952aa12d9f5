package plan

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestPropagation(t *testing.T) {
	routes := rollout(nil).Spec.Traffic
	for name, tc := range map[string]struct {
		traffic      *v1alpha1.Traffic
		delay        v1alpha1.Duration
		loadBalancer string
		want         time.Duration
	}{
		"Set":       {traffic: routes, delay: "20s", want: 85 * time.Second},
		"Default":   {traffic: routes, loadBalancer: "AWS ALB", want: 255 * time.Second},
		"Off":       {traffic: routes, loadBalancer: "AWS ALB", delay: "0s"},
		"Services":  {traffic: &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}, delay: "20s", want: 80 * time.Second},
		"NoTraffic": {delay: "20s", want: 40 * time.Second},
	} {
		r := rollout(func(s *v1alpha1.RolloutSpec) { s.Traffic = tc.traffic })
		before := planned(t, r, Service{Rate: 100})
		r.Spec.PropagationDelay, r.Status.Traffic.LoadBalancer = tc.delay, tc.loadBalancer
		after := planned(t, r, Service{Rate: 100})
		if got := after.Lasts.Duration - before.Lasts.Duration; got != tc.want || (len(after.Notes) > len(before.Notes)) != (tc.want > 0) {
			t.Errorf("%s: the delay adds %s, want %s; notes: %q", name, got, tc.want, after.Notes)
		}
	}
}
