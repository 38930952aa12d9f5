package workload

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// canaryService returns the canary Service for Service web.
func canaryService(edit ...func(*corev1.Service)) *corev1.Service {
	s := described().NewCanary(service(), "web-canary", revisionOf(podTemplate("v2")))
	s.Annotations[v1alpha1.SeqAnnotation] = "6"
	for _, e := range edit {
		e(s)
	}
	return s
}

func TestBackends(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	stable, canary := owned(stableHash, "v1", 4), canarySet(2)
	stablePods, canaryPods := podsOf(stable, 4), podsOf(canary, 2)
	sets := append(append([]client.Object{deployment(), stable, canary}, stablePods...), canaryPods...)
	absent := decide.Backend{Name: "web-canary", Canary: true}
	foreign := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: "batch-0", UID: "batch-0", Labels: map[string]string{"app": "batch"},
	}}
	cases := map[string]struct {
		reason   string
		rollout  *v1alpha1.Rollout
		objs     []client.Object
		want     []decide.Backend
		problems []string
	}{
		"Unpinned": {
			reason:  "An unpinned Service has endpoints of both versions.",
			rollout: rollout(),
			objs:    []client.Object{service(), slice("web", "", append(stablePods, canaryPods...)...)},
			want:    []decide.Backend{{Name: "web", Exists: true, ReadyCanary: 2}, absent},
		},
		"PinNotSeen": {
			reason:  "A pin is not acted on before the slices show it.",
			rollout: rollout(),
			objs:    []client.Object{service(pinned(stableHash)), slice("web", "", stablePods...)},
			want:    []decide.Backend{{Name: "web", Exists: true, Revision: stableHash}, absent},
		},
		"Split": {
			reason:  "A pinned Service and the canary Service.",
			rollout: rollout(),
			objs: []client.Object{
				service(pinned(stableHash)), slice("web", stableHash, stablePods...), canaryService(), slice("web-canary", v2, canaryPods...),
			},
			want: []decide.Backend{
				{Name: "web", Exists: true, Revision: stableHash, Seen: stableHash},
				{Name: "web-canary", Canary: true, Exists: true, Revision: v2, Seen: v2, ReadyCanary: 2, Stamp: 6},
			},
		},
		"Off": {
			reason:  "A Service that a user has unpinned counts as unpinned despite its label.",
			rollout: rollout(),
			objs: []client.Object{
				service(func(s *corev1.Service) { s.Labels = map[string]string{v1alpha1.PinLabel: v1alpha1.PinOff} }),
				slice("web", v1alpha1.PinOff, stablePods...),
			},
			want: []decide.Backend{{Name: "web", Exists: true}, absent},
		},
		"LostPin": {
			reason:  "A tool has reset the selector from Git, so the leftover label must be removed.",
			rollout: rollout(),
			objs: []client.Object{
				service(func(s *corev1.Service) { s.Labels = map[string]string{v1alpha1.PinLabel: stableHash} }),
				slice("web", stableHash, stablePods...),
			},
			want: []decide.Backend{{Name: "web", Exists: true, Outdated: true}, absent},
		},
		"NotOurs": {
			reason:  "A Service behind the routes that selects other pods is not split.",
			rollout: rollout(),
			objs: []client.Object{
				service(func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": "cart"} }),
			},
			problems: []string{"spec.traffic.routeRefs"},
		},
		"NoSelector": {
			reason:   "A Service without a selector selects nothing.",
			rollout:  rollout(),
			objs:     []client.Object{service(func(s *corev1.Service) { s.Spec.Selector = nil })},
			problems: []string{"spec.traffic.routeRefs"},
		},
		"LeftPinned": {
			reason: "A Service that a release has pinned must be unpinned, whatever it selects now.",
			rollout: rollout(func(r *v1alpha1.Rollout) {
				r.Spec.Traffic.ServiceRefs = []v1alpha1.ServiceReference{{Name: "web"}}
			}),
			objs: []client.Object{
				service(pinned(stableHash), func(s *corev1.Service) { s.Spec.Selector["app"] = "cart" }), slice("web", stableHash),
			},
			want: []decide.Backend{{Name: "web", Exists: true, Revision: stableHash, Seen: stableHash}, absent},
		},
		"WrongServiceRef": {
			reason: "A name in serviceRefs that is not a backend is reported with its field.",
			rollout: rollout(func(r *v1alpha1.Rollout) {
				r.Spec.Traffic.ServiceRefs = []v1alpha1.ServiceReference{{Name: "wbe"}}
			}),
			objs:     []client.Object{service()},
			want:     []decide.Backend{{Name: "web", Exists: true, Beside: true, Ports: []string{"80/TCP=80"}}, {Name: "web-canary", Canary: true, Beside: true}},
			problems: []string{"spec.traffic.serviceRefs"},
		},
		"Taken": {
			reason:   "A Service of the user's that has the canary Service's name is not taken over.",
			rollout:  rollout(),
			objs:     []client.Object{service(), service(func(s *corev1.Service) { s.Name = "web-canary" })},
			want:     []decide.Backend{{Name: "web", Exists: true}, absent},
			problems: []string{"spec.traffic.routeRefs"},
		},
		"ForeignPods": {
			reason:   "Pinning a Service that also selects other workloads' pods would drop those pods.",
			rollout:  rollout(),
			objs:     []client.Object{foreign, service(), slice("web", "", append(stablePods, foreign)...)},
			want:     []decide.Backend{{Name: "web", Exists: true, Mixed: true}, absent},
			problems: []string{"spec.traffic.otherCallers"},
		},
		"ForeignPodsInHandover": {
			reason:   "Only the promoted pods are recognized by their names.",
			rollout:  rollout(func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageAdopting }),
			objs:     []client.Object{foreign, service(), slice("web", "", append(canaryPods, foreign)...)},
			want:     []decide.Backend{{Name: "web", Exists: true, Mixed: true, ReadyCanary: 2}, absent},
			problems: []string{"spec.traffic.otherCallers"},
		},
		"ForeignPodsGone": {
			reason:  "An endpoint of a deleted pod does not count as foreign.",
			rollout: rollout(),
			objs:    []client.Object{service(), slice("web", "", append(stablePods, foreign)...)},
			want:    []decide.Backend{{Name: "web", Exists: true}, absent},
		},
		"ForeignPodsShared": {
			reason:  "An unpinned Service loses no endpoints.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Spec.Traffic.OtherCallers = v1alpha1.OtherCallersShared }),
			objs:    []client.Object{foreign, service(), slice("web", "", append(stablePods, foreign)...)},
			want:    []decide.Backend{{Name: "web", Exists: true, ReadyOthers: 5}, absent},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			facts := observe(t, tc.rollout, append(tc.objs, sets...)...)
			if diff := cmp.Diff(tc.want, facts.Backends, cmpopts.IgnoreFields(decide.Backend{}, "Ports")); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
			var fields []string
			for _, p := range facts.Problems {
				fields = append(fields, p.Field)
			}
			if diff := cmp.Diff(tc.problems, fields); diff != "" {
				t.Errorf("%s\nfields of the problems (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestTargetGone checks that the Services of a deleted Deployment are still found, so that they can be unpinned.
func TestTargetGone(t *testing.T) {
	facts := observe(t, rollout(), service(pinned(stableHash)), canaryService())
	want := []decide.Backend{
		{Name: "web", Exists: true, Revision: stableHash},
		{Name: "web-canary", Canary: true, Exists: true, Revision: revisionOf(podTemplate("v2")), Stamp: 6},
	}
	if diff := cmp.Diff(want, facts.Backends, cmpopts.IgnoreFields(decide.Backend{}, "Ports")); diff != "" {
		t.Errorf("leftovers of a release must be found (-want +got):\n%s", diff)
	}
}

func TestProblems(t *testing.T) {
	native := rollout(func(r *v1alpha1.Rollout) { r.Spec.Traffic = nil; r.Status.Traffic = v1alpha1.TrafficStatus{} })
	claimed := func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"},
		}}}
	}
	claim := func(modes ...corev1.PersistentVolumeAccessMode) client.Object {
		return &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "data"},
			Spec:       corev1.PersistentVolumeClaimSpec{AccessModes: modes},
		}
	}
	cases := map[string]struct {
		reason string
		objs   []client.Object
		want   []decide.Problem
	}{
		"None": {
			reason: "A plain Deployment has no problem.",
			objs:   []client.Object{deployment()},
		},
		"Missing": {
			reason: "A workload that does not exist is named.",
			want: []decide.Problem{{
				Reason: v1alpha1.ReasonWorkloadNotFound, Field: "spec.workloadRef.name",
				Message: `Deployment "web" does not exist in this namespace: create it, or delete this Rollout`,
			}},
		},
		"Recreate": {
			reason: "The Recreate strategy does not allow two versions at a time.",
			objs:   []client.Object{deployment(func(d *appsv1.Deployment) { d.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType })},
			want: []decide.Problem{{
				Reason: v1alpha1.ReasonUnsupported, Field: "spec.workloadRef",
				Message: `Deployment "web" has spec.strategy.type Recreate, which cannot run two versions at once: set it to RollingUpdate`,
			}},
		},
		"NoHistory": {
			reason: "Without history, stable is lost when it is scaled to zero.",
			objs:   []client.Object{deployment(func(d *appsv1.Deployment) { d.Spec.RevisionHistoryLimit = new(int32) })},
			want: []decide.Problem{{
				Reason: v1alpha1.ReasonUnsupported, Field: "spec.workloadRef",
				Message: `Deployment "web" has spec.revisionHistoryLimit 0, so scaling to zero during a release would delete the stable version: set it to 1 or more`,
			}},
		},
		"OneNodeVolume": {
			reason: "A volume for one node keeps the canary waiting for stable.",
			objs:   []client.Object{deployment(claimed), claim(corev1.ReadWriteOnce)},
			want: []decide.Problem{{
				Reason: v1alpha1.ReasonUnsupported, Field: "spec.workloadRef",
				Message: `Deployment "web" mounts PersistentVolumeClaim "data", whose access mode [ReadWriteOnce] allows only one node: a canary needs ReadWriteMany or ReadOnlyMany`,
			}},
		},
		"SharedVolume": {
			reason: "A volume for many nodes is no problem.",
			objs:   []client.Object{deployment(claimed), claim(corev1.ReadWriteMany)},
		},
		"MissingVolume": {
			reason: "The pods report a missing claim.",
			objs:   []client.Object{deployment(claimed)},
		},
		"Adopter": {
			reason: "Any Deployment whose selector only excludes labels would adopt the canary ReplicaSet.",
			objs: []client.Object{deployment(), deployment(func(d *appsv1.Deployment) {
				d.Name, d.UID = "odd", "odd"
				d.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
					{Key: "app", Operator: metav1.LabelSelectorOpNotIn, Values: []string{"db"}},
				}}
			})},
			want: []decide.Problem{{
				Reason: v1alpha1.ReasonUnsupported, Field: "spec.workloadRef",
				Message: `the selector of Deployment "odd" requires no label and would match the canary's ReplicaSet: add a required label to it`,
			}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, observe(t, native, tc.objs...).Problems); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestIncompatibleWarning checks that an incompatible Service causes a warning only without routes.
func TestIncompatibleWarning(t *testing.T) {
	r := rollout()
	facts := Facts{Backends: []decide.Backend{{Name: "web", Apart: true}, {Name: "admin"}}}
	r.Spec.Traffic = nil
	if len(incompatibleWarnings(r, facts)) != 1 {
		t.Errorf("warnings %q", incompatibleWarnings(r, facts))
	}
	r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
	if len(incompatibleWarnings(r, facts)) != 0 {
		t.Errorf("with routes the canary has a Service of its own: %q", incompatibleWarnings(r, facts))
	}
}

// TestUnroutedServices checks that unrouted Services are pinned too, unless they serve peer discovery or
// other workloads.
func TestUnroutedServices(t *testing.T) {
	called := func(name string, edit ...func(*corev1.Service)) *corev1.Service {
		s := service(edit...)
		s.Name, s.UID = name, ""
		return s
	}
	// The worker is scaled to zero, but needs its Service when it scales up.
	worker := deployment(func(d *appsv1.Deployment) {
		d.Name, d.UID, d.Spec.Replicas = "worker", "worker", new(int32)
		d.Spec.Selector.MatchLabels = map[string]string{"app": "worker"}
		d.Spec.Template.Labels = map[string]string{"app": "worker", "part-of": "shop"}
	})
	web := deployment(func(d *appsv1.Deployment) { d.Spec.Template.Labels["part-of"] = "shop" })
	facts := observe(t, rollout(), web, owned(stableHash, "v1", 4), service(), called("internal"),
		called("peers", func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = true }),
		called("cart", func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": "cart"} }),
		called("theirs", func(s *corev1.Service) { s.Labels = map[string]string{v1alpha1.ManagedLabel: "other"} }),
		called("released", func(s *corev1.Service) { s.Labels = map[string]string{v1alpha1.RolloutLabel: "other"} }),
		called("ring", func(s *corev1.Service) {
			s.Labels, s.Spec.Selector = map[string]string{v1alpha1.RolloutLabel: "web"}, map[string]string{"app": "cassandra"}
		}),
		called("everyone", func(s *corev1.Service) { s.Spec.Selector = map[string]string{"part-of": "shop"} }), worker)
	if diff := cmp.Diff([2][]string{{"web"}, {"internal"}}, [2][]string{facts.Services(), facts.Unrouted()}); diff != "" {
		t.Errorf("routed and unrouted Services (-want +got):\n%s", diff)
	}
}

// TestServiceGone checks that a Service deleted during a release is reported as missing.
func TestServiceGone(t *testing.T) {
	facts := observe(t, rollout(), deployment(), owned(stableHash, "v1", 4), canaryService())
	if len(facts.Backends) != 2 || facts.Backends[0].Name != "web" || facts.Backends[0].Exists {
		t.Errorf("a deleted Service is not reported as missing: %+v", facts.Backends)
	}
}

// TestPrunedService checks that a deleted unrouted Service is reported as missing for a limited time,
// and its canary Service as orphaned.
func TestPrunedService(t *testing.T) {
	const recreateTimeout = 30 * time.Second
	internal := service(func(s *corev1.Service) { s.Name, s.UID = "internal", "" })
	left := canaryService()
	left.Name, left.UID = CanaryServiceName("internal"), "left"
	c, api := newTestClient(t, rollout(), deployment(), owned(stableHash, "v1", 4), service(), canaryService(), left)
	missed := func(after time.Duration) bool {
		t.Helper()
		c.now = func() time.Time { return epoch.Add(after) }
		facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, true)
		if err != nil {
			t.Fatal(err)
		}
		if len(facts.Unrouted()) > 0 && facts.Unrouted()[0] != internal.Name {
			t.Errorf("unrouted Services are %q", facts.Unrouted())
		}
		orphan := slices.ContainsFunc(facts.Backends, func(b decide.Backend) bool { return b.Canary && b.Orphan })
		gone := slices.ContainsFunc(facts.Backends, func(b decide.Backend) bool { return !b.Canary && !b.Exists })
		if orphan == (len(facts.Unrouted()) > 0) {
			t.Errorf("after %s the canary Service is without a Service: %t", after, orphan)
		}
		return gone
	}
	if !missed(0) || !missed(recreateTimeout/2) || missed(recreateTimeout) {
		t.Errorf("a deleted Service must be reported as missing for %s", recreateTimeout)
	}
	if err := api.Create(t.Context(), internal); err != nil {
		t.Fatal(err)
	}
	if missed(2 * recreateTimeout) {
		t.Error("a recreated Service is still reported as missing")
	}
	if err := api.Delete(t.Context(), internal); err != nil {
		t.Fatal(err)
	}
	if !missed(3 * recreateTimeout) {
		t.Error("a Service that was deleted again is not reported as missing")
	}
}
