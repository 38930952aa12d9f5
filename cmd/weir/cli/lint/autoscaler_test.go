package lint_test

import (
	"strings"
	"testing"
)

func TestAutoscalerOfStableService(t *testing.T) {
	const (
		rollout = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
		routed  = rollout + `  traffic: {routeRefs: [{kind: HTTPRoute, name: web}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}
`
		switched = rollout + "  traffic: {serviceRefs: [{name: web}]}\n"
	)
	keda := func(target, query string) string {
		return "---\napiVersion: keda.sh/v1alpha1\nkind: ScaledObject\nmetadata: {name: load}\nspec:\n  scaleTargetRef: {name: " + target +
			"}\n  minReplicaCount: 2\n  triggers: [{type: prometheus, metadata: {query: '" + query + "'}}]\n"
	}
	hpa := func(annotations, metric string) string {
		return "---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: load, annotations: {" + annotations + "}}\nspec:\n" +
			"  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}\n  maxReplicas: 9\n  metrics: [" + metric + "]\n"
	}
	external := func(selector string) string {
		return hpa("", "{type: External, external: {metric: {name: rps, selector: "+selector+"}}}")
	}

	l := newLinter(t)
	for name, c := range map[string]struct{ files, want string }{
		"Query":         {routed + keda("web", `sum(a{job="web"})`), `ScaledObject "load" measures Service "web" but not "web-canary"`},
		"PrintsWider":   {routed + keda("web", `sum(a{job="web"})`), `change its query to sum(a{job=~"web|web-canary"})`},
		"WideQuery":     {routed + keda("web", `sum(a{job=~"web|web-canary"})`), ""},
		"OtherWorkload": {routed + keda("worker", `sum(a{job="web"})`), ""},
		"NoRoute":       {switched + keda("web", `sum(a{job="web"})`), ""},
		"Annotation":    {routed + hpa(`metric-config.external.rps.prometheus/query: 'a{service="web"}'`, ""), `a{service=~"web|web-canary"}`},
		"Object":        {routed + hpa("", "{type: Object, object: {describedObject: {kind: Service, name: web}, metric: {name: rps}}}"), "the type Pods"},
		"ObjectOfRoute": {routed + hpa("", "{type: Object, object: {describedObject: {kind: HTTPRoute, name: web}, metric: {name: rps}}}"), ""},
		"Selector":      {routed + external("{matchLabels: {service: web}}"), "[{key: service, operator: In, values: [web, web-canary]}]"},
		"Expression":    {routed + external("{matchExpressions: [{key: job, operator: In, values: [web]}]}"), "[{key: job, operator: In, values: [web, web-canary]}]"},
		"WideSelector":  {routed + external("{matchExpressions: [{key: service, operator: In, values: [web, web-canary]}]}"), ""},
		"FixedSize":     {routed + external("{matchLabels: {service: web}}") + "  minReplicas: 9\n", ""},
		"Queue":         {routed + external("{matchLabels: {queue: web}}"), ""},
	} {
		switch got, _ := check(t, l, strings.NewReader(c.files)); {
		case c.want == "" && len(got) > 0:
			t.Errorf("%s: got %v, want nothing", name, got)
		case c.want != "" && (len(got) != 1 || !strings.Contains(got[0].Message, c.want)):
			t.Errorf("%s: got %v, want only %q", name, got, c.want)
		}
	}
}
