package workload

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// probed has a template's pods probed at a port, which they so are known to listen at.
func probed(t *corev1.PodTemplateSpec, port int32) {
	t.Spec.Containers[0].ReadinessProbe = &corev1.Probe{
		ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt32(port)}},
	}
}

// named gives a template's container a port with a name.
func named(t *corev1.PodTemplateSpec, name string, port int32) {
	t.Spec.Containers[0].Ports = []corev1.ContainerPort{{Name: name, ContainerPort: port}}
}

// leading is a Service at a port, with a selector.
func leading(port string, selector map[string]string) *corev1.Service {
	return service(func(s *corev1.Service) {
		s.Spec.Ports = []corev1.ServicePort{{Port: 80, TargetPort: intstr.Parse(port)}}
		if selector != nil {
			s.Spec.Selector = selector
		}
	})
}

// TestTurnWarning: without routes nobody meets the new version before the promotion, which is said.
func TestTurnWarning(t *testing.T) {
	r := rollout()
	facts := Facts{Backends: []decide.Backend{{Name: "web", Apart: true}, {Name: "admin"}}}
	r.Spec.Traffic = nil
	if len(turnWarnings(r, facts)) != 1 {
		t.Errorf("warnings %q", turnWarnings(r, facts))
	}
	r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
	if len(turnWarnings(r, facts)) != 0 {
		t.Errorf("with routes the canary has a Service of its own: %q", turnWarnings(r, facts))
	}
}

// TestFit: what a Service has for each version while a new template is held.
func TestFit(t *testing.T) {
	type template = *corev1.PodTemplateSpec
	labelled := func(value string) func(template) { return func(t template) { t.Labels["version"] = value } }
	probedAt := func(port int32) func(template) { return func(t template) { probed(t, port) } }
	version := func(value string) map[string]string { return map[string]string{"app": "web", "version": value} }
	cases := map[string]struct {
		reason         string
		stable, newest func(template)
		service        *corev1.Service
		remembered     string
		// What the Service has for the stable and for the new version.
		forStable, forNewest string
	}{
		"PortTurned": {
			reason: "The push turns the Service to the port of its version.",
			stable: probedAt(8080), newest: probedAt(9090), service: leading("9090", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web 9090",
		},
		"NameTurned": {
			reason: "A port that only the new version gives this name.",
			stable: func(t template) { named(t, "http", 8080) }, newest: func(t template) { named(t, "web", 8080) },
			service: leading("web", nil), remembered: "web:80/TCP=http",
			forStable: "app=web http", forNewest: "app=web web",
		},
		"NameIntroduced": {
			reason: "A name for a port that had none.",
			stable: probedAt(8080), newest: func(t template) { named(t, "http", 8080) }, service: leading("http", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web http",
		},
		"Named": {
			reason: "A name that both versions have leads each to its own port.",
			stable: func(t template) { named(t, "http", 8080) }, newest: func(t template) { named(t, "http", 9090) },
			service: leading("http", nil), remembered: "web:80/TCP=http",
			forStable: "app=web http", forNewest: "app=web http",
		},
		"CalledAnew": {
			reason: "Callers may know the port by another number, too.",
			stable: probedAt(8080), newest: probedAt(9090), service: leading("9090", nil), remembered: "web:8000/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web 9090",
		},
		"ProbeMoved": {
			reason: "The probe moves to the port that the Service has had all along.",
			stable: probedAt(8081), newest: probedAt(3000), service: leading("3000", nil), remembered: "web:80/TCP=3000",
			forStable: "app=web 3000", forNewest: "app=web 3000",
		},
		"Mended": {
			reason: "A typing error that was mended since does not come back.",
			stable: probedAt(8080), newest: probedAt(8080), service: leading("8080", nil), remembered: "web:80/TCP=80",
			forStable: "app=web 8080", forNewest: "app=web 8080",
		},
		"Unknown": {
			reason:  "Where no template names a port, the Service counts.",
			service: leading("9090", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 9090", forNewest: "app=web 9090",
		},
		"LabelTurned": {
			reason: "The push turns the Service to the label of its version.",
			stable: labelled("1"), newest: labelled("2"), service: leading("80", version("2")),
			forStable: "app=web,version=1 80", forNewest: "app=web,version=2 80",
		},
		"LabelAdded": {
			reason: "Stable has no such label.",
			newest: labelled("2"), service: leading("80", version("2")),
			forStable: "app=web 80", forNewest: "app=web,version=2 80",
		},
		"LabelToCome": {
			reason: "The Deployment was written a moment before the Service.",
			stable: labelled("1"), newest: labelled("2"), service: leading("80", version("1")),
			forStable: "app=web,version=1 80", forNewest: "app=web,version=2 80",
		},
		"AllRelabelled": {
			reason: "Stable has none of the labels. What is left without its hash still takes its pods alone.",
			newest: func(t template) { t.Labels["name"] = "web" }, service: leading("80", map[string]string{"name": "web"}),
			forStable: "app=web 80", forNewest: "name=web 80",
		},
		"Narrower": {
			reason:    "The label in common is one that other workloads have, too.",
			stable:    func(t template) { t.Labels["part-of"] = "shop" },
			newest:    func(t template) { t.Labels["part-of"], t.Labels["name"] = "shop", "web" },
			service:   leading("80", map[string]string{"part-of": "shop", "name": "web"}),
			forStable: "app=web,part-of=shop 80", forNewest: "name=web,part-of=shop 80",
		},
		"Elsewhere": {
			reason: "A Service that was given to another workload stays there.",
			stable: labelled("1"), newest: labelled("2"), service: leading("80", map[string]string{"app": "cart"}),
			forStable: "app=cart 80", forNewest: "app=cart 80",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d, stable := deployment(), owned(stableHash, "v1", 4)
			for change, template := range map[*func(template)]template{&tc.newest: &d.Spec.Template, &tc.stable: &stable.Spec.Template} {
				if *change != nil {
					(*change)(template)
				}
			}
			r := rollout(func(r *v1alpha1.Rollout) { r.Status.Traffic.Ports = []string{tc.remembered} })
			s := &snapshot{rollout: r, live: true, target: d, digest: "newest-template", sets: []set{{ReplicaSet: stable, owner: decide.OwnerTarget, digest: "stable-template"}}}
			text := func(f front) string {
				leads := f.ports["80/TCP"]
				return selectorText(f.selector) + " " + leads.String()
			}
			if diff := cmp.Diff([2]string{tc.forStable, tc.forNewest}, [2]string{text(s.fit(tc.service, stableHash)), text(s.fit(tc.service, ""))}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestHeldService follows a Service that a push has turned from the moment that it is narrowed
// to the end of the release, against a tool that writes it again and again.
func TestHeldService(t *testing.T) {
	canary := revisionOf(podTemplate("v2"))
	d, old := deployment(), owned(stableHash, "v1", 4)
	probed(&d.Spec.Template, 9090)
	d.Spec.Template.Labels["version"] = "2"
	probed(&old.Spec.Template, 8080)
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Traffic.Ports = []string{"web:80/TCP=8080"} })
	s := &snapshot{rollout: r, live: true, target: d, digest: "newest-template", sets: []set{{ReplicaSet: old, owner: decide.OwnerTarget, digest: "stable-template"}}}
	web := leading("9090", map[string]string{"app": "web", "version": "2"})
	narrowTo := func(revision string) {
		s.fit(web, revision).put(web, s.fit(web, ""))
		web.Spec.Selector[HashLabel] = revision
	}
	want := func(when, selector, port, held string) {
		t.Helper()
		got := selectorText(web.Spec.Selector) + " " + web.Spec.Ports[0].TargetPort.String() + " " + web.Annotations[v1alpha1.HeldAnnotation]
		if diff := cmp.Diff(strings.TrimSpace(selector+" "+port+" "+held), strings.TrimSpace(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}

	narrowTo(stableHash)
	held := "selector app=web,version=2 app=web;80/TCP 9090 8080"
	want("narrowed to stable", "app=web,pod-template-hash="+stableHash, "8080", held)
	if wrongIn(web) {
		t.Error("what Weir has written is wrong")
	}
	web.Spec.Ports[0].TargetPort = intstr.FromInt32(9090)
	if !wrongIn(web) {
		t.Error("it is not seen that a tool has written the port again")
	}
	narrowTo(stableHash)
	want("after a tool has written it again", "app=web,pod-template-hash="+stableHash, "8080", held)
	narrowTo(canary)
	want("turned to the canary", "app=web,pod-template-hash="+canary+",version=2", "9090", "")

	narrowTo(stableHash)
	d.Spec.Template, s.digest = old.Spec.Template, "stable-template" // The push was taken back, and the Service is as it was before.
	left := s.fit(web, "")
	left.put(web, left)
	unpin(web)
	want("after a revert", "app=web", "8080", "")
}

// TestOtherServices: Services beside the routes that select the workload's pods are narrowed,
// too, but for those by which pods find each other, and those that others need.
func TestOtherServices(t *testing.T) {
	called := func(name string, edit ...func(*corev1.Service)) *corev1.Service {
		s := service(edit...)
		s.Name, s.UID = name, ""
		return s
	}
	// It sleeps, and is to have its Service when it wakes up.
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
		called("everyone", func(s *corev1.Service) { s.Spec.Selector = map[string]string{"part-of": "shop"} }), worker)
	if diff := cmp.Diff([2][]string{{"web"}, {"internal"}}, [2][]string{facts.Services(), facts.Beside()}); diff != "" {
		t.Errorf("Services behind the routes, and beside them (-want +got):\n%s", diff)
	}
}

// TestServiceGone: a Service that was there when the release began is missed.
func TestServiceGone(t *testing.T) {
	facts := observe(t, rollout(), deployment(), owned(stableHash, "v1", 4), twin())
	if len(facts.Backends) != 2 || facts.Backends[0].Name != "web" || facts.Backends[0].Exists {
		t.Errorf("a Service that is gone is not missed: %+v", facts.Backends)
	}
}

// TestPrunedService: a Service beside the routes that is gone is looked for as long as a tool may
// need to make it anew, and its twin is known as one without a Service.
func TestPrunedService(t *testing.T) {
	internal := service(func(s *corev1.Service) { s.Name, s.UID = "internal", "" })
	left := twin()
	left.Name, left.UID = CanaryServiceName("internal"), "left"
	c, api := newTestClient(t, rollout(), deployment(), owned(stableHash, "v1", 4), service(), twin(), left)
	missed := func(after time.Duration) bool {
		t.Helper()
		c.now = func() time.Time { return epoch.Add(after) }
		facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, true)
		if err != nil {
			t.Fatal(err)
		}
		if len(facts.Beside()) > 0 && facts.Beside()[0] != internal.Name {
			t.Errorf("Services beside the routes are %q", facts.Beside())
		}
		orphan := slices.ContainsFunc(facts.Backends, func(b decide.Backend) bool { return b.Canary && b.Orphan })
		gone := slices.ContainsFunc(facts.Backends, func(b decide.Backend) bool { return !b.Canary && !b.Exists })
		if orphan == (len(facts.Beside()) > 0) {
			t.Errorf("after %s the twin is without a Service: %t", after, orphan)
		}
		return gone
	}
	if !missed(0) || !missed(returnTime/2) || missed(returnTime) {
		t.Errorf("a Service that is gone has to be looked for during %s", returnTime)
	}
	if err := api.Create(t.Context(), internal); err != nil {
		t.Fatal(err)
	}
	if missed(2 * returnTime) {
		t.Error("a Service that is there again is missed")
	}
	if err := api.Delete(t.Context(), internal); err != nil {
		t.Fatal(err)
	}
	if !missed(3 * returnTime) {
		t.Error("a Service that is gone for the second time is not looked for")
	}
}
