package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/configmaps"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// ConfigMaps are read and written only after the effects of a decision, so that they cannot delay a rollback.
// Decisions use the remembered result, and no release begins without one.

const (
	// configTimeout bounds the requests for ConfigMaps, and urgentConfigTimeout does while a rollback may follow.
	configTimeout, urgentConfigTimeout = 15 * time.Second, 2 * time.Second
	// configRetryDelay is the pause after a conflict or a first failure.
	configRetryDelay = 200 * time.Millisecond
	// anyConfigMap is the key in ReferenceIndex of the Rollouts with spec.versionedConfigMaps.
	anyConfigMap = "ConfigMap/*"
)

// configMemory is the result of the last sync of a Rollout's ConfigMaps.
type configMemory struct {
	configmaps.State
	of configBasis
	// underWay is true if a release was in progress, which postpones the deletion of copies.
	underWay bool
	// isRetrying is true after a first failure, which is reported only if it repeats.
	isRetrying bool
}

// configBasis is what a sync depends on, apart from the ConfigMaps.
type configBasis struct {
	uid              types.UID
	generation, spec int64
	label, stable    string
}

func (o *observation) configBasis() configBasis {
	t := &o.facts.Target
	return configBasis{t.UID, t.Generation, o.rollout.Generation, t.Label, o.rollout.Status.Stable.Revision}
}

// hasVersionedConfig reports whether the Rollout has ConfigMaps to version, or a stamp or copies to remove.
func (o *observation) hasVersionedConfig() bool {
	return (len(o.rollout.Spec.VersionedConfigMaps) > 0 || o.facts.HasConfigSeen) && o.facts.Target.UID != ""
}

// configRefusal returns why this installation cannot version a Rollout's ConfigMaps, or "".
func (r *Reconciler) configRefusal(rollout *v1alpha1.Rollout) string {
	switch {
	case len(rollout.Spec.VersionedConfigMaps) == 0:
		return ""
	case r.Hold != v1alpha1.HoldAdmissionPolicy:
		return template.VersioningNeedsPolicies
	case !r.VersionedConfigMaps:
		return template.VersioningIsOff
	default:
		return ""
	}
}

// observeConfig adds the last sync to the input.
func (r *Reconciler) observeConfig(o *observation) {
	// A deletion stamps no workload for the first time.
	if !o.hasVersionedConfig() || o.rollout.DeletionTimestamp != nil && !o.facts.HasConfigSeen {
		return
	}
	last, config := &o.memory.config, &o.input.Config
	if refusal := r.configRefusal(o.rollout); refusal != "" {
		config.State, config.Problem = decide.ConfigUnversioned, decide.Problem{Reason: v1alpha1.ReasonUnsupported, Field: configmaps.Field, Message: refusal}
		return
	}
	if *config = last.Config(); last.of != o.configBasis() {
		config.State, config.IsFirstLook = decide.ConfigUnread, last.of == configBasis{}
		return
	}
	last.Change.AddTo(&o.input.Target)
}

// syncConfig syncs the ConfigMaps after a decision, if anything has changed. It returns when to reconcile again,
// or zero.
func (r *Reconciler) syncConfig(ctx context.Context, o *observation, d *decide.Decision) time.Time {
	last, stage := &o.memory.config, o.rollout.Status.Release.Stage
	if !o.hasVersionedConfig() || r.configRefusal(o.rollout) != "" {
		*last = configMemory{}
		return time.Time{}
	}
	if o.rollout.DeletionTimestamp != nil && !d.NeedsConfig {
		return time.Time{}
	}
	if isRollbackWriting(o, d) {
		return r.Now().Add(time.Second)
	}
	_, changed := r.changedConfig.LoadAndDelete(client.ObjectKeyFromObject(o.rollout))
	if !changed && last.of == o.configBasis() && last.underWay == stage.UnderWay() && (last.RetryAt.IsZero() || r.Now().Before(last.RetryAt)) {
		return last.RetryAt
	}
	ctx, cancel := context.WithTimeout(ctx, configTimeoutIn(stage))
	defer cancel()
	state := r.configMaps().Sync(ctx, o.rollout, &o.facts.Target, last.State)
	isFirst := state.Failure() != nil && last.Failure() == nil && !last.isRetrying
	if isFirst || round.IsRace(errors.Join(state.Err, state.CanaryErr, state.Warning)) {
		last.RetryAt, last.isRetrying = r.Now(), true
		return r.Now().Add(configRetryDelay)
	}
	if err := state.Failure(); err != nil && err.Error() != fmt.Sprint(last.Failure()) {
		r.Events.Eventf(o.rollout, nil, string(decide.EventWarning), "ConfigMapsFailed", "Copy", "%s", configmaps.Message(err))
	}
	*last = configMemory{State: state, of: o.configBasis(), underWay: stage.UnderWay()}
	return r.Now()
}

// isRollbackWriting reports whether a decision has written for a rollback, so that more writes may follow at once.
func isRollbackWriting(o *observation, d *decide.Decision) bool {
	hasWritten := d.Status != nil || len(d.Effects) > 0 && d.Waiting.Reason != decide.WaitWrite
	return hasWritten && o.rollout.Status.Release.Stage == v1alpha1.StageRollingBack
}

func configTimeoutIn(stage v1alpha1.Stage) time.Duration {
	if stage.UnderWay() {
		return urgentConfigTimeout
	}

	return configTimeout
}

func (r *Reconciler) configMaps() configmaps.Client {
	return configmaps.Client{Fence: fence.Client{Live: r.Live, Writer: r.Writer}, Enabled: r.VersionedConfigMaps, Now: r.Now}
}

// ConfigMapChanged notes the change of a ConfigMap, and returns the Rollouts to reconcile. An object without a
// name stands for all ConfigMaps in its namespace, or in the cluster if it has none.
func (r *Reconciler) ConfigMapChanged(ctx context.Context, changed client.Object) ([]types.NamespacedName, error) {
	copyOf, list := changed.GetAnnotations()[configmaps.CopyOfAnnotation], &v1alpha1.RolloutList{}
	if err := r.Cached.List(ctx, list, client.InNamespace(changed.GetNamespace()), client.MatchingFields{ReferenceIndex: cmp.Or(copyOf, anyConfigMap)}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list Rollouts: %w", err)
	}
	var names []types.NamespacedName
	name := changed.GetName()
	for i := range list.Items {
		if entries := list.Items[i].Spec.VersionedConfigMaps; name == "" || copyOf != "" || template.IsListed(entries, name) {
			names = append(names, client.ObjectKeyFromObject(&list.Items[i]))
			r.changedConfig.Store(names[len(names)-1], true)
		}
	}
	return append(names, r.keptSources.changed(changed)...), nil
}

// leaveConfig removes the stamp in memory from a typed workload that is losing its Rollout, or warns that it stays.
func (r *Reconciler) leaveConfig(ctx context.Context, workload client.Object) {
	ctx, cancel := context.WithTimeout(ctx, configTimeout)
	defer cancel()
	if warning := r.configMaps().Leave(ctx, workload); warning != "" {
		r.Events.Eventf(workload, nil, string(decide.EventWarning), "ConfigMapsKept", "LetGo", "%s", words.Clip(warning, words.MaxNote))
	}
}

// leaveCachedConfig is leaveConfig for a Deployment from the cache, which has no template. It adds the removal to the
// difference between before and after.
func (r *Reconciler) leaveCachedConfig(ctx context.Context, before, after *unstructured.Unstructured, paused bool) error {
	if before.GetLabels()[v1alpha1.ConfigSeenLabel] == "" {
		return nil
	}
	full := &appsv1.Deployment{}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(before), full); err != nil {
		return fmt.Errorf("cannot read Deployment %q: %w", before.GetName(), err)
	}
	full.Spec.Paused = paused
	if r.leaveConfig(ctx, full); template.StampOf(&full.Spec.Template).Hash != "" {
		return nil
	}
	return errors.Join( // In a merge patch, null removes a key.
		unstructured.SetNestedField(after.Object, nil, "spec", "template", "metadata", "labels", v1alpha1.ConfigLabel),
		unstructured.SetNestedField(after.Object, nil, "spec", "template", "metadata", "annotations", v1alpha1.ConfigMapsAnnotation))
}
