package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/configmaps"
	"github.com/weir-dev/weir/rollout/internal/keep"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Like versioned ConfigMaps, the configuration that belongs to a version is kept after the effects of a decision.
// A release waits for one attempt, so that its first pod gets the copies.

const (
	// keepRetryInterval is the pause after a failure that has repeated.
	keepRetryInterval = 30 * time.Second
	// maxKeepRaces is how many conflicts in a row count as a failure.
	maxKeepRaces = 10
)

// keepMemory is the result of the last sync of a Rollout's kept configuration.
type keepMemory struct {
	keep.State
	of keepBasis
	// failures counts the attempts that have failed in a row.
	failures int
	// stable is the usage of the stable revision in of. The cache lacks it while that has no pods.
	stable template.Usage
}

// keepBasis is what a sync depends on, apart from the ConfigMaps.
type keepBasis struct {
	uid                                   types.UID
	spec                                  int64
	label, target, stable, restartRequest string
	isRolledBack, isRestarting            bool
	// exposed counts the stable pods that are up, but only while some refer to another version's content.
	exposed int32
}

func (o *observation) keepBasis() keepBasis {
	t, st := &o.facts.Target, &o.rollout.Status

	return keepBasis{
		uid: t.UID, spec: o.rollout.Generation, label: t.Label, target: t.Revision, stable: st.Stable.Revision, restartRequest: st.Record.RestartRequest,
		isRolledBack: st.Release.Stage == v1alpha1.StageAborted && decide.IsRolledBack(st, t.Revision),
		isRestarting: st.Release.RestartAt != nil,
		exposed:      o.countExposed(),
	}
}

func (o *observation) countExposed() (n int32) {
	if !o.memory.kept.IsExposed {
		return 0
	}

	stable := o.rollout.Status.Stable.Revision
	for i := range o.facts.Sets {
		if set := &o.facts.Sets[i]; set.Hash == stable {
			n += set.Available
		}
	}
	for i := range o.facts.StatefulSet.Pods {
		if pod := &o.facts.StatefulSet.Pods[i]; pod.Revision == stable && pod.Ready {
			n++
		}
	}

	return n
}

// keptWorkload returns the workload as package keep takes it, or nil if there is nothing to keep.
func (r *Reconciler) keptWorkload(o *observation) *keep.Workload {
	basis, last, st := o.keepBasis(), &o.memory.kept, &o.rollout.Status
	isOthers := !slices.Contains([]string{"", o.rollout.Name, v1alpha1.RolloutOff}, basis.label)
	if !r.VersionedConfigMaps || basis.uid == "" || isOthers {
		return nil
	}

	w := &keep.Workload{
		Ref: o.rollout.Spec.WorkloadRef, UID: basis.uid, Target: basis.target, Stable: basis.stable,
		IsRolledBack: basis.isRolledBack, RestartRequest: basis.restartRequest, Versions: map[string]keep.Version{},
	}
	if at := slices.IndexFunc(st.History, func(h v1alpha1.HistoryEntry) bool { return h.Result == v1alpha1.ResultPromoted }); at >= 0 {
		w.Previous = st.History[at].Replaced
	}

	if last.of.stable == w.Stable && len(last.stable.Refs) > 0 {
		w.Versions[w.Stable] = o.keptVersion(w.Stable, last.stable)
	}
	for revision, usage := range o.facts.Usages {
		w.Versions[revision] = o.keptVersion(revision, usage)
	}

	if !last.HasEntry && !keep.IsNeeded(o.rollout, w) {
		return nil
	}

	return w
}

func (o *observation) keptVersion(revision string, usage template.Usage) keep.Version {
	var set decide.Set
	if at := slices.IndexFunc(o.facts.Sets, func(s decide.Set) bool { return s.Hash == revision }); at >= 0 {
		set = o.facts.Sets[at]
	}

	v := keep.Version{Usage: usage, HasPods: set.Size > 0}
	if o.rollout.Spec.IsStatefulSet() {
		v.Owner = o.facts.Target.UID
	} else if !strings.HasPrefix(revision, template.RevisionPrefix) { // Kubernetes never gives a revision one of Weir's names.
		v.Owner = set.UID
	}

	// The template gets a stamp for these before it has pods.
	if revision != o.rollout.Status.Stable.Revision && !v.HasPods {
		v.Refs = slices.DeleteFunc(slices.Clone(v.Refs), func(ref template.ConfigRef) bool {
			return ref.Kind == template.KindConfigMap && template.IsListed(o.rollout.Spec.VersionedConfigMaps, ref.Name)
		})
	}

	return v
}

// observeKept adds the last sync to the input, after observeConfig.
func (r *Reconciler) observeKept(o *observation) {
	if r.keptWorkload(o) == nil {
		return
	}

	last, basis, config := &o.memory.kept, o.keepBasis(), &o.input.Config
	isCurrent := last.of == basis
	isSameVersions := last.of.uid == basis.uid && last.of.target == basis.target && last.of.stable == basis.stable

	if (!isSameVersions || last.IsWaiting) && config.State == decide.ConfigVersioned {
		config.State = decide.ConfigUnread
	}
	if config.StableTrouble == "" && last.of.stable == basis.stable {
		config.StableTrouble = last.Loss
	}
	if last.of == (keepBasis{}) {
		config.IsFirstLook = true
	}
	if isCurrent {
		config.Note, config.ReplaceUpTo = last.Note, last.ReplaceUpTo
	}

	isShared := func(object string) bool {
		return !slices.Contains(last.Isolated, strings.TrimPrefix(object, template.KindConfigMap+" "))
	}
	config.IsIsolated = !isSameVersions || !slices.ContainsFunc(o.facts.SharedConfig, isShared)
	config.IsEditKept = isSameVersions && last.IsKept
}

// syncKept keeps the configuration after a decision, if anything has changed. It returns when to reconcile again, or zero.
func (r *Reconciler) syncKept(ctx context.Context, o *observation, d *decide.Decision) time.Time {
	name, last, basis := client.ObjectKeyFromObject(o.rollout), &o.memory.kept, o.keepBasis()
	w := r.keptWorkload(o)
	if w == nil {
		*last = keepMemory{}
		r.keptSources.forget(name)

		return time.Time{}
	}
	if isRollbackWriting(o, d) {
		return r.Now().Add(time.Second)
	}

	// The names are noted before the reads, so that no change is missed.
	hasChanged := r.keptSources.watch(name, keep.LabelValue(workloadReference(o.rollout)), keep.Sources(o.rollout, w))
	isDue := !last.WakeAt.IsZero() && !r.Now().Before(last.WakeAt)
	if last.of == basis && !hasChanged && !isDue {
		return last.WakeAt
	}

	ctx, cancel := context.WithTimeout(ctx, configTimeoutIn(o.rollout.Status.Release.Stage))
	defer cancel()

	if last.of.stable != basis.stable {
		last.Loss = "" // A failed sync would repeat it.
	}

	var state keep.State
	if basis.label == v1alpha1.RolloutOff {
		state.Err = r.leaveKept(ctx, name)
	} else {
		state = r.keeper().Sync(ctx, o.rollout, w, &last.State)
	}

	return r.rememberKept(o, w, &state)
}

// rememberKept stores the result of a sync, unless its failure is worth another attempt. It returns when to reconcile again.
func (r *Reconciler) rememberKept(o *observation, w *keep.Workload, state *keep.State) time.Time {
	last := &o.memory.kept

	failures := 0
	if state.Err != nil {
		failures = last.failures + 1
		state.WakeAt = r.Now().Add(keepRetryInterval)
	}

	if failures == 1 || round.IsRace(state.Err) && failures < maxKeepRaces {
		last.failures = failures
		last.WakeAt = r.Now()

		return r.Now().Add(configRetryDelay)
	}

	if state.Err != nil && state.Err.Error() != fmt.Sprint(last.Err) {
		r.Events.Eventf(o.rollout, nil, string(decide.EventWarning), "ConfigMapsFailed", "Copy", "%s", "The configuration of this version is not kept: "+configmaps.Describe(state.Err))
	}

	*last = keepMemory{State: *state, failures: failures, stable: w.Versions[w.Stable].Usage}
	last.of = o.keepBasis() // It depends on the state.

	return r.Now()
}

func (r *Reconciler) keeper() keep.Client {
	return keep.Client{Fence: fence.Client{Live: r.Live, Writer: r.Writer}, HasPolicy: r.Hold == v1alpha1.HoldAdmissionPolicy, Now: r.Now}
}

// leaveKept cleans up the kept configuration of a Rollout. Without the kind or the permission, there is none.
func (r *Reconciler) leaveKept(ctx context.Context, name types.NamespacedName) error {
	if !r.VersionedConfigMaps {
		return nil
	}

	err := r.keeper().Leave(ctx, name.Namespace, name.Name)
	if meta.IsNoMatchError(err) || apierrors.IsForbidden(err) {
		return nil
	}

	return err //nolint:wrapcheck // It says what could not be done.
}

// IsKeptCopy reports whether a ConfigMap is a copy that Weir keeps with a version. Its creation is no news.
func IsKeptCopy(configMap client.Object) bool { return configMap.GetLabels()[keep.KeptForLabel] != "" }

// sourceWatches knows which ConfigMaps the kept configuration of each Rollout depends on. The zero value is ready to use.
type sourceWatches struct {
	mutex       sync.Mutex
	byNamespace map[string]map[string]sourceWatch
}

type sourceWatch struct {
	// keptFor is the label value of the workload's copies.
	keptFor    string
	sources    []string
	hasChanged bool
}

// watch sets what a Rollout depends on, and reports whether anything has changed since the last call.
func (s *sourceWatches) watch(rollout types.NamespacedName, keptFor string, sources []string) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()

	if s.byNamespace == nil {
		s.byNamespace = map[string]map[string]sourceWatch{}
	}
	if s.byNamespace[rollout.Namespace] == nil {
		s.byNamespace[rollout.Namespace] = map[string]sourceWatch{}
	}

	before := s.byNamespace[rollout.Namespace][rollout.Name]
	s.byNamespace[rollout.Namespace][rollout.Name] = sourceWatch{keptFor: keptFor, sources: sources}

	return before.hasChanged
}

func (s *sourceWatches) forget(rollout types.NamespacedName) {
	s.mutex.Lock()
	defer s.mutex.Unlock()

	delete(s.byNamespace[rollout.Namespace], rollout.Name)
	if len(s.byNamespace[rollout.Namespace]) == 0 {
		delete(s.byNamespace, rollout.Namespace)
	}
}

// changed is [Reconciler.ConfigMapChanged] for kept configuration.
func (s *sourceWatches) changed(configMap client.Object) []types.NamespacedName {
	s.mutex.Lock()
	defer s.mutex.Unlock()

	var rollouts []types.NamespacedName
	name, keptFor := configMap.GetName(), configMap.GetLabels()[keep.KeptForLabel]
	for namespace, watches := range s.byNamespace {
		if configMap.GetNamespace() != "" && configMap.GetNamespace() != namespace {
			continue
		}

		for rollout, watch := range watches {
			if name == "" || keptFor == watch.keptFor || slices.Contains(watch.sources, name) {
				watch.hasChanged = true
				watches[rollout] = watch
				rollouts = append(rollouts, types.NamespacedName{Namespace: namespace, Name: rollout})
			}
		}
	}

	return rollouts
}
