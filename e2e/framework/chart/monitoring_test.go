package chart

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/charts"
)

// TestMonitoring checks that the monitoring objects are opt-in, because a cluster without the Prometheus
// Operator rejects their kinds.
func TestMonitoring(t *testing.T) {
	mine := func(values map[string]any) (found []*unstructured.Unstructured) {
		for _, o := range mustRender(t, values, modern) {
			if o.GetAPIVersion() == "monitoring.coreos.com/v1" || o.GetKind() == "ConfigMap" {
				found = append(found, o)
			}
		}
		return found
	}
	if found := mine(nil); len(found) > 0 {
		t.Errorf("nobody asked for monitoring, and the chart renders %v", found)
	}
	labelled := map[string]any{"enabled": true, "labels": map[string]any{"release": "kube-prometheus-stack"}}
	var all bytes.Buffer
	for _, o := range mine(map[string]any{"metrics": map[string]any{
		"serviceMonitor": labelled, "prometheusRule": labelled,
		"grafanaDashboard": map[string]any{"enabled": true, "annotations": map[string]any{"grafana_folder": "Platform"}},
	}}) {
		switch o.GetKind() {
		case "PrometheusRule":
			sameAsFile(t, "alerts.yaml", o.Object["spec"])
			delete(o.Object, "spec")
		case "ConfigMap":
			board, _, _ := unstructured.NestedString(o.Object, "data", "weir.json")
			var content any
			if err := yaml.Unmarshal([]byte(board), &content); err != nil {
				t.Error(err)
			}
			sameAsFile(t, "board.json", content)
			delete(o.Object, "data")
		}
		text, err := yaml.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "---\n%s", text)
	}
	testGolden(t, all.Bytes(), "monitoring.golden.yaml")
}

// sameAsFile compares a rendered value with the file shipped for users who do not use the chart.
func sameAsFile(t *testing.T, file string, got any) {
	t.Helper()
	text, err := charts.FS.ReadFile("weir/files/" + file)
	if err != nil {
		t.Fatal(err)
	}
	var want any
	if err := yaml.Unmarshal(text, &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the chart changes %s: -want, +got:\n%s", file, diff)
	}
}
