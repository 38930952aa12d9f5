package chart

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestMetricSourceValues(t *testing.T) {
	const url = "url: 'http://prometheus.monitoring:9090'"
	for values, spec := range map[string]string{
		"":                                    "prometheus: {" + url + "}",
		"namespaceIsolation: null":            "prometheus: {" + url + "}",
		"podLabel: a.b, namespaceLabel: c.d":  "prometheus: {podLabel: a.b, namespaceLabel: c.d, " + url + "}",
		"namespaceIsolation: {enabled: true}": "prometheus: {namespaceIsolation: {exemptClusterTemplates: []}, " + url + "}",

		"requestsByService: {total: a, failed: b, servicePattern: '{{service}}'}": "prometheus: {requestsByService: {total: a, failed: b, servicePattern: '{{service}}'}, " + url + "}",

		"namespaceSelector: {matchLabels: {a: b}}": "namespaceSelector: {matchLabels: {a: b}}, prometheus: {" + url + "}",

		"namespaceIsolation: {enabled: true, additionalLabels: [], exemptClusterTemplates: [a]}": "prometheus: {namespaceIsolation: {additionalLabels: [], exemptClusterTemplates: [a]}, " + url + "}",
	} {
		var given map[string]any
		var want v1alpha1.MetricSourceSpec
		for text, into := range map[string]any{"metricSource: {create: true, " + url + ", " + values + "}": &given, "{type: Prometheus, " + spec + "}": &want} {
			if err := yaml.UnmarshalStrict([]byte(text), into); err != nil {
				t.Fatal(err)
			}
		}
		got := find[v1alpha1.MetricSource](t, mustRender(t, given, modern), "MetricSource", "default")
		if diff := cmp.Diff(want, got.Spec); diff != "" {
			t.Errorf("%s: -want, +got:\n%s", values, diff)
		}
	}
}
