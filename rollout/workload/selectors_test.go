package workload

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// createdCanary creates the canary of a Deployment among other objects, and returns its ReplicaSet.
func createdCanary(t *testing.T, d *appsv1.Deployment, others ...client.Object) *appsv1.ReplicaSet {
	t.Helper()
	revision := revisionOf(d.Spec.Template)
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = revision })
	c, api := newTestClient(t, append(others, r, d, owned(stableHash, "v1", 4), service(pinned(stableHash)), slice("web", stableHash))...)
	basis := Basis{Rollout: r, Services: []string{"web"}, Routes: routesAre(unsplit)}
	if err := c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectCreateCanary, Revision: revision, Size: 1}); err != nil {
		t.Fatal(err)
	}
	canary := &appsv1.ReplicaSet{}
	if err := api.Get(t.Context(), key(r, "web-"+revision), canary); err != nil {
		t.Fatal(err)
	}
	return canary
}

func TestCanaryHasUsersLabels(t *testing.T) {
	all := labels.Set{"app": "web", "release": "shop", "team": "a", "tier": "front"}
	cases := map[string]struct {
		selector string
		others   []string
		want     labels.Set
	}{
		"OneLabel":      {selector: "app=web", want: labels.Set{"release": "shop", "team": "a", "tier": "front"}},
		"NameIsKept":    {selector: "app=web,release=shop", want: labels.Set{"app": "web", "team": "a", "tier": "front"}},
		"Expression":    {selector: "app=web,tier in (front,back),!zone", want: labels.Set{"app": "web", "release": "shop", "team": "a"}},
		"Unrelated":     {selector: "app=web,release=shop", others: []string{"app=cart,team=a"}, want: labels.Set{"app": "web", "team": "a", "tier": "front"}},
		"Overlapping":   {selector: "app=web,release=shop", others: []string{"team=a"}, want: labels.Set{"app": "web", "tier": "front"}},
		"MatchesOnLoss": {selector: "app=web,release=shop", others: []string{"tier=front,!team", "team=a"}, want: labels.Set{"app": "web"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			selecting := func(name, selector string) *appsv1.Deployment {
				parsed, err := metav1.ParseToLabelSelector(selector)
				if err != nil {
					t.Fatal(err)
				}
				return deployment(func(d *appsv1.Deployment) { d.Name, d.Spec.Selector, d.Spec.Template.Labels = name, parsed, all })
			}
			var others []client.Object
			for i, selector := range tc.others {
				others = append(others, selecting(string(rune('a'+i)), selector))
			}
			d := selecting("web", tc.selector)
			want := labels.Merge(tc.want, canarySetLabels("web", revisionOf(d.Spec.Template)))
			if diff := cmp.Diff(want, labels.Set(createdCanary(t, d, others...).Labels)); diff != "" {
				t.Errorf("labels of the canary's ReplicaSet (-want +got):\n%s", diff)
			}
		})
	}
}
