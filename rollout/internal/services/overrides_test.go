package services

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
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
			newest, stable := podTemplate("v2"), podTemplate("v1")
			for change, template := range map[*func(template)]template{&tc.newest: &newest, &tc.stable: &stable} {
				if *change != nil {
					(*change)(template)
				}
			}
			r := rollout(func(r *v1alpha1.Rollout) { r.Status.Traffic.Ports = []string{tc.remembered} })
			s := withTemplates(r, &newest, stableHash, &stable)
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
	canary := canaryHash
	newest, old := podTemplate("v2"), podTemplate("v1")
	probed(&newest, 9090)
	newest.Labels["version"] = "2"
	probed(&old, 8080)
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Traffic.Ports = []string{"web:80/TCP=8080"} })
	s := withTemplates(r, &newest, stableHash, &old)
	web := leading("9090", map[string]string{"app": "web", "version": "2"})
	narrowTo := func(revision string) {
		testWorkload.put(web, s.fit(web, revision), s.fit(web, ""))
		web.Spec.Selector[revisionLabel] = revision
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
	want("narrowed to stable", "app=web,revision="+stableHash, "8080", held)
	if testWorkload.wrongIn(web) {
		t.Error("what Weir has written is wrong")
	}
	web.Spec.Ports[0].TargetPort = intstr.FromInt32(9090)
	if !testWorkload.wrongIn(web) {
		t.Error("it is not seen that a tool has written the port again")
	}
	narrowTo(stableHash)
	want("after a tool has written it again", "app=web,revision="+stableHash, "8080", held)
	narrowTo(canary)
	want("turned to the canary", "app=web,revision="+canary+",version=2", "9090", "")

	narrowTo(stableHash)
	newest, s.Templates[stableHash] = old, &newest // The push was taken back, and the Service is as it was before.
	left := s.fit(web, "")
	testWorkload.put(web, left, left)
	testWorkload.ClearPin(web)
	want("after a revert", "app=web", "8080", "")
}

// TestMissesCanary: a Service misses the canary if it was written for a port or label that only a
// newer template has.
func TestMissesCanary(t *testing.T) {
	newest, canary := podTemplate("v2"), podTemplate("v1")
	probed(&newest, 9090)
	probed(&canary, 8080)
	newest.Labels["version"] = "3"
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = "wc" })
	s := withTemplates(r, &newest, "wc", &canary)
	for name, tc := range map[string]struct {
		port     string
		selector map[string]string
		want     bool
	}{
		"Unchanged":   {"8080", nil, false},
		"UnknownPort": {"7070", nil, false},
		"NewPort":     {"9090", nil, true},
		"NewLabel":    {"8080", map[string]string{"app": "web", "version": "3"}, true},
	} {
		if got := s.userFact(leading(tc.port, tc.selector), nil).MissesCanary; got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
