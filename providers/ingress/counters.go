package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// backend is a Service and port of the workload behind one Ingress.
type backend struct{ ingress, stable, canary, port string }

// counters returns the series in which the controller counts the workload's requests. Traefik and
// ingress-nginx claim the same IngressClass, so only the reports can identify the controller. Both
// count a request that the caller gave up on as 499.
func (v *view) counters(reports []Report) (counters *evidence.RequestCounters, uncounted string) {
	backends := v.backends()
	if len(backends) == 0 || slices.ContainsFunc(reports, func(r Report) bool { return r.Verdict != Obeys }) {
		return nil, ""
	}
	isAlways := func(c Controller) bool {
		return !slices.ContainsFunc(reports, func(r Report) bool { return r.Controller != c })
	}
	switch {
	case isAlways(Traefik):
		return traefikCounters(v.Namespace, backends), ""
	case isAlways(NGINX):
		return nginxCounters(v.Namespace, backends), ""
	default:
		return nil, "the Ingresses are served neither by ingress-nginx alone nor by Traefik alone"
	}
}

func (v *view) backends() []backend {
	var backends []backend
	for _, user := range v.users {
		for _, p := range stablePaths(user, v.Pairs) {
			port := cmp.Or(p.backend.Port.Name, strconv.Itoa(int(p.backend.Port.Number)))
			backends = append(backends, backend{user.Name, p.backend.Name, canaryServiceOf(p.backend.Name, v.Pairs), port})
		}
	}
	return backends
}

// traefikCounters returns Traefik's series, which name both versions after the user's Ingress and Service.
func traefikCounters(namespace string, backends []backend) *evidence.RequestCounters {
	const provider = "@kubernetesingressnginx"
	c := &evidence.RequestCounters{
		Total:        []v1alpha1.Selector{"traefik_service_requests_total"},
		Failed:       []v1alpha1.Selector{`traefik_service_requests_total{code=~"5..|499"}`},
		Refused:      []v1alpha1.Selector{`traefik_service_requests_total{code=~"4..",code!="499"}`},
		Durations:    []v1alpha1.Selector{"traefik_service_request_duration_seconds"},
		ServiceLabel: "service",
		Advice:       "check that Traefik is scraped, and keeps its label service (honorLabels: true)",
	}
	for _, b := range backends {
		name := strings.Join([]string{namespace, b.ingress, b.stable, b.port}, "-")
		// Some versions replace each run of dots and dashes with one dash.
		words := strings.FieldsFunc(name, unicode.IsPunct)
		for _, service := range []string{name, strings.Join(words, "-")} {
			c.Stable, c.Canary = append(c.Stable, service+provider), append(c.Canary, service+"-canary"+provider)
		}
	}
	c.Stable, c.Canary = unique(c.Stable), unique(c.Canary)
	return c
}

// nginxCounters returns the series of ingress-nginx. It counts both versions under the user's Service,
// and distinguishes them by the label "canary".
func nginxCounters(namespace string, backends []backend) *evidence.RequestCounters {
	c := &evidence.RequestCounters{
		ServiceLabel: "canary", Stable: []string{""},
		Advice: "check that ingress-nginx is scraped; for a wildcard host or a rule without a host, it needs --metrics-per-undefined-host",
	}
	var ingresses, services []string
	for _, b := range backends {
		ingresses, services = append(ingresses, strings.ReplaceAll(b.ingress, ".", "[.]")), append(services, b.stable)
		c.Canary = append(c.Canary, namespace+"-"+b.canary+"-"+b.port)
	}
	c.Canary = unique(c.Canary)
	ingress, service := strings.Join(unique(ingresses), "|"), strings.Join(unique(services), "|")
	// Prometheus renames the labels that the scrape target has too: none with honorLabels,
	// namespace for a pod, and both for a Service.
	for _, format := range []string{
		`ingress=~%q,namespace=%q,service=~%q,exported_namespace=""`,
		`ingress=~%q,exported_namespace=%q,service=~%q,exported_service=""`,
		`ingress=~%q,exported_namespace=%q,exported_service=~%q`,
	} {
		labels := v1alpha1.Selector(fmt.Sprintf(format, ingress, namespace, service))
		c.Total = append(c.Total, "nginx_ingress_controller_requests{"+labels+"}")
		c.Failed = append(c.Failed, "nginx_ingress_controller_requests{"+labels+`,status=~"5..|499"}`)
		c.Refused = append(c.Refused, "nginx_ingress_controller_requests{"+labels+`,status=~"4..",status!="499"}`)
		c.Durations = append(c.Durations, "nginx_ingress_controller_request_duration_seconds{"+labels+"}")
	}
	return c
}
