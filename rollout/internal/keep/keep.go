package keep

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Client keeps the configuration of workloads.
type Client struct {
	Fence fence.Client
	// HasPolicy is false without MutatingAdmissionPolicy. The client then makes no copies, and only finds losses.
	HasPolicy bool
	Now       func() time.Time
}

// State is the result of [Client.Sync].
type State struct {
	// IsWaiting is true for a moment if the content of a new template may be about to arrive.
	IsWaiting bool
	// Loss says what new stable pods lack, and how to mend that. It is empty if they lack nothing.
	Loss string
	// Note describes an edit that reaches no pod, or is empty.
	Note string
	// IsKept is true if the stable version has content in the index, and has lost none.
	IsKept bool
	// Isolated names the ConfigMaps of which all stable pods have a copy.
	Isolated []string
	// IsExposed is true if a stable pod refers to other content than its version's. If such pods should be replaced
	// now, ReplaceUpTo is when the newest one was created.
	IsExposed   bool
	ReplaceUpTo time.Time
	// HasEntry is true if the index has an entry of the Rollout.
	HasEntry bool
	// WakeAt is when to sync again although nothing has changed, or zero for never.
	WakeAt time.Time
	// Err is the first failure. It never stops a release, which would be worse than not keeping its configuration.
	Err error

	sources        map[string]source
	target         string
	pushedAt       time.Time
	restartRequest string
}

// Sources returns the names of the ConfigMaps on which a sync depends.
func Sources(rollout *v1alpha1.Rollout, w *Workload) []string {
	p := planner{Workload: w, shared: rollout.Spec.SharedConfig}
	names := sets.New(w.dropped(template.KindConfigMap)...)
	for _, v := range w.Versions {
		names.Insert(p.names(v)...)
	}

	return sets.List(names)
}

// IsNeeded reports whether a workload has configuration to keep or to watch over. Most have none, and cost no request.
func IsNeeded(rollout *v1alpha1.Rollout, w *Workload) bool {
	p := planner{Workload: w, shared: rollout.Spec.SharedConfig}
	hasSecrets := len(w.dropped(template.KindSecret)) > 0 || len(p.editedSecrets()) > 0

	return hasSecrets || len(Sources(rollout, w)) > 0 || len(rollout.Spec.VersionedConfigMaps) > 0
}

// syncer holds the state of one call to Sync.
type syncer struct {
	Client
	planner
	rollout *v1alpha1.Rollout
	content template.Content
	// copies are those that exist.
	copies sets.Set[string]
	state  State
}

// Sync brings a workload's copies and its entry in the index up to date. last is the previous result, or zero.
func (c Client) Sync(ctx context.Context, rollout *v1alpha1.Rollout, w *Workload, last *State) State {
	s := &syncer{Client: c, rollout: rollout, planner: planner{
		Workload: w, shared: rollout.Spec.SharedConfig, hasVersioned: len(rollout.Spec.VersionedConfigMaps) > 0, now: c.Now(), pushedAt: last.pushedAt,
		isRestart: last.target != "" && w.RestartRequest != "" && w.RestartRequest != last.restartRequest,
	}}

	if err := s.run(ctx, last); err != nil {
		// What was found last time still holds, except for a request to act.
		failed := *last
		failed.IsWaiting, failed.ReplaceUpTo, failed.WakeAt, failed.Err = false, time.Time{}, time.Time{}, err

		return failed
	}

	s.state.WakeAt = s.wakeAt
	s.state.sources, s.state.target, s.state.pushedAt, s.state.restartRequest = s.sources, s.Target, s.pushedAt, w.RestartRequest

	return s.state
}

func (s *syncer) run(ctx context.Context, last *State) error {
	if err := s.readSources(ctx, last.sources); err != nil {
		return err
	}

	index, err := s.readIndex(ctx, s.rollout.Namespace)
	if err != nil {
		return err
	}

	checksums, err := s.listCopies(ctx, s.rollout.Namespace, s.id())
	if err != nil {
		return err
	}

	s.copies = sets.KeySet(checksums)
	if s.old = s.usableRevisions(index.Workloads[s.id()]); len(s.old) == 0 {
		s.old = recoverRevisions(checksums)
	}
	if _, isRecorded := s.old[s.Target]; s.Target != last.target && (last.target != "" || !isRecorded) {
		s.pushedAt = s.now
	}

	planned := s.plan()
	s.state.IsWaiting = s.awaitsContent(planned)
	s.ensureCopies(ctx, planned)

	if err := s.record(ctx, index, planned); err != nil {
		return err
	}

	exposed, err := s.tidy(ctx, planned)
	if err != nil {
		return err
	}

	s.report(ctx, planned[s.Stable], exposed)

	return nil
}

func (s *syncer) readSources(ctx context.Context, last map[string]source) (err error) {
	if s.content, err = template.ReadSources(ctx, s.Fence.Live, s.rollout.Namespace, Sources(s.rollout, s.Workload)); err != nil {
		return err
	}

	s.sources = map[string]source{}
	for name, configMap := range s.content {
		now := source{hash: hashOf(s.id(), name, configMap), isMissing: configMap == nil, since: s.now}
		if now.hash == last[name].hash {
			now.since = last[name].since
		}

		// The cache lacks the workload's own wave, which is rarely a negative one.
		now.isPhased = configMap != nil && template.AppliedEarlierBy(configMap, &metav1.ObjectMeta{}) != ""
		s.sources[name] = now
	}

	return nil
}

// usableRevisions returns the revisions of an entry, without the content that went with a deleted workload.
func (s *syncer) usableRevisions(entry v1alpha1.KeptWorkload) map[string]v1alpha1.KeptRevision {
	revisions := entry.DeepCopy().Revisions
	if entry.UID == s.UID {
		return revisions
	}

	for _, revision := range revisions {
		maps.DeleteFunc(revision.ConfigMaps, func(name string, kept v1alpha1.KeptConfigMap) bool {
			return !s.copies.Has(copyName(name, kept.Hash))
		})
	}

	return revisions
}

// ensureCopies makes the copies that a plan needs. It takes those that cannot be made out of use, and dates the changes.
func (s *syncer) ensureCopies(ctx context.Context, planned map[string]v1alpha1.KeptRevision) {
	for _, key := range slices.Sorted(maps.Keys(planned)) {
		revision, old := planned[key], s.old[key]
		revision.Since, revision.Revised = old.Since, old.Revised

		for name, kept := range revision.ConfigMaps {
			hasCopy, before := s.ensureCopy(ctx, name, kept.Hash, revision.Checksum), old.ConfigMaps[name]
			kept.UseCopy = kept.UseCopy && hasCopy
			revision.ConfigMaps[name] = kept

			if kept.Hash != before.Hash || kept.UseCopy != before.UseCopy || revision.Owner != old.Owner {
				revision.Since = new(metav1.NewTime(s.now).Rfc3339Copy())
			}
			if kept.Hash != before.Hash && before.UseCopy {
				revision.Revised = true
			}
		}

		planned[key] = revision
	}
}

// ensureCopy reports whether a copy exists, or could be made.
func (s *syncer) ensureCopy(ctx context.Context, name, hash, checksum string) bool {
	if s.copies.Has(copyName(name, hash)) {
		return true
	}
	if !s.HasPolicy || s.sources[name].hash != hash {
		return false
	}

	if err := s.createCopy(ctx, s.Workload, s.content[name], checksum); err != nil {
		s.state.Err = cmp.Or(s.state.Err, err)
		return false
	}

	s.copies.Insert(copyName(name, hash))

	return true
}

// record writes the Rollout's entries of the index.
func (s *syncer) record(ctx context.Context, index *v1alpha1.ConfigIndex, planned map[string]v1alpha1.KeptRevision) error {
	after := editable(index)
	delete(after.Workloads, s.id())
	delete(after.Versioned, s.rollout.Name)

	if len(planned) > 0 {
		after.Workloads[s.id()] = v1alpha1.KeptWorkload{Rollout: s.rollout.Name, UID: s.UID, Stable: s.Stable, Revisions: planned}
	}
	if s.hasVersioned {
		after.Versioned[s.rollout.Name] = s.rollout.Spec.VersionedConfigMaps
	}

	s.state.HasEntry = len(planned) > 0 || s.hasVersioned

	return s.writeIndex(ctx, s.confirm, index, after)
}

func (s *syncer) confirm(ctx context.Context) error { return s.Fence.Confirm(ctx, s.rollout) }

// tidy deletes the copies that nothing needs, and finds the stable pods with other content. It reads the pods only
// if there can be either.
func (s *syncer) tidy(ctx context.Context, planned map[string]v1alpha1.KeptRevision) (exposure, error) {
	unneeded := s.copies.Difference(copiesOf(planned))
	if stable := planned[s.Stable]; len(unneeded) == 0 && !isReplaced(stable) && !stable.Revised {
		return exposure{}, nil
	}

	pods, err := s.listPods(ctx, s.rollout.Namespace, s.id(), slices.Collect(maps.Keys(s.Versions)))
	if err != nil {
		return exposure{}, err
	}

	s.state.Err = cmp.Or(s.state.Err, s.deleteCopies(ctx, s.confirm, s.rollout.Namespace, unneeded, pods))

	return exposureOf(s.Workload, planned[s.Stable], s.copies.UnsortedList(), pods), nil
}

// isReplaced reports whether a push has taken a source from a revision whose pods get the copy.
func isReplaced(revision v1alpha1.KeptRevision) bool {
	for _, kept := range revision.ConfigMaps {
		if kept.UseCopy && kept.ReplacedBy != "" {
			return true
		}
	}

	return false
}

// report describes the stable version in the state.
func (s *syncer) report(ctx context.Context, stable v1alpha1.KeptRevision, exposed exposure) {
	var l loss
	s.lostConfigMaps(&l, stable)
	s.state.Err = cmp.Or(s.state.Err, s.lostSecrets(ctx, &l, stable))

	s.state.Loss = l.text()
	if s.state.Loss == "" && exposed.missed != "" {
		s.state.Loss = fmt.Sprintf("pod %s has not got the stable version's copies of its ConfigMaps. "+
			"Restore the chart's MutatingAdmissionPolicy weir-config-kept and its binding, then delete the pod", exposed.missed)
	}

	s.state.IsKept = len(stable.ConfigMaps) > 0 && s.state.Loss == ""

	// A promotion replaces these pods anyway.
	isStaying := s.Target == s.Stable || s.IsRolledBack
	s.state.IsExposed = !exposed.newest.IsZero()
	if isStaying || exposed.hasStopped {
		s.state.ReplaceUpTo = exposed.newest
	}

	s.reportEdits(stable)
}

// reportEdits adds to the state what an edit of each source means for the stable pods.
func (s *syncer) reportEdits(stable v1alpha1.KeptRevision) {
	var unapplied []string
	for _, name := range slices.Sorted(maps.Keys(stable.ConfigMaps)) {
		kept, now := stable.ConfigMaps[name], s.sources[name]
		if !kept.UseCopy {
			continue
		}
		if !s.state.IsExposed && s.Versions[s.Stable].Owns(s.Ref.Name, name) {
			s.state.Isolated = append(s.state.Isolated, name)
		}

		isEdited := !now.isMissing && now.hash != kept.Hash && now.hash != kept.ReplacedBy
		if isEdited && s.Target == s.Stable && s.hasPassed(now.since.Add(noteDelay)) {
			unapplied = append(unapplied, name)
		}
	}

	if len(unapplied) > 0 {
		s.state.Note = fmt.Sprintf("The edit of ConfigMap %s reaches new pods only with the next version or restart. "+
			"If it is for all versions, list the name in spec.sharedConfig, and restart once", words.List(unapplied, 3))
	}
}

// noteDelay is how long an edit may be the first half of a push before it is reported.
const noteDelay = 10 * time.Second
