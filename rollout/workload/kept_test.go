package workload

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// The canary's Service can turn to the stable pods, and monitoring then does not find them twice.
func TestTwinOfStable(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = v2 })
	user := service(func(s *corev1.Service) {
		s.Labels, s.Annotations = map[string]string{"team": "shop"}, map[string]string{"prometheus.io/port": "9090"}
	})
	c, api := newTestClient(t, r, deployment(), owned(stableHash, "v1", 4), user)
	basis := Basis{Rollout: r, Services: []string{"web"}, Routes: routesAre(usersOwn)}
	for _, revision := range []string{v2, stableHash, v2} {
		if err := c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectEnsureBackend, Name: "web-canary", Revision: revision}); err != nil {
			t.Fatal(err)
		}
		twin := &corev1.Service{}
		if err := api.Get(t.Context(), key(r, "web-canary"), twin); err != nil {
			t.Fatal(err)
		}
		if twin.Spec.Selector[HashLabel] != revision || twin.Labels[v1alpha1.PinLabel] != revision || twin.Labels[v1alpha1.ManagedLabel] != r.Name {
			t.Errorf("for revision %s, the selector is %v and the labels are %v", revision, twin.Spec.Selector, twin.Labels)
		}
		if want := revision == v2; (twin.Labels["team"] != "") != want || (twin.Annotations["prometheus.io/port"] != "") != want {
			t.Errorf("for revision %s, the labels are %v and the annotations are %v", revision, twin.Labels, twin.Annotations)
		}
	}
}
