package statefulset

import (
	"context"
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestSchemaRefusals checks that the API server names each field that does not fit a StatefulSet.
func TestSchemaRefusals(t *testing.T) {
	t.Parallel()
	s := newSet(t, 1)
	for field, value := range map[string]string{
		"traffic": "{routeRefs: [{kind: HTTPRoute, name: shop}]}", "capacity": "{type: Surge}", "onScaledToZero": "Promote", "onNewVersion": "Queue",
	} {
		var spec v1alpha1.RolloutSpec
		s.Must(yaml.UnmarshalStrict([]byte(field+": "+value), &spec))
		expectText(t, fmt.Sprint(s.Admin.Create(t.Context(), s.NewRollout(spec))), "spec."+field, "remove "+field)
	}
}

// expectUnsupported creates the Rollout, and checks that it is refused with a message that has all the parts.
func expectUnsupported(t *testing.T, s *framework.StatefulSet, parts ...string) {
	t.Helper()
	s.Create(s.NewRollout(v1alpha1.RolloutSpec{}))
	message := framework.Message(s.Await("the refusal", framework.InState(v1alpha1.ReasonUnsupported)))
	t.Log(message)
	expectText(t, message, parts...)
}

// TestUnsupported checks that a refusal names the field and a remedy, and that the remedy works.
func TestUnsupported(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*appsv1.StatefulSetSpec)
		want   []string
	}{
		"OnDelete": {func(spec *appsv1.StatefulSetSpec) {
			spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
		}, []string{"updateStrategy", "OnDelete", "RollingUpdate"}},
		"NoHistory": {func(spec *appsv1.StatefulSetSpec) { spec.RevisionHistoryLimit = new(int32) }, []string{"revisionHistoryLimit"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSet(t, 1)
			right := s.Manifest.DeepCopy()
			tc.change(&s.Manifest.Spec)
			s.Apply()
			expectUnsupported(t, s, tc.want...)
			s.Manifest = right
			s.Apply()
			s.AtRest()
		})
	}
}

// TestSelectedByRing checks that a Rollout neither takes nor frees the StatefulSet of a CassandraRollout.
func TestSelectedByRing(t *testing.T) {
	t.Parallel()
	ring, _ := newRing(environment.NewFixture(t, "selected"))
	unchanged := watchHold(ring)
	expectUnsupported(t, ring, "CassandraRollout")
	r := ring.NewRollout(v1alpha1.RolloutSpec{})
	ring.Delete(r)
	ring.AwaitGone(r)
	framework.Consistently(t, 2*time.Second, "the ring keeps its StatefulSet", func(context.Context) error {
		var set appsv1.StatefulSet
		ring.Get("cassandra", &set)
		return framework.Expect(isLabeled(&set), "its labels are %v", set.Labels)
	})
	unchanged()
}

// TestDisabled checks that a controller without StatefulSets names the chart's value, and writes none.
func TestDisabled(t *testing.T) {
	const process = "weir-without-statefulsets"
	s := newSet(t, 1)
	s.Apply()
	s.AwaitPods("v1")
	s.Record()
	unchanged := watchHold(s)
	s.Suspend("stop", "start", framework.ControllerName)
	s.Must(s.StartController(t.Context(), process, "--statefulsets=false"))
	defer s.Control("stop", process)
	expectUnsupported(t, s, "statefulSets.enabled")
	unchanged()
}
