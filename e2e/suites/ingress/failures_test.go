package ingress

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/decide"
)

// testRefusals checks that each unsupported setup is explained before a release starts.
// testWrongController covers a controller that fails the check.
func testRefusals(t *testing.T) {
	type ingress = networkingv1.Ingress
	for _, tc := range []struct {
		name, class, want string
		// change edits the user's Ingress. other edits a copy, which is created too.
		change, other func(*ingress)
		// hasQuota limits the namespace to one Ingress.
		hasQuota bool
	}{
		{name: "quota", class: "nginx", want: "is forbidden: exceeded quota: ingresses", hasQuota: true},
		{name: "unknown-class", class: "inner", want: "set ingress.inner in Weir's chart, or remove spec.traffic"},
		{name: "no-class", want: "Ingress/shop: spec.ingressClassName: it has no class", change: func(i *ingress) { i.Spec.IngressClassName = nil }},
		{name: "no-answer", class: "silent", want: "does not answer at http://10.0.0.22, or does not watch namespace weir-system"},
		{name: "aws", class: "alb", want: "set alb to true in Weir's chart"},
		{name: "gke", class: "gce", want: "has no weights that Weir can use on an Ingress: use an HTTPRoute"},
		{name: "rival", class: "nginx", want: "Ingress other already splits rival.example.com/: delete it", other: func(i *ingress) {
			i.Annotations = map[string]string{canaryAnnotation: "true"}
		}},
		{name: "exposed", class: "nginx", want: "ignore the split or answer 404: point it at the Service of spec.traffic.previewServiceName", other: func(i *ingress) {
			i.Spec.Rules[0].Host, i.Spec.Rules[0].HTTP.Paths[0].Backend.Service.Name = "preview.example.com", "shop-canary"
		}},
		{name: "default-backend", class: "silent", want: "spec.defaultBackend: only rules can be split: replace it with a rule for the path /", change: func(i *ingress) {
			i.Spec.DefaultBackend, i.Spec.Rules = &i.Spec.Rules[0].HTTP.Paths[0].Backend, nil
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := open(t, tc.name, tc.class)
			own, other := s.ingress(), s.ingress()
			if tc.change != nil {
				tc.change(own)
			}
			if tc.other != nil {
				other.Name = "other"
				tc.other(other)
				s.Create(other)
			}
			s.Create(own)
			if tc.hasQuota {
				s.MustKubectl(framework.Admin, "", "create", "quota", "ingresses", "--hard=count/ingresses.networking.k8s.io=1")
				s.MustKubectl(framework.Admin, "", "wait", "quota/ingresses", "--for=jsonpath={.status.used}")
			}
			s.Must(s.CreateRolloutOnly(t.Context(), spec(25, 100)))
			s.Await("a stable version", func(r *v1alpha1.Rollout) bool { return r.Status.Stable.Revision != "" })
			// Weir records the stable version before it writes the label that holds new templates.
			s.Must(s.AwaitDeployment(t.Context(), "Weir's label", func(d *appsv1.Deployment) bool { return d.Labels[v1alpha1.RolloutLabel] == framework.Name }))
			s.Push("v2", nil)
			s.wantRefused(tc.want)
		})
	}
}

// testWrongController checks that no release starts with Traefik 3.6. The release must start after an
// upgrade to 3.7, lose its traffic after a downgrade, and still allow an abort.
func testWrongController(t *testing.T) {
	const advice = "use ingress-nginx, or Traefik 3.7 or newer with the provider kubernetesIngressNGINX"
	s := open(t, "wrong", "changing")
	traefik, err := startTraefik(t.Context(), s.class, ignoring)
	s.Must(err)
	replace := func(version string) {
		s.Delete(traefik)
		s.AwaitGone(traefik)
		traefik, err = startTraefik(t.Context(), s.class, version)
		s.Must(err)
	}
	s.begin(s.ingress(), spec(25, 100))
	s.wantRefused(advice)
	if all := s.logUntil(users, time.Now()).All(); all.Total() == 0 || all.Of("v1").Total() != all.Total() {
		framework.Unsafe(t, "not all users met v1: %v", all)
	}

	replace(obeying)
	s.wantShare(users, 25, s.appliedAt(0))

	replace(ignoring)
	s.awaitUnsupported(advice)
	s.awaitNone(&networkingv1.IngressList{})
	s.awaitEnd()
	s.Abort()
}

// TestWeirIsGone checks three ways to end a split while the controller is down: kubectl delete, the
// letgo command, and garbage collection after the Rollout is deleted by force.
func TestWeirIsGone(t *testing.T) {
	manual, letgo, forced := open(t, "glass", "nginx"), open(t, "letgo", "nginx"), open(t, "forced", "nginx")
	sites := []*site{manual, letgo, forced}
	for _, s := range sites {
		s.Create(s.ingress())
		s.Manage(spec(25, 100))
		s.Push("v2", nil)
	}
	manual.send(users, "")
	for _, s := range sites {
		s.appliedAt(0)
	}
	restart := manual.KillLeader(framework.ControllerName)
	manual.wantShare(users, 25, time.Now())
	manual.MustKubectl(framework.Admin, "", "delete", "ingress", "-l", "weir.dev/rollout=shop")
	manual.awaitEnd()
	manual.NoneFailed()

	letgo.wantOutput("kubectl delete ingress/weir-shop-shop", "letgo", framework.Name, "--dry-run")
	letgo.awaitCanaryPaths("weir-shop-shop / shop-canary")
	letgo.wantOutput("kubectl delete ingress/weir-shop-shop", "letgo", framework.Name)
	letgo.awaitNone(&networkingv1.IngressList{})

	forced.Must(forced.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Finalizers = nil }))
	forced.MustKubectl(framework.Admin, "", "delete", "rollout", framework.Name)
	forced.awaitNone(&networkingv1.IngressList{})

	// After the restart, Weir resumes the first Rollout and cleans up after the deleted one. It missed
	// the deletion, so it first waits in case a backup is being restored.
	restart()
	manual.awaitCanaryPaths("weir-shop-shop / shop-canary")
	forced.Timeout += decide.RestoreTime
	forced.awaitNone(&corev1.ServiceList{})
}
