package lint_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestWorkloadProblems(t *testing.T) {
	object := func(apiVersion, kind, namespace, spec string) string {
		return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: db, namespace: %s, labels: {app: db}}\nspec: {%s}\n", apiVersion, kind, namespace, spec)
	}
	release := func(kind, ofRollout, ofWorkload string) string {
		return object("weir.dev/v1alpha1", "Rollout", "shop", "workloadRef: {kind: "+kind+", name: db}, "+ofRollout) + object("apps/v1", kind, "shop", ofWorkload)
	}
	ring := func(namespace, app string) string {
		return object("weir.dev/v1alpha1", "CassandraRollout", namespace, "datacenters: [{name: a, selector: {matchLabels: {app: "+app+"}}}]")
	}
	autoscaler := func(namespace, kind string) string {
		return object("autoscaling/v2", "HorizontalPodAutoscaler", namespace, "maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: "+kind+", name: db}")
	}
	const set, replace, route = "StatefulSet", "capacity: {type: Replace}, ", "traffic: {routeRefs: [{kind: HTTPRoute, name: db}]}"
	holding := release(set, "onFailure: Hold", "")
	signal := object("weir.dev/v1alpha1", "AnalysisTemplate", "shop", "metrics: [{name: errors, type: Ratio, ratio: {signal: RequestErrors}}]")
	template := func(spec string) string { return object("weir.dev/v1alpha1", "AnalysisTemplate", "shop", spec) }
	calls := template("metrics: [{name: calls, type: Neighbors, neighbors: {signal: Calls}}]")
	condition := func(query string) string {
		return template("metricSourceName: db, metrics: [{name: a, type: Condition, condition: {failWhen: {operator: GreaterThan, value: '1'}, "+query+"}}]") +
			object("weir.dev/v1alpha1", "MetricSource", `""`, "type: HTTP, http: {url: 'https://checks.example.com'}")
	}
	const mounts = "template: {spec: {volumes: [{name: a, configMap: {name: app-7f4c}}, {name: b, secret: {secretName: keys}}]}}"
	const configMap = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: app-7f4c, annotations: {%s}}}\n"
	after := func(name, entry string) string {
		return strings.ReplaceAll(release("Deployment", "releaseAfter: [{name: "+entry+"}]", ""), "db", name)
	}
	l, plain := newLinter(t), release(set, "", "")
	for name, tc := range map[string]struct{ text, want string }{
		"Plain":             {plain, ""},
		"Traffic":           {release(set, route, ""), "remove traffic"},
		"Capacity":          {release(set, replace, ""), "remove capacity"},
		"ScaledToZero":      {release(set, "onScaledToZero: Promote", ""), "remove onScaledToZero"},
		"Queue":             {release(set, "onNewVersion: Queue", ""), "remove onNewVersion"},
		"OnDelete":          {release(set, "", "updateStrategy: {type: OnDelete}"), "RollingUpdate"},
		"History":           {release(set, "", "revisionHistoryLimit: 0"), "revisionHistoryLimit"},
		"Ring":              {plain + ring("shop", "db"), "CassandraRollout"},
		"OtherRings":        {plain + ring("shop", "ring") + ring("bank", "db"), ""},
		"Autoscaler":        {holding + autoscaler("shop", set), "HorizontalPodAutoscaler"},
		"AutoscalerIsSafe":  {plain + autoscaler("shop", set), ""},
		"OtherAutoscalers":  {holding + autoscaler("shop", "Deployment") + autoscaler("bank", set), ""},
		"OldAutoscaler":     {release("Deployment", "", "") + strings.Replace(autoscaler("shop", "Rollout"), "apps/v1", "argoproj.io/v1alpha1", 1), "targets Argo Rollout db"},
		"OldElsewhere":      {release("Deployment", "", "") + strings.Replace(autoscaler("bank", "Rollout"), "apps/v1", "argoproj.io/v1alpha1", 1), ""},
		"Cycle":             {after("a", "b") + after("b", "c") + after("c", "a"), "Rollout a waits for this one in turn"},
		"NoCycle":           {after("a", "b") + after("b", "a, clusterRef: {name: us}"), ""},
		"FixedSize":         {holding + strings.Replace(autoscaler("shop", set), "5", "1", 1), ""},
		"Signal":            {release(set, "analysis: {templateRefs: [{name: db}]}", "") + signal, "cannot tell the versions of a StatefulSet apart"},
		"Calls":             {release(set, "analysis: {templateRefs: [{name: db}]}", "") + calls, ""},
		"CallsOfARing":      {strings.Replace(ring("shop", "db"), "spec: {", "spec: {analysis: {templateRefs: [{name: db}]}, ", 1) + calls, "type Neighbors"},
		"BadCalls":          {strings.Replace(calls, "signal: Calls", "calls: 'sum(a)'", 1), "neighbors.calls"},
		"HTTP":              {condition("http: {value: response.failed}"), ""},
		"BadExpression":     {condition("http: {value: respons.failed}"), "http.value"},
		"OtherSource":       {condition("datadog: {query: 'avg:lag{service:db}'}"), "name one of type Datadog"},
		"Versioned":         {release(set, "versionedConfigMaps: ['app-*']", mounts), ""},
		"VersionedHash":     {release("Deployment", "versionedConfigMaps: [app]", mounts), "choose from app-7f4c"},
		"VersionedSecret":   {release(set, "versionedConfigMaps: [keys]", mounts), "never copies a Secret"},
		"VersionedStamp":    {release(set, "versionedConfigMaps: ['app-*']", strings.Replace(mounts, "spec:", "metadata: {labels: {weir.dev/config: a}}, spec:", 1)), "old content"},
		"VersionedHook":     {release(set, "versionedConfigMaps: ['app-*']", mounts) + fmt.Sprintf(configMap, "helm.sh/hook: pre-upgrade"), "because of helm.sh/hook, ConfigMap app-7f4c"},
		"VersionedWave":     {release("Deployment", "versionedConfigMaps: ['app-*']", mounts) + fmt.Sprintf(configMap, "argocd.argoproj.io/sync-wave: '-1'"), "sync-wave"},
		"VersionedSameWave": {release(set, "versionedConfigMaps: ['app-*']", mounts) + fmt.Sprintf(configMap, "argocd.argoproj.io/sync-wave: '0'"), ""},
		"Replace":           {release("Deployment", replace, "strategy: {rollingUpdate: {maxSurge: 0}}"), ""},
		"ReplaceSurge":      {release("Deployment", replace, ""), "set maxSurge: 0"},
		"ReplaceRoute":      {release("Deployment", replace+route, ""), ""},
		"ReplaceHistory":    {release("Deployment", replace+route, "revisionHistoryLimit: 1"), "2 or more"},
	} {
		findings, _ := check(t, l, strings.NewReader(tc.text))
		if len(findings) != min(len(tc.want), 1) || !strings.Contains(fmt.Sprint(findings), tc.want) {
			t.Errorf("%s: got %v, want %q", name, findings, tc.want)
		}
	}
}

func TestInvalidConfigMapName(t *testing.T) {
	const rollout = `apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: web}
spec: {workloadRef: {kind: Deployment, name: web}, versionedConfigMaps: [web, "*-env"]}`
	findings, _ := check(t, newLinter(t), strings.NewReader(rollout))
	if want := `spec.versionedConfigMaps[1]: Invalid value: "*-env"`; !strings.Contains(fmt.Sprint(findings), want) {
		t.Errorf("got %v, want %q", findings, want)
	}
}
