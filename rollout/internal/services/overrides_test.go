package services

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// probed declares a port in a template by adding a readiness probe.
func probed(t *corev1.PodTemplateSpec, port int32) {
	t.Spec.Containers[0].ReadinessProbe = &corev1.Probe{
		ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt32(port)}},
	}
}

// named gives a template's container a named port.
func named(t *corev1.PodTemplateSpec, name string, port int32) {
	t.Spec.Containers[0].Ports = []corev1.ContainerPort{{Name: name, ContainerPort: port}}
}

// serviceTo returns a Service with the given target port and, if not nil, selector.
func serviceTo(port string, selector map[string]string) *corev1.Service {
	return service(func(s *corev1.Service) {
		s.Spec.Ports = []corev1.ServicePort{{Port: 80, TargetPort: intstr.Parse(port)}}
		if selector != nil {
			s.Spec.Selector = selector
		}
	})
}

// TestFit checks the selector and target port that a Service gets for each revision.
func TestFit(t *testing.T) {
	type template = *corev1.PodTemplateSpec
	labeled := func(value string) func(template) { return func(t template) { t.Labels["version"] = value } }
	probedAt := func(port int32) func(template) { return func(t template) { probed(t, port) } }
	version := func(value string) map[string]string { return map[string]string{"app": "web", "version": value} }
	cases := map[string]struct {
		reason         string
		stable, newest func(template)
		service        *corev1.Service
		remembered     string
		// These are the expected selector and target port for each revision.
		forStable, forNewest string
	}{
		"PortChanged": {
			reason: "The push points the Service at the new version's port.",
			stable: probedAt(8080), newest: probedAt(9090), service: serviceTo("9090", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web 9090",
		},
		"NameChanged": {
			reason: "Only the new version uses this port name.",
			stable: func(t template) { named(t, "http", 8080) }, newest: func(t template) { named(t, "web", 8080) },
			service: serviceTo("web", nil), remembered: "web:80/TCP=http",
			forStable: "app=web http", forNewest: "app=web web",
		},
		"NameIntroduced": {
			reason: "The new version names a previously unnamed port.",
			stable: probedAt(8080), newest: func(t template) { named(t, "http", 8080) }, service: serviceTo("http", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web http",
		},
		"Named": {
			reason: "A port name that both versions have resolves to each version's own port.",
			stable: func(t template) { named(t, "http", 8080) }, newest: func(t template) { named(t, "http", 9090) },
			service: serviceTo("http", nil), remembered: "web:80/TCP=http",
			forStable: "app=web http", forNewest: "app=web http",
		},
		"Renumbered": {
			reason: "Callers may know the port by another number, too.",
			stable: probedAt(8080), newest: probedAt(9090), service: serviceTo("9090", nil), remembered: "web:8000/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web 9090",
		},
		"ProbeMoved": {
			reason: "The probe moves to the port that the Service has had all along.",
			stable: probedAt(8081), newest: probedAt(3000), service: serviceTo("3000", nil), remembered: "web:80/TCP=3000",
			forStable: "app=web 3000", forNewest: "app=web 3000",
		},
		"NotRecorded": {
			reason: "After a restore, only the template says where stable listens.",
			stable: func(t template) { named(t, "", 8080) }, newest: func(t template) { named(t, "", 9090) },
			service:   serviceTo("9090", nil),
			forStable: "app=web 8080", forNewest: "app=web 9090",
		},
		"NotRecordedAmongOthers": {
			reason: "A port of another name has another purpose.",
			stable: func(t template) { named(t, "metrics", 9102) },
			newest: func(t template) {
				t.Spec.Containers[0].Ports = []corev1.ContainerPort{{Name: "metrics", ContainerPort: 9102}, {Name: "http", ContainerPort: 8080}}
			},
			service:   serviceTo("8080", nil),
			forStable: "app=web 8080", forNewest: "app=web 8080",
		},
		"NotRecordedOrDeclared": {
			reason: "Stable may serve at the Service's port without declaring it.",
			stable: func(t template) { named(t, "metrics", 9102) }, newest: func(t template) { named(t, "http", 8080) },
			service:   serviceTo("8080", nil),
			forStable: "app=web 8080", forNewest: "app=web 8080",
		},
		"DeclarationCorrected": {
			reason: "Stable has served at the Service's port, whatever it declares.",
			stable: func(t template) { named(t, "", 80) }, newest: func(t template) { named(t, "", 8080) },
			service: serviceTo("8080", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 8080", forNewest: "app=web 8080",
		},
		"TypoFixed": {
			reason: "A corrected typo does not come back.",
			stable: probedAt(8080), newest: probedAt(8080), service: serviceTo("8080", nil), remembered: "web:80/TCP=80",
			forStable: "app=web 8080", forNewest: "app=web 8080",
		},
		"Unknown": {
			reason:  "If no template names a port, the Service's port is used.",
			service: serviceTo("9090", nil), remembered: "web:80/TCP=8080",
			forStable: "app=web 9090", forNewest: "app=web 9090",
		},
		"LabelChanged": {
			reason: "The push points the Service at the new version's label.",
			stable: labeled("1"), newest: labeled("2"), service: serviceTo("80", version("2")),
			forStable: "app=web,version=1 80", forNewest: "app=web,version=2 80",
		},
		"LabelAdded": {
			reason: "Stable has no such label.",
			newest: labeled("2"), service: serviceTo("80", version("2")),
			forStable: "app=web 80", forNewest: "app=web,version=2 80",
		},
		"LabelToCome": {
			reason: "The Deployment was written a moment before the Service.",
			stable: labeled("1"), newest: labeled("2"), service: serviceTo("80", version("1")),
			forStable: "app=web,version=1 80", forNewest: "app=web,version=2 80",
		},
		"AllRelabeled": {
			reason: "Stable has none of the selected labels. Its own labels select only its pods, even without the hash.",
			newest: func(t template) { t.Labels["name"] = "web" }, service: serviceTo("80", map[string]string{"name": "web"}),
			forStable: "app=web 80", forNewest: "name=web 80",
		},
		"SharedLabel": {
			reason:    "The label in common is one that other workloads have, too.",
			stable:    func(t template) { t.Labels["part-of"] = "shop" },
			newest:    func(t template) { t.Labels["part-of"], t.Labels["name"] = "shop", "web" },
			service:   serviceTo("80", map[string]string{"part-of": "shop", "name": "web"}),
			forStable: "app=web,part-of=shop 80", forNewest: "name=web,part-of=shop 80",
		},
		"Elsewhere": {
			reason: "A Service that was given to another workload stays there.",
			stable: labeled("1"), newest: labeled("2"), service: serviceTo("80", map[string]string{"app": "cart"}),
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
			r := rollout(func(r *v1alpha1.Rollout) { r.Status.Traffic.Ports = strings.Fields(tc.remembered) })
			s := withTemplates(r, &newest, stableHash, &stable)
			text := func(f targeting) string {
				target := f.ports["80/TCP"]
				return selectorText(f.selector) + " " + target.String()
			}
			if diff := cmp.Diff([2]string{tc.forStable, tc.forNewest}, [2]string{text(s.fit(tc.service, stableHash)), text(s.fit(tc.service, ""))}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestOverrides checks a Service's overrides from pin to unpin, while a tool reapplies the user's values.
func TestOverrides(t *testing.T) {
	canary := canaryHash
	newest, old := podTemplate("v2"), podTemplate("v1")
	probed(&newest, 9090)
	newest.Labels["version"] = "2"
	probed(&old, 8080)
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Traffic.Ports = []string{"web:80/TCP=8080"} })
	s := withTemplates(r, &newest, stableHash, &old)
	web := serviceTo("9090", map[string]string{"app": "web", "version": "2"})
	pinTo := func(revision string) {
		testWorkload.setTargeting(web, s.fit(web, revision), s.fit(web, ""))
		web.Spec.Selector[revisionLabel] = revision
	}
	want := func(when, selector, port, override string) {
		t.Helper()
		got := selectorText(web.Spec.Selector) + " " + web.Spec.Ports[0].TargetPort.String() + " " + web.Annotations[v1alpha1.HeldAnnotation]
		if diff := cmp.Diff(strings.TrimSpace(selector+" "+port+" "+override), strings.TrimSpace(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}

	pinTo(stableHash)
	override := "selector app=web,version=2 app=web;80/TCP 9090 8080"
	want("pinned to stable", "app=web,revision="+stableHash, "8080", override)
	if testWorkload.hasLostOverride(web) {
		t.Error("what Weir has written is wrong")
	}
	web.Spec.Ports[0].TargetPort = intstr.FromInt32(9090)
	if !testWorkload.hasLostOverride(web) {
		t.Error("a port that a tool has rewritten is not detected")
	}
	pinTo(stableHash)
	want("after a tool has written it again", "app=web,revision="+stableHash, "8080", override)
	pinTo(canary)
	want("turned to the canary", "app=web,revision="+canary+",version=2", "9090", "")

	pinTo(stableHash)
	newest, s.Templates[stableHash] = old, &newest // The push is reverted.
	final := s.fit(web, "")
	testWorkload.setTargeting(web, final, final)
	testWorkload.ClearPin(web)
	want("after a revert", "app=web", "8080", "")
}

// TestMissesCanary checks that a Service misses the canary if it uses a port or label that only a newer
// template has.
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
		if got := s.userFact(serviceTo(tc.port, tc.selector), nil).MissesCanary; got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
