package cassandra

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

func TestBadObjectsAreRefused(t *testing.T) {
	warnings, err := charts.FS.ReadFile(charts.WarningsFile)
	if err != nil {
		t.Fatal(err)
	}
	crds, err := fs.Sub(charts.FS, charts.CRDDir)
	if err != nil {
		t.Fatal(err)
	}
	linter, err := lint.New(crds, warnings)
	if err != nil {
		t.Fatal(err)
	}
	const good = "datacenters: [{name: eu-1, selector: {matchLabels: {app: cassandra}}}]"
	second := func(fields string) string {
		return strings.TrimSuffix(good, "]") + ", {name: us-1, selector: {matchLabels: {app: cassandra}}" + fields + "}]"
	}
	cases := map[string]struct {
		reason, name, spec, want string
	}{
		"Shortest": {"the example of the guide is all it takes", "shop", good, ""},
		"Everything": {"all fields together", "shop", good + `, steps: [{name: first, nodes: 1, gates: {hold: 30m}}, {nodes: 50%}, {name: all, nodes: 100%, gates: {approvals: [{name: done}]}}],
			between: {hold: 2h, approvals: [{name: next-region}]}, allowUnavailable: ["*"], progressDeadline: 1h, paused: true,
			cql: {port: 9142, credentialsSecretRef: {name: weir}, tls: {secretRef: {name: ca}}}`, ""},
		"Off":           {"the value off means something else", "'off'", good, "metadata.name may not be off"},
		"LongName":      {"names are made from it", strings.Repeat("a", 53), good, "at most 52 characters"},
		"NoDatacenter":  {"there is nothing to do", "shop", "datacenters: []", "should have at least 1 items"},
		"EmptySelector": {"it would take every StatefulSet", "shop", "datacenters: [{name: eu-1, selector: {}}]", "selector may not be empty"},
		"NoNodes":       {"a step restarts something", "shop", good + ", steps: [{nodes: 0}]", "nodes is a number from 1"},
		"NoPercentage":  {"a share has a unit", "shop", good + `, steps: [{nodes: "5"}]`, "nodes"},
		"FewerNodes":    {"nodes do not go back", "shop", good + ", steps: [{nodes: 3}, {nodes: 2}]", "nodes may not go down"},
		"SameStep":      {"a name is for one step", "shop", good + ", steps: [{name: a, nodes: 1}, {name: a, nodes: 2}]", "the name of a step may be there only once"},
		"SameApproval":  {"an Approval names its gate", "shop", good + ", steps: [{nodes: 1, gates: {approvals: [{name: a}]}}, {nodes: 2, gates: {approvals: [{name: a}]}}]", "only once in all steps"},
		"SameBetween":   {"also that between datacenters", "shop", good + ", steps: [{nodes: 1, gates: {approvals: [{name: a}]}}], between: {approvals: [{name: a}]}", "only once in steps and between"},
		"OwnApproval":   {"Weir's own approvals have names", "shop", good + ", steps: [{nodes: 1, gates: {approvals: [{name: repaired}]}}]", "Weir itself asks for"},
		"OwnBetween":    {"also between datacenters", "shop", good + ", between: {approvals: [{name: unhealthy}]}", "Weir itself asks for"},
		"Analysis":      {"a verdict needs metrics", "shop", good + ", steps: [{nodes: 1, gates: {analysis: {require: Pass}}}]", "use hold and approvals"},
		"FewerPercent":  {"shares do not go back either", "shop", good + ", steps: [{nodes: 50%}, {nodes: 20%}]", "nodes may not go down"},
		"SameSelector":  {"a StatefulSet is in one datacenter", "shop", second(""), "eu-1 has the same selector"},
		"OtherCluster":  {"selectors may repeat across clusters", "shop", second(", clusterRef: {name: us}"), ""},
		"OwnSteps":      {"a datacenter's steps follow the same rules", "shop", second(", steps: [{nodes: 3}, {nodes: 2}]"), "datacenters[1].steps[1].nodes"},
		"OwnGates":      {"so do its approvals", "shop", second(", steps: [{nodes: 1, gates: {approvals: [{name: a}]}}]") + ", between: {approvals: [{name: a}]}", "rename one of them"},
		"NoDeadline":    {"zero would report every restart", "shop", good + ", progressDeadline: 0s", "progressDeadline must be longer than zero"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			manifest := "{apiVersion: weir.dev/v1alpha1, kind: CassandraRollout, metadata: {name: " + tc.name + "}, spec: {" + tc.spec + "}}"
			objects, err := lint.Read("-", strings.NewReader(strings.ReplaceAll(manifest, "\t", " ")))
			if err != nil || len(objects) != 1 {
				t.Fatalf("read %d objects: %v", len(objects), err)
			}
			findings, _ := linter.Check(t.Context(), objects)
			var got []string
			for _, f := range findings {
				got = append(got, f.Field+": "+f.Message)
			}
			text := strings.Join(got, "\n")
			if tc.want == "" && text != "" || !strings.Contains(text, tc.want) {
				t.Errorf("%s: found %q, want %q", tc.reason, text, tc.want)
			}
		})
	}
}
