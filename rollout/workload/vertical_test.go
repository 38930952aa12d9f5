package workload

import (
	"context"
	"errors"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/rollout/decide"
)

const targetsWeb = "targetRef: {apiVersion: apps/v1, kind: Deployment, name: web}"

// verticalAutoscaler returns a VerticalPodAutoscaler with the fields of a spec.
func verticalAutoscaler(t *testing.T, spec string) client.Object {
	t.Helper()
	obj := &unstructured.Unstructured{}
	manifest := "{apiVersion: autoscaling.k8s.io/v1, kind: VerticalPodAutoscaler, metadata: {namespace: shop, name: web}, spec: {" + spec + "}}"
	if err := yaml.Unmarshal([]byte(manifest), obj); err != nil {
		t.Fatal(err)
	}
	return obj
}

func TestCanaryUnderVerticalAutoscaler(t *testing.T) {
	const off = targetsWeb + `, updatePolicy: {updateMode: "Off"}`
	for spec, linked := range map[string]bool{
		targetsWeb: true,
		targetsWeb + ", updatePolicy: {updateMode: Initial}": true,
		off: false,
		off + ", startupBoost: {cpu: {factor: 2}}":                                          true,
		off + ", resourcePolicy: {containerPolicies: [{startupBoost: {cpu: {factor: 2}}}]}": true,
		"targetRef: {kind: Deployment, name: cart}":                                         false,
		"targetRef: {kind: StatefulSet, name: web}":                                         false,
		"": false,
	} {
		canary := createdCanary(t, deployment(), verticalAutoscaler(t, spec))
		if got := metav1.IsControlledBy(canary, owned(stableHash, "v1", 4)); got != linked {
			t.Errorf("with %q the canary has the owners %v; want the stable ReplicaSet as its controller: %t", spec, canary.OwnerReferences, linked)
		}
		s := &snapshot{rollout: rollout(), target: deployment()}
		if owner, ok := s.ownerOf(canary); !ok || owner != decide.OwnerWeir {
			t.Errorf("with %q Weir does not recognize its canary", spec)
		}
	}
}

func TestRestartUnderVerticalAutoscaler(t *testing.T) {
	r, stable := rollout(), owned(stableHash, "v1", 4)
	c, api := newTestClient(t, r, deployment(), stable, verticalAutoscaler(t, targetsWeb))
	if err := c.Apply(t.Context(), Basis{Rollout: r}, decide.Effect{Kind: decide.EffectCreateSurge, Name: stable.Name}); err != nil {
		t.Fatal(err)
	}
	surge := &appsv1.ReplicaSet{}
	if err := api.Get(t.Context(), key(r, surgeName(r)), surge); err != nil {
		t.Fatal(err)
	}
	if !metav1.IsControlledBy(surge, stable) {
		t.Errorf("the additional pod's ReplicaSet has the owners %v", surge.OwnerReferences)
	}
	r.Status.Release.RestartAt = new(metav1.NewTime(epoch))
	facts, err := c.Observe(t.Context(), r, nil, true)
	if err != nil || facts.Restart.Surge != stableHash || len(facts.Sets) != 1 {
		t.Errorf("got the restart %+v and %d sets, %v; want the additional pod, and no canary", facts.Restart, len(facts.Sets), err)
	}
}

// TestVerticalAutoscalersForbidden checks that a release starts with a warning if Weir may not list the
// autoscalers.
func TestVerticalAutoscalersForbidden(t *testing.T) {
	c, api := newTestClient(t, deployment(), owned(stableHash, "v1", 4))
	c.live = interceptor.NewClient(api, interceptor.Funcs{List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		if list.GetObjectKind().GroupVersionKind() == verticalAutoscalerList {
			return apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))
		}
		return api.List(ctx, list, opts...)
	}})
	facts, err := c.Observe(t.Context(), rollout(), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.linkToStable(t.Context(), facts.snapshot, canarySet(1)); err != nil {
		t.Errorf("the canary is not made: %v", err)
	}
	got, err := c.Warnings(t.Context(), rollout(), facts)
	if err != nil || len(got) != 1 || !strings.Contains(got[0], "may not list VerticalPodAutoscalers") {
		t.Errorf("got the warnings %q, %v", got, err)
	}
}
