package workload

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestWarnings(t *testing.T) {
	cases := map[string]struct {
		reason string
		objs   []client.Object
		others v1alpha1.OtherCallers
		want   []string
	}{
		"Shared": {
			reason: "With otherCallers Shared, the canary gets more traffic than its weight.",
			objs:   []client.Object{deployment()},
			others: v1alpha1.OtherCallersShared,
			want: []string{"spec.traffic.otherCallers is Shared, so the canary gets its share of the Service's pods on top of each step's weight, " +
				"also through the routes: give the workload a Service of its own and remove the setting"},
		},
		"NoWorkload": {
			reason: "Without a workload there is nothing to warn of.",
			others: v1alpha1.OtherCallersShared,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, _ := newTestClient(t, tc.objs...)
			facts, err := c.Observe(t.Context(), rollout(), nil, true)
			if err != nil {
				t.Fatal(err)
			}
			got, err := c.Warnings(t.Context(), rollout(func(r *v1alpha1.Rollout) { r.Spec.Traffic.OtherCallers = tc.others }), facts)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}
