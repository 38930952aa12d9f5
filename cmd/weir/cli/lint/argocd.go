package lint

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/rollout/words"
)

const (
	compareOptions    = "argocd.argoproj.io/compare-options"
	useServerSideDiff = "give the Application the annotation " + compareOptions + ": ServerSideDiff=true"
)

// routeRules matches a JSON pointer or a jq expression that covers the rules of a route, or a part of them.
var routeRules = regexp.MustCompile(`(?m)[./]spec([./](rules|http)\b|$)`)

func isRouteKind(kind string) bool {
	return kind == "HTTPRoute" || kind == "GRPCRoute" || kind == "VirtualService"
}

// argoCD holds the settings for all Applications.
type argoCD struct{ serverSideDiff bool }

// application has the fields of an Application that affect a release.
type application struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		// Template is set in an ApplicationSet.
		Template    *application        `json:"template"`
		Source      applicationSource   `json:"source"`
		Sources     []applicationSource `json:"sources"`
		Destination struct {
			Namespace string `json:"namespace"`
		} `json:"destination"`
		IgnoreDifferences []struct {
			Kind              string   `json:"kind"`
			Name              string   `json:"name"`
			JSONPointers      []string `json:"jsonPointers"`
			JQPathExpressions []string `json:"jqPathExpressions"`
		} `json:"ignoreDifferences"`
		SyncPolicy struct {
			Automated *struct {
				Enabled  *bool `json:"enabled"`
				SelfHeal bool  `json:"selfHeal"`
			} `json:"automated"`
			Retry *struct {
				Limit   int64 `json:"limit"`
				Refresh bool  `json:"refresh"`
			} `json:"retry"`
			SyncOptions []string `json:"syncOptions"`
		} `json:"syncPolicy"`
	} `json:"spec"`
}

type applicationSource struct {
	Path           string `json:"path"`
	TargetRevision string `json:"targetRevision"`
	Helm           struct {
		ReleaseName  string         `json:"releaseName"`
		Values       string         `json:"values"`
		ValuesObject map[string]any `json:"valuesObject"`
		Parameters   []any          `json:"parameters"`
	} `json:"helm"`
	Kustomize struct {
		Images []string `json:"images"`
	} `json:"kustomize"`
}

// pinnedRevision matches a commit or an exact version.
var pinnedRevision = regexp.MustCompile(`^([0-9a-f]{7,64}|v?\d+\.\d+\.\d+\S*)$`)

// versionField returns a field that may hold the workload's version, or "".
func (s *applicationSource) versionField() string {
	switch {
	case pinnedRevision.MatchString(s.TargetRevision):
		return "targetRevision"
	case len(s.Kustomize.Images) > 0:
		return "kustomize.images"
	case len(s.Helm.Values)+len(s.Helm.ValuesObject)+len(s.Helm.Parameters) > 0:
		return "helm"
	}
	return ""
}

// readSettings reads and checks o if it is one of Argo CD's ConfigMaps.
func (a *argoCD) readSettings(o *Object, warn warnFunc) {
	var settings corev1.ConfigMap
	if o.Kind != "ConfigMap" || o.Name != "argocd-cm" && o.Name != "argocd-cmd-params-cm" || o.Decode(&settings) != nil {
		return
	}
	a.serverSideDiff = a.serverSideDiff || settings.Data["controller.diff.server.side"] == "true"
	for _, key := range slices.Sorted(maps.Keys(settings.Data)) {
		groupKind, ok := strings.CutPrefix(key, "resource.customizations.ignoreDifferences.")
		switch kind := groupKind[strings.LastIndex(groupKind, "_")+1:]; {
		case !ok:
		case isRouteKind(kind) && routeRules.MatchString(settings.Data[key]):
			warn("data["+key+"]", "it ignores rules of every %s, so Argo CD may never apply a change to them: remove this key, and %s", kind, useServerSideDiff)
		case kind == "Service" && strings.Contains(settings.Data[key], `."pod-template-hash"`):
			warn("data["+key+"]", "it ignores pod-template-hash in the selector of every Service, which Weir does not need: remove this key")
		}
	}
}

// application returns o as a syncer if it is an Application or an ApplicationSet, and otherwise nil.
func (a *argoCD) application(o *Object) *syncer {
	if o.Group != "argoproj.io" || o.Kind != "Application" && o.Kind != "ApplicationSet" {
		return nil
	}
	app, prefix := &application{}, ""
	if o.Decode(app) != nil {
		return nil
	}
	if app.Spec.Template != nil {
		app, prefix = app.Spec.Template, "spec.template."
	}
	s := &syncer{Object: o, names: []string{o.Name}}
	if namespace := app.Spec.Destination.Namespace; !strings.Contains(namespace, "{{") {
		s.target = namespace
	}
	for _, source := range append(app.Spec.Sources, app.Spec.Source) {
		s.names = append(s.names, source.Helm.ReleaseName)
		if constant, _, isTemplate := strings.Cut(source.Path, "{{"); isTemplate {
			s.folders = append(s.folders, folder(path.Dir(constant)))
		} else if source.Path != "" {
			s.folders = append(s.folders, folder(source.Path))
		}
	}
	s.check = func(rollouts []*syncedRollout, warn warnFunc) {
		within := func(field, format string, args ...any) { warn(prefix+field, format, args...) }
		app.checkSync(rollouts, within)
		app.checkRetryLimit(within)
		for _, r := range rollouts {
			app.checkHooks(r, within)
		}
		app.checkDiff(rollouts, a.serverSideDiff, within)
	}
	return s
}

func (app *application) isAutomated() bool {
	automated := app.Spec.SyncPolicy.Automated
	return automated != nil && (automated.Enabled == nil || *automated.Enabled)
}

func (app *application) checkSync(rollouts []*syncedRollout, warn warnFunc) {
	const repeats = "Argo CD retries a commit that was rolled back, while its revert or fix waits"
	switch retry := app.Spec.SyncPolicy.Retry; {
	case retry != nil && retry.Limit != 0 && !retry.Refresh:
		warn("spec.syncPolicy.retry", "with limit %d and no refresh, %s: add refresh: true", retry.Limit, repeats)
	case retry == nil && app.isAutomated() && slices.ContainsFunc(rollouts, (*syncedRollout).isReadyWhenPromoted):
		warn("spec.syncPolicy.retry", "by default, %s: set it to {limit: 5, refresh: true}", repeats)
	}
	const remedy = "remove it, or set it only on the objects that need it"
	for i, option := range app.Spec.SyncPolicy.SyncOptions {
		switch field := "spec.syncPolicy.syncOptions[" + strconv.Itoa(i) + "]"; option {
		case "Replace=true":
			warn(field, "with %s, each sync overwrites Weir's changes to workloads and routes, which can fail a release before Kubernetes 1.36: %s", option, remedy)
		case "Force=true":
			warn(field, "with %s, a sync may delete and recreate the workload, whose new version then skips all steps: %s", option, remedy)
		}
	}
}

func (app *application) checkRetryLimit(warn warnFunc) {
	const fewRetries = 10
	retry := app.Spec.SyncPolicy.Retry
	if retry == nil || retry.Limit >= 0 && retry.Limit <= fewRetries {
		return
	}
	for _, source := range append(app.Spec.Sources, app.Spec.Source) {
		if field := source.versionField(); field != "" {
			warn("spec.syncPolicy.retry.limit", "it is %d, and retries ignore a revert or fix in the source's field %s: keep the version in the files of a branch, or lower the limit to 5", retry.Limit, field)
			return
		}
	}
}

func (app *application) checkHooks(r *syncedRollout, warn warnFunc) {
	const (
		blocks  = "and Argo CD applies no revert or fix meanwhile"
		briefly = "--timeout=20s, and set retry.limit to 180"
		useJob  = "wait in a PostSync Job that runs 'weir status NAME --wait' with " + briefly
	)
	if job := r.waitingHook; job != nil && job.timeout > longWait {
		warn("spec.syncPolicy", "%s waits up to %s for %s, %s: give the Job %s", job, words.Span(job.timeout), r, blocks, briefly)
	} else if job != nil {
		app.checkShortWait(r, warn)
	}
	if r.laterHook == nil || !r.isReadyWhenPromoted() {
		return
	}
	warn("spec.syncPolicy", "with readyWhen: Promoted, %s waits for %s, %s: abort a release before you revert it, or remove readyWhen and %s", r.laterHook, r, blocks, useJob)
	if r.waitingHook == nil && slices.Contains(app.Spec.SyncPolicy.SyncOptions, "ApplyOutOfSyncOnly=true") {
		warn("spec.syncPolicy.syncOptions", "with ApplyOutOfSyncOnly=true, a retry applies %s even after a rollback of %s: remove the option, or %s", r.laterHook, r, useJob)
	}
}

// checkShortWait checks an Application whose sync fails and retries until r is promoted.
func (app *application) checkShortWait(r *syncedRollout, warn warnFunc) {
	const (
		attempt = 40 * time.Second // The recipe's timeout and backoff.
		givesUp = "so Argo CD may give up on %s before %s is promoted, and run no later hook"
	)
	switch retry := app.Spec.SyncPolicy.Retry; {
	case retry == nil:
		warn("spec.syncPolicy.retry", "it is not set, "+givesUp+": set it to {limit: 180, refresh: true, backoff: {duration: 20s, factor: 1}}", r.waitingHook, r)
	case retry.Limit >= 0 && retry.Limit < int64(usualRelease/attempt):
		warn("spec.syncPolicy.retry.limit", "it is %d, "+givesUp+": set it to 180", retry.Limit, r.waitingHook, r)
	}
	if r.failHook != nil {
		warn("spec.syncPolicy", "%s fails each sync until %s is promoted, so %s runs at each retry of a good release: remove this SyncFail hook", r.waitingHook, r, r.failHook)
	}
}

func (app *application) checkDiff(rollouts []*syncedRollout, serverSide bool, warn warnFunc) {
	ignoresRoutes := false
	for i, ignored := range app.Spec.IgnoreDifferences {
		paths := slices.Concat(ignored.JSONPointers, ignored.JQPathExpressions)
		at := slices.IndexFunc(paths, routeRules.MatchString)
		if at < 0 || !isRouteKind(ignored.Kind) && ignored.Kind != "*" {
			continue
		}
		if ignoresRoutes = true; ignored.Name == "" {
			warn("spec.ignoreDifferences["+strconv.Itoa(i)+"]", "it ignores %q in every object of kind %s, so Argo CD may never apply a change there: remove it, and %s. Before Kubernetes 1.36, add the name of the Rollout's route instead",
				paths[at], ignored.Kind, useServerSideDiff)
		}
	}
	options := app.Metadata.Annotations[compareOptions]
	serverSide = (serverSide || strings.Contains(options, "ServerSideDiff=true")) && !strings.Contains(options, "ServerSideDiff=false")
	routed := slices.IndexFunc(rollouts, func(r *syncedRollout) bool {
		return r.isAssumed || r.spec.Traffic != nil && len(r.spec.Traffic.RouteRefs) > 0
	})
	if routed >= 0 && !serverSide && !ignoresRoutes && app.isAutomated() && app.Spec.SyncPolicy.Automated.SelfHeal {
		warn("spec.syncPolicy.automated.selfHeal", "it is true without server-side diff, so Argo CD can keep syncing the routes of %s throughout a release: %s", rollouts[routed], useServerSideDiff)
	}
}
