package class

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func parse[T any](t *testing.T, text string) *T {
	t.Helper()
	out := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestOf(t *testing.T) {
	classes := *parse[[]v1alpha1.RolloutClass](t, `
- metadata: {name: a-newer, creationTimestamp: "2026-02-01T00:00:00Z", annotations: &default {rolloutclass.weir.dev/is-default-class: "true"}}
- metadata: {name: tied, creationTimestamp: "2026-01-01T00:00:00Z", annotations: *default}
- metadata: {name: strict, creationTimestamp: "2026-01-01T00:00:00Z", annotations: *default}
  spec: {policy: {approvals: [{name: sre, beforeWeight: 50}]}}
- metadata: {name: lax}
- {metadata: {name: tools}, spec: {allowedNamespaces: {matchLabels: {tier: tools}}}}
- {metadata: {name: broken}, spec: {allowedNamespaces: {matchExpressions: [{key: tier, operator: Near}]}}}`)
	for name, tc := range map[string]struct {
		named, label, tier string
		want               string
		source             Source
		problem            string
	}{
		"OldestDefault":       {want: "strict", source: FromDefault},
		"Label":               {label: "lax", want: "lax", source: FromNamespace},
		"LabelNeedsNoConsent": {label: "tools", want: "tools", source: FromNamespace},
		"Named":               {named: "strict", label: "lax", want: "strict", source: FromSpec},
		"NamedLikeLabel":      {named: "tools", label: "tools", want: "tools", source: FromSpec},
		"AllowedToShed":       {named: "tools", tier: "tools", want: "tools", source: FromSpec},
		"NotAllowed":          {named: "tools", label: "lax", source: FromSpec, problem: `"tools" may not be used in Namespace "shop"`},
		"InvalidSelector":     {named: "broken", label: "lax", source: FromSpec, problem: "may not be used"},
		"ShedsDefault":        {named: "lax", source: FromSpec, problem: `approval "sre" of RolloutClass "strict"`},
		"ShedsLabel":          {named: "lax", label: "strict", source: FromSpec, problem: `approval "sre"`},
		"ShedsDeleted":        {named: "lax", label: "gone", source: FromSpec, problem: `"gone" does not exist`},
		"MissingByName":       {named: "gone", source: FromSpec, problem: "correct spec.rolloutClassName"},
		"MissingByLabel":      {label: "gone", source: FromNamespace, problem: `correct label weir.dev/rollout-class of Namespace "shop"`},
	} {
		r := &v1alpha1.Rollout{}
		r.Namespace, r.Spec.RolloutClassName = "shop", tc.named
		got := Of(r, map[string]string{v1alpha1.RolloutClassLabel: tc.label, "tier": tc.tier}, classes)
		if got.Class != Find(classes, tc.want) || got.Source != tc.source || (got.Problem == "") != (tc.problem == "") || !strings.Contains(got.Problem, tc.problem) {
			t.Errorf("%s: got %+v, want %+v", name, got, tc)
		}
	}
	if got := Of(&v1alpha1.Rollout{}, nil, classes[3:]); got != (Choice{}) {
		t.Errorf("without a default: got %+v, want no class", got)
	}
}

func TestLostApproval(t *testing.T) {
	with := func(approval string) *v1alpha1.RolloutClass {
		return parse[v1alpha1.RolloutClass](t, "spec: {policy: {approvals: [{"+approval+"}]}}")
	}
	const sre = "name: sre, beforeWeight: 50"
	for _, tc := range []struct{ strict, weak string }{
		{sre, "name: sre, beforeWeight: 51"},
		{sre + ", minApprovals: 2", sre},
		{sre + ", changeAuthor: Excluded", sre},
		{sre, sre + ", channelRef: {name: bot}"},
	} {
		strict, weak := with(tc.strict), with(tc.weak)
		if lostApproval(strict, weak) != "sre" || lostApproval(weak, strict) != "" || lostApproval(weak, weak) != "" {
			t.Errorf("{%s} must count as weaker than {%s}", tc.weak, tc.strict)
		}
	}
	if lostApproval(with(sre), with("name: team, beforeWeight: 50")) == "" {
		t.Error("a gate with another name has other approvers")
	}
}

func TestValidate(t *testing.T) {
	var got []string
	for _, err := range Validate(parse[v1alpha1.RolloutClass](t, `
spec:
  defaults: {steps: [{weight: 0.5%, replicas: 2}, {weight: 0.1%, replicas: 1}]}
  allowedNamespaces: {matchExpressions: [{key: tier, operator: In}]}
  policy: {windows: [{from: "08:00", to: "24:00", timeZone: UTC}, {from: "08:00", to: "17:00", timeZone: Europe/Berln}]}`)) {
		got = append(got, err.Field)
	}
	if diff := cmp.Diff([]string{"spec.defaults.steps[1].weight", "spec.allowedNamespaces", "spec.policy.windows[1]"}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
