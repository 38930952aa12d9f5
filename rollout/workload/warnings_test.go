package workload

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestWarnings(t *testing.T) {
	budget := func(app string, least intstr.IntOrString) client.Object {
		return &policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "budget"},
			Spec: policyv1.PodDisruptionBudgetSpec{
				MinAvailable: &least, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}},
			},
		}
	}
	atMost := func(most intstr.IntOrString) client.Object {
		b := budget("web", most).(*policyv1.PodDisruptionBudget)
		b.Spec.MinAvailable, b.Spec.MaxUnavailable = nil, &most
		return b
	}
	const counts = " and counts the canary's pods, so it allows more evictions of stable pods during the release: use maxUnavailable with a whole number, such as 1"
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
		"Integer": {
			reason: "A whole number counts the canary's pods too.",
			objs:   []client.Object{deployment(), budget("web", intstr.FromInt32(3))},
			want:   []string{`PodDisruptionBudget "budget" has spec.minAvailable 3` + counts},
		},
		"Percentage": {
			reason: "With twice the pods, a budget of 50% allows evicting all stable pods.",
			objs:   []client.Object{deployment(), budget("web", intstr.FromString("50%"))},
			want:   []string{`PodDisruptionBudget "budget" has spec.minAvailable 50%` + counts},
		},
		"PercentageUnavailable": {
			reason: "A percentage in maxUnavailable also grows with the pods.",
			objs:   []client.Object{deployment(), atMost(intstr.FromString("50%"))},
			want:   []string{`PodDisruptionBudget "budget" has spec.maxUnavailable 50%` + counts},
		},
		"IntegerUnavailable": {
			reason: "An integer maxUnavailable allows the same number of evictions at any size.",
			objs:   []client.Object{deployment(), atMost(intstr.FromInt32(1))},
		},
		"AllPods": {
			reason: "The budget allows no eviction at any size.",
			objs:   []client.Object{deployment(), budget("web", intstr.FromString("100%"))},
		},
		"OfOthers": {
			reason: "A budget for other pods is irrelevant.",
			objs:   []client.Object{deployment(), budget("cart", intstr.FromInt32(3))},
		},
		"NoWorkload": {
			reason: "Without a workload there is nothing to warn of.",
			objs:   []client.Object{budget("web", intstr.FromInt32(3))},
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
