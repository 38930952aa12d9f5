package services

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestCopied checks that metadata is copied to the canary Service, except for tracking metadata and
// claims on unique resources.
func TestCopied(t *testing.T) {
	// These are the default labels of a chart from `helm create`.
	chart := map[string]string{
		"app.kubernetes.io/name": "web", "app.kubernetes.io/instance": "shop", "app.kubernetes.io/version": "1.2.3",
		"app.kubernetes.io/managed-by": "Helm", "helm.sh/chart": "web-0.1.0",
	}
	scraping := map[string]string{"prometheus.io/scrape": "true", "prometheus.io/port": "9090", "monitoring.example.com/scrape": "yes"}
	proxies := map[string]string{
		"projectcontour.io/upstream-protocol.tls": "443", "cloud.google.com/app-protocols": `{"https":"HTTPS"}`, "konghq.com/protocol": "https",
		"service.kubernetes.io/topology-mode": "Auto",
	}
	deploying := map[string]string{
		"argocd.argoproj.io/tracking-id": "shop:/Service:shop/web", "argocd.argoproj.io/instance": "shop", "meta.helm.sh/release-name": "shop",
		"kustomize.toolkit.fluxcd.io/name": "shop", "helm.toolkit.fluxcd.io/name": "shop", "applyset.kubernetes.io/part-of": "applyset-1",
		"kubectl.kubernetes.io/last-applied-configuration": "{}", "config.k8s.io/owning-inventory": "shop", "kapp.k14s.io/app": "1",
		"objectset.rio.cattle.io/hash": "1", v1alpha1.PinLabel: stableHash,
	}
	single := map[string]string{
		"external-dns.alpha.kubernetes.io/hostname": "web.example.com", "service.beta.kubernetes.io/load-balancer-source-ranges": "10.0.0.0/8",
		"service.beta.kubernetes.io/aws-load-balancer-type": "external", "cloud.google.com/neg": "{}", "cloud.google.com/neg-status": "{}",
		"tailscale.com/expose": "true", "getambassador.io/config": "---",
	}
	mesh := map[string]string{"istio.io/use-waypoint": "waypoint"}
	cases := map[string]struct {
		reason                  string
		rollout                 *v1alpha1.Rollout
		labels, annotations     map[string]string
		wantLabels, wantAnnotes map[string]string
	}{
		"Chart": {
			reason: "A ServiceMonitor may select by any label of the chart.",
			labels: all(chart, mesh), wantLabels: all(chart, mesh),
		},
		"Deployers": {
			reason: "A deployment tool would prune or adopt a Service with its tracking metadata.",
			labels: deploying, annotations: deploying,
		},
		"Operator": {
			reason: "An operator lists its objects by this label and deletes any that it does not know.",
			labels: map[string]string{"app.kubernetes.io/managed-by": "shop-operator"},
		},
		"Annotations": {
			reason:      "Monitoring and proxy annotations are copied, but a DNS name must stay unique.",
			annotations: all(scraping, proxies, single), wantAnnotes: all(scraping, proxies),
		},
		"Shared": {
			reason:  "The user's Service selects the canary's pods, so a second Service would get them scraped twice.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Spec.Traffic.OtherCallers = v1alpha1.OtherCallersShared }),
			labels:  all(chart, mesh), wantLabels: mesh,
			annotations: all(scraping, proxies), wantAnnotes: proxies,
		},
		"Adopting": {
			reason:  "During adoption, the user's Service also selects the canary's pods.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageAdopting }),
			labels:  all(chart, mesh), wantLabels: mesh,
			annotations: all(scraping, proxies), wantAnnotes: proxies,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if tc.rollout == nil {
				tc.rollout = rollout()
			}
			s := workload(tc.rollout)
			got := s.copied(service(func(s *corev1.Service) { s.Labels, s.Annotations = tc.labels, tc.annotations }))
			if diff := cmp.Diff(all(tc.wantLabels), got.labels); diff != "" {
				t.Errorf("%s Labels (-want +got):\n%s", tc.reason, diff)
			}
			if diff := cmp.Diff(all(tc.wantAnnotes), got.annotations); diff != "" {
				t.Errorf("%s Annotations (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// all merges maps.
func all(of ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, m := range of {
		maps.Copy(out, m)
	}
	return out
}

// TestOutdated checks that only changes to copied metadata make the canary Service outdated.
func TestOutdated(t *testing.T) {
	labeled := service(func(s *corev1.Service) { s.Labels = map[string]string{"team": "shop"} })
	have := testWorkload.NewCanary(labeled, "web-canary", stableHash)
	if testWorkload.outdated(labeled, have) {
		t.Error("a canary Service that was just made is outdated")
	}
	labeled.Labels[v1alpha1.PinLabel] = stableHash
	have.Annotations["example.com/status"] = "of this very Service"
	if testWorkload.outdated(labeled, have) {
		t.Error("a pin on the user's Service or a status annotation on the canary Service counts as outdated")
	}
	labeled.Labels["team"] = "checkout"
	if !testWorkload.outdated(labeled, have) {
		t.Error("another label of the user's does not make the canary Service outdated")
	}
}
