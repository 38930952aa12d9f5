package cli

import (
	"strings"
	"testing"
)

func TestInitInput(t *testing.T) {
	t.Setenv("KUBECONFIG", "/does/not/exist")
	for args, want := range map[string]string{
		"init":                                 "WORKLOAD is missing",
		"init rollout/web":                     "write NAME, deploy/NAME or sts/NAME, or wcr/NAME",
		"init web wcr/db":                      "or wcr/NAME alone",
		"init web --all":                       "use either names or --all",
		"init web --remote us":                 "--remote is only for a Cassandra ring: write wcr/web",
		"init wcr/off":                         `"off" cannot name a CassandraRollout`,
		"init wcr/Shop":                        `"Shop" cannot name a CassandraRollout`,
		"init web --metrics -":                 "--metrics -: text format parsing error in line 1",
		"init web --metrics /does/not/exist":   "no such file",
		"init web --prometheus localhost:9090": "--prometheus:",
		"check web --http-config auth.yaml":    "--http-config needs --prometheus",
	} {
		if out, err := runWithInput(t, "<html>", strings.Fields(args)...); out != "" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q and %v, want only an error with %q", args, out, err, want)
		}
	}
}

func TestNoAnalysis(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	const rollout = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
	const analysis = `  analysis: {templateRefs: [{name: web}]}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata: {name: web}
spec: {metrics: [{name: errors, type: Ratio, ratio: {bad: 'a{code="500"}', total: a, refused: 'a{code="404"}', active: b}}]}
`
	for command, result := range map[string]string{"lint -f -": "0 findings\n", "plan -f - --rate 100": "has passed all steps"} {
		for input, warns := range map[string]bool{rollout: true, rollout + analysis: false} {
			out, err := runWithInput(t, input, strings.Fields(command)...)
			if err != nil || !strings.Contains(out, result) || strings.Contains(out, "No analysis") != warns {
				t.Errorf("%s: %v, want a warning: %t:\n%s", command, err, warns, out)
			}
		}
	}
}

func TestProbesOf(t *testing.T) {
	all, err := readFiles(t.Context(), []string{"-"}, strings.NewReader(`apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec: {serviceName: web, template: {spec: {containers: [{name: web, livenessProbe: {httpGet: {path: /ping, port: 80}}}]}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"web": "/ping", "other": "/metrics"} {
		if got := all.probesOf("StatefulSet", "shop", name); got[len(got)-1].Path != want {
			t.Errorf("%s: got %v, want %s last", name, got, want)
		}
	}
}
