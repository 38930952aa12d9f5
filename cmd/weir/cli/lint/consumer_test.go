package lint_test

import (
	"strings"
	"testing"
)

func TestConsumers(t *testing.T) {
	const (
		bare       = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: indexer, namespace: shop}\nspec:\n  workloadRef: {kind: Deployment, name: indexer}\n"
		analyzed   = bare + "  analysis: {templateRefs: [{name: messages}]}\n"
		routed     = bare + "  traffic: {routeRefs: [{kind: HTTPRoute, name: indexer}]}\n"
		replace    = "  capacity: {type: Replace}\n"
		deployment = "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: indexer}\nspec:\n  selector: {matchLabels: {app: indexer}}\n  template: {metadata: {labels: {app: indexer, tier: back}}}\n"
		service    = "---\napiVersion: v1\nkind: Service\nmetadata: {name: any}\nspec:\n  selector: "
		scaler     = "---\napiVersion: keda.sh/v1alpha1\nkind: ScaledObject\nmetadata: {name: lag}\nspec:\n  scaleTargetRef: {name: indexer}\n"
		one, two   = scaler + "  minReplicaCount: 1\n", scaler + "  minReplicaCount: 2\n"
		kafka      = "  triggers: [{type: kafka}]\n"

		noAnalysis = "spec.analysis: with no route and no analysis"
		noneLeft   = "spec.capacity.type: ScaledObject lag can scale to a pod for each Kafka partition"
	)
	l := newLinter(t)
	for name, tc := range map[string]struct{ files, want string }{
		"UnknownWorkload":    {bare, ""},
		"NoService":          {bare + deployment, noAnalysis},
		"Service":            {bare + deployment + service + "{tier: back}\n", ""},
		"ServiceOfOthers":    {bare + deployment + service + "{app: indexer, tier: front}\n", noAnalysis},
		"Analyzed":           {analyzed + deployment, ""},
		"Routed":             {routed + deployment + two + kafka, ""},
		"Scaled":             {bare + two, noAnalysis},
		"NamesCounters":      {bare + two, "Counters"},
		"ZeroByDefault":      {analyzed + scaler, "spec.onScaledToZero: ScaledObject lag can scale to 0"},
		"ZeroWhenIdle":       {analyzed + two + "  idleReplicaCount: 0\n", "remove its idleReplicaCount"},
		"ZeroPromotes":       {analyzed + "  onScaledToZero: Promote\n" + scaler, ""},
		"OtherNamespace":     {analyzed + strings.Replace(scaler, "lag}", "lag, namespace: mail}", 1), ""},
		"OtherKind":          {analyzed + strings.Replace(scaler, "indexer}", "indexer, kind: StatefulSet}", 1), ""},
		"OneWithSurge":       {analyzed + one, ""},
		"OneWithReplace":     {analyzed + replace + one, "spec.capacity.type: ScaledObject lag can scale to 1"},
		"OneWithRoute":       {routed + replace + one, ""},
		"AllPartitions":      {analyzed + two + kafka, noneLeft},
		"Limited":            {analyzed + two + kafka + "  maxReplicaCount: 3\n", ""},
		"IdleConsumers":      {analyzed + two + "  maxReplicaCount: 9\n  triggers: [{type: apache-kafka, metadata: {allowIdleConsumers: 'true'}}]\n", noneLeft},
		"ReplacesPartitions": {analyzed + replace + two + kafka, ""},
		"NoPartitions":       {analyzed + two + "  triggers: [{type: rabbitmq}]\n", ""},
	} {
		switch got, _ := check(t, l, strings.NewReader(tc.files)); {
		case tc.want == "" && len(got) > 0:
			t.Errorf("%s: got %v, want nothing", name, got)
		case tc.want != "" && (len(got) != 1 || !got[0].Warning || !strings.Contains(got[0].Field+": "+got[0].Message, tc.want)):
			t.Errorf("%s: got %v, want only the warning %q", name, got, tc.want)
		}
	}
}
