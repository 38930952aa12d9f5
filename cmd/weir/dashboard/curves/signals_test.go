package curves

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics"
)

// gateway is a source with one metric of one owner. Like a source that isolates namespaces, it refuses Istio's queries.
type gateway struct {
	metrics.Source
	metric, owner string
}

func (g gateway) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, _, _ time.Time) ([]metrics.Series, error) {
	switch {
	case strings.HasPrefix(string(selector), "istio"):
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: "isolated"}
	case strings.HasPrefix(string(selector), g.metric) && slices.Contains(owners.Names, g.owner):
		return []metrics.Series{{Owner: g.owner}}, nil
	}
	return nil, nil
}

// requestAt25 returns the request for a release that gives the canary 25% of Service front.
func requestAt25(t *testing.T, traffic v1alpha1.Traffic, source gateway, forbidden string, list ...v1alpha1.Metric) (metrics.Request, error) {
	t.Helper()
	const ingress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: public, namespace: shop},
  spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /, backend: {service: {name: front, port: {number: 80}}}}]}}]}}`
	cluster := fake.New(t, []string{ingress, fake.Source(`requestsByService: {total: gw, failed: gw_failed, servicePattern: "{{namespace}}/{{service}}"}`)}, "", forbidden)
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Spec: v1alpha1.RolloutSpec{Traffic: &traffic}}
	r.Status.Traffic = v1alpha1.TrafficStatus{Provider: r.Spec.Provider(), Services: []string{"front"}}
	r.Status.Release.Stage, r.Status.Record.DesiredWeight = v1alpha1.StageProgressing, 2500
	templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: list}}}
	return NewReader(Options{Client: cluster.Client}).request(t.Context(), Prometheus{Source: source}, r, templates)
}

func routedBy(kind string) v1alpha1.Traffic {
	return v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: kind, Name: "public"}}}
}

func TestCounters(t *testing.T) {
	signal := v1alpha1.Metric{Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}}
	for name, tc := range map[string]struct {
		kind               string
		source             gateway
		forbidden, problem string
	}{
		"MetricSource":     {kind: "HTTPRoute", source: gateway{metric: "gw", owner: "front"}, forbidden: "HTTPRoute"},
		"OnlyCanary":       {kind: "HTTPRoute", source: gateway{metric: "outbound_http", owner: "front-canary"}},
		"Refused":          {kind: "HTTPRoute", problem: "isolated"},
		"NGINX":            {kind: "Ingress", source: gateway{metric: "nginx_ingress_controller_requests"}},
		"Traefik":          {kind: "Ingress", source: gateway{metric: "traefik_service_requests_total", owner: "shop-public-front-80@kubernetesingressnginx"}},
		"UnreadIngress":    {kind: "Ingress", forbidden: "Ingress", problem: "cannot list the Ingresses"},
		"UnreadButCounted": {kind: "Ingress", source: gateway{metric: "gw", owner: "front"}, forbidden: "Ingress"},
	} {
		if tc.problem != "" {
			tc.source.metric = "other"
		}
		switch got, err := requestAt25(t, routedBy(tc.kind), tc.source, tc.forbidden, signal); {
		case tc.problem != "":
			if !strings.Contains(fmt.Sprint(err), tc.problem) {
				t.Errorf("%s: got error %v, want %q", name, err, tc.problem)
			}
		case err != nil || got.Requests == nil || !strings.HasPrefix(string(got.Requests.Total[0]), tc.source.metric):
			t.Errorf("%s: got %+v and error %v, want the counters %s", name, got.Requests, err, tc.source.metric)
		}
	}
}

// TestWeight checks that plots assume the same share of the traffic as the controller.
func TestWeight(t *testing.T) {
	sessions := routedBy("HTTPRoute")
	sessions.SessionAffinity = &v1alpha1.SessionAffinity{}
	for name, tc := range map[string]struct {
		traffic v1alpha1.Traffic
		want    [2]int32
	}{
		"Route":    {routedBy("HTTPRoute"), [2]int32{2500, 0}},
		"Ingress":  {routedBy("Ingress"), [2]int32{2500, 0}},
		"Sessions": {sessions, [2]int32{0, 2500}},
		"NoRoute":  {},
	} {
		r, err := requestAt25(t, tc.traffic, gateway{}, "Ingress")
		if got := [2]int32{r.Weight, r.SessionWeight}; err != nil || got != tc.want {
			t.Errorf("%s: got the weights %v and error %v, want %v", name, got, err, tc.want)
		}
	}
}
