package lint

import (
	"bytes"
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	kustomizeGroup      = "kustomize.config.k8s.io"
	kindKustomization   = "Kustomization"
	kustomizeController = "kustomize-controller"
	helmController      = "helm-controller"
	cancelGate          = "CancelHealthCheckOnNewRevision=true"
	retryGate           = "DefaultToRetryOnFailure=true"
)

var enabledGate = regexp.MustCompile(cancelGate + "|" + retryGate)

// fluxGates holds the feature gates of Flux's controllers. A controller that the files lack has no entry, and the
// entry "" has the gates in Kustomize's patches.
type fluxGates map[string][]string

func (g fluxGates) read(o *Object) {
	name := o.Name
	if o.Group == kustomizeGroup {
		name = ""
	} else if o.Kind != v1alpha1.KindDeployment || name != kustomizeController && name != helmController {
		return
	}
	g[name] = append(g[name], enabledGate.FindAllString(string(o.text), -1)...)
}

func (g fluxGates) has(controller, gate string) bool {
	return slices.Contains(g[controller], gate) || slices.Contains(g[""], gate)
}

// checkCancel warns if a controller that may wait long for r is known to ignore new commits meanwhile.
func (g fluxGates) checkCancel(controller, field string, timeout time.Duration, r *syncedRollout, warn warnFunc) {
	if _, isKnown := g[controller]; isKnown && timeout > longWait && !g.has(controller, cancelGate) {
		warn(field, "Flux waits up to %s for %s, and applies no revert or fix meanwhile: add --feature-gates=%s to the arguments of Deployment %s", words.Span(timeout), r, cancelGate, controller)
	}
}

// fluxReference is an entry of healthChecks or healthCheckExprs.
type fluxReference corev1.ObjectReference

func (f fluxReference) isRollout() bool {
	return f.Kind == v1alpha1.KindRollout && mayEqual(f.APIVersion, v1alpha1.GroupVersion.String())
}

func (f fluxReference) isDeployment() bool {
	return mayEqual(f.Kind, v1alpha1.KindDeployment) && (f.APIVersion == "" || strings.HasPrefix(f.APIVersion, "apps/"))
}

// kustomizationSpec has the fields of a Flux Kustomization that affect a release.
type kustomizationSpec struct {
	Path             string            `json:"path"`
	TargetNamespace  string            `json:"targetNamespace"`
	Interval         v1alpha1.Duration `json:"interval"`
	Timeout          v1alpha1.Duration `json:"timeout"`
	Wait             bool              `json:"wait"`
	HealthChecks     []fluxReference   `json:"healthChecks"`
	HealthCheckExprs []fluxReference   `json:"healthCheckExprs"`
}

// specOf returns the spec of o, or nil if o has another kind or cannot be decoded.
func specOf[Spec any](o *Object, group, kind string) *Spec {
	var object struct {
		Spec *Spec `json:"spec"`
	}
	if o.Group != group || o.Kind != kind || o.Decode(&object) != nil {
		return nil
	}
	return object.Spec
}

// kustomization returns o as a syncer if it is a Flux Kustomization, and otherwise nil.
func (g fluxGates) kustomization(o *Object) *syncer {
	k := specOf[kustomizationSpec](o, "kustomize.toolkit.fluxcd.io", kindKustomization)
	if k == nil {
		return nil
	}
	s := &syncer{Object: o, target: k.TargetNamespace, names: []string{o.Name}, folders: []string{folder(k.Path)}}
	for _, ref := range k.HealthChecks {
		if ref.isRollout() {
			s.declared = append(s.declared, &syncedRollout{namespace: ref.Namespace, name: ref.Name, isAssumed: true})
		}
	}
	s.check = func(rollouts []*syncedRollout, warn warnFunc) {
		field, awaited := "spec.wait", rollouts
		if !k.Wait {
			field = "spec.healthChecks"
			awaited = slices.DeleteFunc(slices.Clone(rollouts), func(r *syncedRollout) bool { return !slices.ContainsFunc(s.declared, r.is) })
		}
		if at := slices.IndexFunc(rollouts, k.awaitsDeployment); at >= 0 && !slices.ContainsFunc(k.HealthCheckExprs, fluxReference.isDeployment) {
			warn(field, "Flux waits for the Deployment of %s, and counts it as unfinished while Weir holds it: add the healthCheckExprs of the chart's files/flux-wait.yaml", rollouts[at])
		}
		if len(awaited) > 0 {
			const least = 30 * time.Second // Flux also takes this off the interval.
			timeout := max(least, k.Timeout.Or(k.Interval.Or(0)-least))
			g.checkCancel(kustomizeController, field, timeout, awaited[0], warn)
			checkTimeout("spec.timeout", timeout, k.Timeout == "", awaited, warn)
			checkSyncID(field, awaited, warn)
		}
	}
	return s
}

func (k *kustomizationSpec) awaitsDeployment(r *syncedRollout) bool {
	return !r.spec.IsStatefulSet() && (k.Wait || slices.ContainsFunc(k.HealthChecks, func(ref fluxReference) bool {
		return ref.isDeployment() && ref.Name == r.spec.WorkloadRef.Name && mayEqual(ref.Namespace, r.namespace)
	}))
}

// helmReleaseSpec has the fields of a HelmRelease that affect a release.
type helmReleaseSpec struct {
	ReleaseName     string            `json:"releaseName"`
	TargetNamespace string            `json:"targetNamespace"`
	Timeout         v1alpha1.Duration `json:"timeout"`
	WaitStrategy    helmStrategy      `json:"waitStrategy"`
	Upgrade         struct {
		Timeout         v1alpha1.Duration `json:"timeout"`
		DisableWait     bool              `json:"disableWait"`
		Force           bool              `json:"force"`
		ServerSideApply string            `json:"serverSideApply"`
		Strategy        helmStrategy      `json:"strategy"`
		Remediation     struct {
			Retries              int64 `json:"retries"`
			RemediateLastFailure bool  `json:"remediateLastFailure"`
		} `json:"remediation"`
	} `json:"upgrade"`
	Values struct {
		// Rollout is a part of the Rollout's spec, if the chart follows the manual.
		Rollout json.RawMessage `json:"rollout"`
	} `json:"values"`
}

type helmStrategy struct {
	Name string `json:"name"`
}

// helmRelease returns o as a syncer if it is a HelmRelease, and otherwise nil.
func (g fluxGates) helmRelease(o *Object) *syncer {
	h := specOf[helmReleaseSpec](o, "helm.toolkit.fluxcd.io", "HelmRelease")
	if h == nil {
		return nil
	}
	s := &syncer{Object: o, target: cmp.Or(h.TargetNamespace, o.Namespace), names: []string{o.Name, cmp.Or(h.ReleaseName, words.Join("-", h.TargetNamespace, o.Name))}}
	spec := v1alpha1.RolloutSpec{ReadyWhen: v1alpha1.ReadyWhenPromoted} // The chart may set it.
	if json.Unmarshal(h.Values.Rollout, &spec) == nil && slices.ContainsFunc(spec.Steps, func(s v1alpha1.Step) bool { return s.Gates != nil }) {
		s.declared = []*syncedRollout{{namespace: s.target, name: o.Name, spec: spec, isAssumed: true}}
	}
	s.check = func(rollouts []*syncedRollout, warn warnFunc) { h.check(g, rollouts, warn) }
	return s
}

func (h *helmReleaseSpec) check(g fluxGates, rollouts []*syncedRollout, warn warnFunc) {
	u := &h.Upgrade
	if u.Force && u.ServerSideApply != "enabled" {
		warn("spec.upgrade.force", "it is true, so an upgrade may overwrite Weir's changes to workloads and routes, which can fail a release before Kubernetes 1.36: remove it")
	}
	for _, r := range rollouts {
		if job := r.waitingHook; job != nil && job.timeout > longWait {
			warn("spec.chart", "%s waits up to %s for %s, and Flux interrupts no hook for a revert or fix: remove the Job, and let Flux wait with readyWhen: Promoted", job, words.Span(job.timeout), r)
		}
	}
	if u.DisableWait {
		if at := slices.IndexFunc(rollouts, (*syncedRollout).isReadyWhenPromoted); at >= 0 && !rollouts[at].isAssumed {
			warn("spec.upgrade.disableWait", "it is true, so hooks and dependent HelmReleases do not wait for %s, although it has readyWhen: Promoted: replace it with timeout: 2h, or remove readyWhen", rollouts[at])
		}
		return
	}
	const remediates = "Flux undoes an upgrade whose wait times out, even during a good release: replace the remediation with spec.upgrade.strategy: {name: RetryOnFailure}"
	switch {
	case u.Strategy.Name == "RetryOnFailure", u.Strategy.Name == "" && g.has(helmController, retryGate):
	case u.Remediation.Retries != 0:
		warn("spec.upgrade.remediation.retries", "it is %d, so %s", u.Remediation.Retries, remediates)
	case u.Remediation.RemediateLastFailure:
		warn("spec.upgrade.remediation.remediateLastFailure", "it is true, so %s", remediates)
	}
	if h.WaitStrategy.Name == "legacy" { // Helm 3 does not wait for custom resources.
		return
	}
	field, timeout := "spec.timeout", h.Timeout
	if u.Timeout != "" {
		field, timeout = "spec.upgrade.timeout", u.Timeout
	}
	limit := timeout.Or(5 * time.Minute)
	g.checkCancel(helmController, field, limit, rollouts[0], warn)
	checkTimeout(field, limit, timeout == "", rollouts, warn)
	checkSyncID("spec.chart", rollouts, warn)
}

// checkSyncID warns of the Rollouts whose previous release can end Flux's wait.
func checkSyncID(field string, rollouts []*syncedRollout, warn warnFunc) {
	for _, r := range rollouts {
		if r.isReadyWhenPromoted() && r.lacksSyncID {
			warn(field, "Flux waits for %s, which has no syncID, and so can read the previous release's result: set the Rollout's spec.syncID to a text that changes with every push", r)
		}
	}
}

// maySetSyncID reports whether o seems to have a patch or a replacement for the syncID of a Rollout.
func maySetSyncID(o Object) bool {
	return (o.Group == kustomizeGroup || strings.HasSuffix(o.Group, ".toolkit.fluxcd.io")) && bytes.Contains(o.text, []byte("syncID"))
}

// checkTimeout warns of the first Rollout whose good release can outlast Flux's wait for it.
func checkTimeout(field string, timeout time.Duration, isDefault bool, rollouts []*syncedRollout, warn warnFunc) {
	const fails = "With readyWhen: Promoted, Flux then reports a good release as failed"
	value := words.Span(timeout)
	if isDefault {
		value += " by default"
	}
	for _, r := range rollouts {
		if !r.isReadyWhenPromoted() {
			continue
		}
		switch holds, approval := r.waits(timeout); {
		case holds >= timeout:
			warn(field, "it is %s, but the holds of %s take %s. %s: set a timeout that covers the whole release", value, r, words.Span(holds), fails)
		case approval != "":
			warn(field, "it is %s, but approval %q of %s can take longer. %s, and until then the wait takes one of its workers (--concurrent, 4 by default): do not wait for this Rollout, or give the approval a shorter timeout with onTimeout: Rollback",
				value, approval, r, fails)
		case (isDefault || timeout < usualRelease) && len(r.spec.Steps) == 0:
			warn(field, "it is %s, but the default steps of %s can take longer. %s: set a timeout that covers the whole release", value, r, fails)
		default:
			continue
		}
		return
	}
}

// waits returns the sum of the holds of r, and the first approval that may still be open after limit, if any.
func (r *syncedRollout) waits(limit time.Duration) (holds time.Duration, approval string) {
	var gates []v1alpha1.ApprovalGate
	for i := range r.spec.Steps {
		if g := r.spec.Steps[i].Gates; g != nil {
			holds, gates = holds+g.Hold.Or(0), append(gates, g.Approvals...)
		}
	}
	for i := range r.classApprovals {
		gates = append(gates, r.classApprovals[i].ApprovalGate)
	}
	for _, g := range gates {
		if g.OnTimeout != v1alpha1.HoldActionRollback || holds+g.Timeout.Or(limit) >= limit {
			return holds, g.Name
		}
	}
	return holds, ""
}
