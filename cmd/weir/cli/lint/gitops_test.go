package lint_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

func TestGitOps(t *testing.T) {
	object := func(apiVersion, kind string) func(metadata, spec string) string {
		return func(metadata, spec string) string {
			return "---\napiVersion: " + apiVersion + "\nkind: " + kind + "\nmetadata: {name: " + metadata + "}\nspec: {" + spec + "}\n"
		}
	}
	app, set := object("argoproj.io/v1alpha1", "Application"), object("argoproj.io/v1alpha1", "ApplicationSet")
	kustomization, helm := object("kustomize.toolkit.fluxcd.io/v1", "Kustomization"), object("helm.toolkit.fluxcd.io/v2", "HelmRelease")
	rollout := func(spec string) string {
		return object("weir.dev/v1alpha1", "Rollout")("web, namespace: shop, labels: {app.kubernetes.io/instance: front}", "workloadRef: {kind: Deployment, name: web}, "+spec)
	}
	controller := func(name, gates string) string {
		return object("apps/v1", "Deployment")(name+"-controller", "template: {spec: {containers: [{args: ['--feature-gates="+gates+"']}]}}")
	}
	settings := func(name, data string) string {
		return "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\ndata: {" + data + "}\n"
	}
	const (
		steps     = "steps: [{weight: 5}, {weight: 25, gates: {hold: 4m}}, {weight: 100, gates: {hold: 3m}}]"
		retry     = "syncPolicy: {retry: {limit: 5}}, "
		heal      = "syncPolicy: {automated: {selfHeal: true}}, "
		diff      = "web, annotations: {argocd.argoproj.io/compare-options: ServerSideDiff="
		ignore    = "resource.customizations.ignoreDifferences."
		checks    = "healthChecks: [{apiVersion: weir.dev/v1alpha1, kind: Rollout, name: web, namespace: shop}], "
		remediate = "upgrade: {remediation: {retries: 3}}, "
		cancel    = "CancelHealthCheckOnNewRevision=true"

		noRefresh  = "spec.syncPolicy.retry: with limit 5 and no refresh"
		heals      = "selfHeal: it is true without server-side diff"
		remediates = "spec.upgrade.remediation.retries: it is 3"
	)
	started, promoted := rollout(steps), rollout("syncID: a, readyWhen: Promoted, "+steps)
	routed := rollout("traffic: {routeRefs: [{kind: HTTPRoute, name: web}]}")
	approved := func(more string) string {
		return rollout("syncID: a, readyWhen: Promoted, steps: [{weight: 50, gates: {approvals: [{name: go, " + more + "}]}}]")
	}
	class := object("weir.dev/v1alpha1", "RolloutClass")("prod", "policy: {approvals: [{name: sre, beforeWeight: 100}]}")
	serverSide := settings("argocd-cmd-params-cm", "controller.diff.server.side: 'true'")
	job := func(annotation, args string) string {
		return object("batch/v1", "Job")("after, annotations: {"+annotation+"}", "template: {spec: {containers: [{args: ["+args+"]}]}}")
	}
	const (
		postSync    = "argocd.argoproj.io/hook: PostSync"
		selective   = "syncPolicy: {syncOptions: [ApplyOutOfSyncOnly=true]}"
		manyRetries = "syncPolicy: {retry: {limit: 180, refresh: true}}, "
	)
	shortJob, syncFail := job(postSync, "status, web, --wait, --timeout, 20s"), job("argocd.argoproj.io/hook: SyncFail", "")
	noSyncID := rollout("readyWhen: Promoted")
	l := newLinter(t)
	// The warnings in want are separated by bars. A line "# NAME" begins another file.
	for name, tc := range map[string]struct{ files, want string }{
		"ByName":           {started + app("web", retry), noRefresh},
		"ByFolder":         {started + app("a", retry+"sources: [{path: ./apps/web/}]"), noRefresh},
		"ByNamespace":      {started + app("a", retry+"source: {path: prod}, destination: {namespace: shop}"), noRefresh},
		"ByRelease":        {started + helm("a", remediate+"releaseName: front"), remediates},
		"OnlyApplication":  {app("prod-web", retry+"source: {path: deploy}, destination: {namespace: prod}") + "# -\n" + strings.Replace(started, "namespace: shop, ", "", 1), noRefresh},
		"OnlyChart":        {helm("a", remediate) + kustomization("a", "path: deploy") + "# -\n" + started, remediates},
		"Alone":            {app("a", retry), noRefresh},
		"OtherFolder":      {started + app("a", retry+"source: {path: apps/we}") + app("b", ""), ""},
		"OtherNamespace":   {started + app("web", retry+"destination: {namespace: mail}"), ""},
		"OtherApplication": {started + app("web", "") + app("a", retry+"source: {path: db}, destination: {namespace: shop}"), ""},
		"OtherChart":       {started + helm("redis, namespace: shop", remediate+"values: {rollout: {steps: [{setWeight: 5}]}}"), ""},
		"NoRollouts":       {class + helm("redis", remediate), ""},
		"Malformed":        {started + app("web", "syncPolicy: 1") + helm("web", "upgrade: []") + kustomization("web", "wait: {}"), ""},

		"Set":            {started + set("a", "template: {spec: {"+retry+"source: {path: 'apps/{{.a}}'}, destination: {namespace: '{{.a}}'}}}"), "spec.template." + noRefresh},
		"Refresh":        {promoted + app("web", "syncPolicy: {automated: {}, retry: {limit: 5, refresh: true}}"), ""},
		"DefaultRetry":   {promoted + app("web", heal), "spec.syncPolicy.retry: by default"},
		"SelfHeal":       {routed + app("web", heal), heals},
		"NotAutomated":   {routed + app("web", "syncPolicy: {automated: {enabled: false, selfHeal: true}}"), ""},
		"ServerSide":     {routed + app(diff+"true}", heal), ""},
		"AllServerSide":  {routed + app("web", heal) + serverSide, ""},
		"ServerSideOff":  {routed + app(diff+"false}", heal) + serverSide, heals},
		"IgnoresRoutes":  {routed + app("web", heal+"ignoreDifferences: [{kind: HTTPRoute, jsonPointers: [/spec/rules]}]"), `spec.ignoreDifferences[0]: it ignores "/spec/rules"`},
		"IgnoresOne":     {routed + app("web", heal+"ignoreDifferences: [{kind: HTTPRoute, name: web, jsonPointers: [/spec/rules]}]"), ""},
		"IgnoresParents": {routed + app("web", "ignoreDifferences: [{kind: HTTPRoute, jqPathExpressions: [.spec.parentRefs]}]"), ""},
		"Replace":        {started + app("web", "syncPolicy: {syncOptions: [PruneLast=true, Replace=true, Force=true]}"), "[1]: with Replace=true|[2]: with Force=true"},
		"OldKeys": {
			settings("argocd-cm", ignore+"gateway.networking.k8s.io_GRPCRoute: '.spec.rules[]?', "+ignore+`Service: '.spec.selector."pod-template-hash"', `+ignore+"weir.dev_Rollout: .spec"),
			"every Service|every GRPCRoute",
		},

		"Branch":     {started + app("web", manyRetries+"source: {targetRevision: main}"), ""},
		"Pinned":     {started + app("web", manyRetries+"source: {targetRevision: v1.2.3}"), "retry.limit: it is 180"},
		"Images":     {started + app("web", manyRetries+"sources: [{kustomize: {images: [web]}}]"), "field kustomize.images"},
		"Parameters": {started + app("web", manyRetries+"source: {helm: {parameters: [{name: tag}]}}"), "field helm"},
		"ShortJob":   {started + app("web", "syncPolicy: {retry: {limit: 180, refresh: true}, syncOptions: [ApplyOutOfSyncOnly=true]}") + shortJob, ""},
		"FewRetries": {started + app("web", "syncPolicy: {retry: {limit: 5, refresh: true}}") + shortJob, "retry.limit: it is 5"},
		"NoRetry":    {started + app("web", heal) + shortJob, "retry: it is not set"},
		"NoLimit":    {started + app("web", "syncPolicy: {retry: {limit: -1, refresh: true}}") + shortJob, ""},
		"SyncFail":   {started + app("web", manyRetries) + shortJob + syncFail, "SyncFail hook"},
		"NoJob":      {started + app("web", manyRetries) + syncFail, ""},
		"LongJob":    {started + app("web", "") + job(postSync, "status, web, --wait, --timeout=2h"), "Job after waits up to 2h"},
		"OthersJob":  {started + app("web", "") + job(postSync, "status, db, --wait"), ""},
		"PreSync":    {promoted + app("web", selective) + job("argocd.argoproj.io/hook: PreSync", ""), ""},
		"LaterWave":  {promoted + app("web", "") + job("argocd.argoproj.io/sync-wave: '1'", ""), "Job after waits for Rollout web"},
		"Selective":  {promoted + app("web", selective) + job(postSync, ""), "Job after waits for|with ApplyOutOfSyncOnly=true"},
		"JobInChart": {started + helm("web", "") + job("helm.sh/hook: post-upgrade", "status, web, --wait"), "Flux interrupts no hook"},

		"NoWait":           {promoted + kustomization("web", "") + controller("kustomize", ""), ""},
		"Wait":             {started + kustomization("web", "wait: true"), "spec.wait: Flux waits for the Deployment of Rollout web"},
		"Expression":       {started + kustomization("web", "wait: true, healthCheckExprs: [{apiVersion: apps/v1, kind: Deployment}]"), ""},
		"ChecksDeployment": {promoted + kustomization("web", "healthChecks: [{kind: Deployment, name: web}]"), "spec.healthChecks: Flux waits for the Deployment"},
		"Interval":         {promoted + kustomization("a", checks+"path: b, interval: 1m"), "spec.timeout: it is 30s by default, but the holds of Rollout web take 7m"},
		"Timeout":          {promoted + kustomization("web", checks+"timeout: 1h"), ""},
		"DefaultSteps":     {rollout("syncID: a, readyWhen: Promoted") + kustomization("web", checks), "the default steps"},
		"ShortTimeout":     {rollout("syncID: a, readyWhen: Promoted") + kustomization("web", checks+"timeout: 30s"), "it is 30s, but the default steps"},
		"NoSyncID":         {noSyncID + kustomization("web", checks+"timeout: 2h"), "has no syncID"},
		"ReplacedSyncID":   {noSyncID + kustomization("web", checks+"timeout: 2h") + "# kustomization.yaml\nreplacements: [{targets: [{fieldPaths: [spec.syncID]}]}]", ""},
		"Approval":         {approved("") + kustomization("web", checks+"timeout: 2h"), `it is 2h, but approval "go"`},
		"ShortApproval":    {approved("timeout: 1h, onTimeout: Rollback") + kustomization("web", checks+"timeout: 2h"), ""},
		"ClassApproval":    {class + rollout("syncID: a, readyWhen: Promoted, rolloutClassName: prod") + kustomization("web", checks+"timeout: 2h"), `approval "sre"`},
		"NoGate":           {started + kustomization("web", checks+"interval: 10m") + controller("kustomize", "") + controller("helm", cancel), "Deployment kustomize-controller"},
		"ShortWait":        {started + kustomization("web", checks+"timeout: 30s") + controller("kustomize", ""), ""},
		"Gate":             {started + kustomization("web", checks+"interval: 10m") + controller("kustomize", "A=true,"+cancel), ""},
		"GateInPatch": {
			started + kustomization("web", checks+"interval: 10m") + controller("kustomize", "") + "---\napiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\npatches: [{patch: " + cancel + "}]", "",
		},

		"Values":         {helm("web", remediate+"values: {rollout: {"+steps+"}}"), remediates + "|spec.timeout: it is 5m by default"},
		"LastFailure":    {started + helm("web", "upgrade: {remediation: {remediateLastFailure: true}}"), "remediateLastFailure: it is true"},
		"RetryOnFailure": {promoted + helm("web", "timeout: 1h, upgrade: {strategy: {name: RetryOnFailure}, remediation: {retries: 3}}"), ""},
		"RetryByDefault": {started + helm("web", remediate) + controller("helm", "DefaultToRetryOnFailure=true"), "Deployment helm-controller"},
		"UpgradeTimeout": {promoted + helm("web", "timeout: 1h, upgrade: {timeout: 6m}"), "spec.upgrade.timeout: it is 6m,"},
		"DisableWait":    {started + helm("web", "upgrade: {disableWait: true}") + controller("helm", ""), ""},
		"NeverWaits":     {noSyncID + helm("web", "upgrade: {disableWait: true}"), "disableWait: it is true"},
		"UnknownChart":   {helm("web", "upgrade: {disableWait: true}, values: {rollout: {"+steps+"}}"), ""},
		"ChartSyncID":    {noSyncID + helm("web", "timeout: 2h"), "has no syncID"},
		"Helm3":          {promoted + helm("web", "waitStrategy: {name: legacy}"), ""},
		"Force":          {started + helm("web", "upgrade: {force: true}"), "spec.upgrade.force: it is true"},
	} {
		var in lint.Input
		for part := range strings.SplitSeq("repo/apps/web/all.yaml\n"+tc.files, "\n# ") {
			file, text, _ := strings.Cut(part, "\n")
			if err := in.Add(file, strings.NewReader(text)); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		got, _ := l.Check(t.Context(), in.Objects)
		got = slices.DeleteFunc(got, func(f lint.Finding) bool { return f.Warning && f.Object == "Rollout/web" })
		want := strings.FieldsFunc(tc.want, func(r rune) bool { return r == '|' })
		if !slices.EqualFunc(got, want, func(f lint.Finding, text string) bool { return f.Warning && strings.Contains(f.String(), text) }) {
			t.Errorf("%s: got %v, want the warnings %q", name, got, want)
		}
	}
}
