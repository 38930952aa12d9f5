package configmaps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// retryInterval is how often to look for a change that causes no event, such as a larger quota.
const retryInterval = 10 * time.Second

// Client maintains the copies and the stamps of workloads.
type Client struct {
	Fence fence.Client
	// Enabled is false if ConfigMaps may not be read. The client then only removes stamps.
	Enabled bool
	Now     func() time.Time
}

// State is the result of [Client.Sync].
type State struct {
	// Ready is true if the template has the right stamp, and its copies exist. Change is set with it.
	Ready  bool
	Change Change
	// Err is why the sources or the template cannot be released.
	Err error
	// CanaryErr and StableErr are why those versions cannot start pods. Warning is a failure that stops nothing.
	CanaryErr, StableErr, Warning error
	// Waiting describes content that waits for the rest of its push.
	Waiting decide.WaitingContent
	// RetryAt is when to sync again although nothing has changed, or zero for never.
	RetryAt time.Time

	// sources is the hash of the sources, and since is when it was first read.
	sources string
	since   time.Time
	// edited is the record of the last stamp that was for an edit of only the sources.
	edited template.Seen
}

// Failure returns the most important error, or nil.
func (s *State) Failure() error {
	return cmp.Or(s.CanaryErr, s.Err, s.StableErr, s.Warning)
}

// Field is the path of the Rollout's field that lists the ConfigMaps.
const Field = "spec.versionedConfigMaps"

// Config returns the state as package decide takes it.
func (s *State) Config() decide.Config {
	c := decide.Config{State: decide.ConfigUnversioned, Problem: problemOf(s.Err), CanaryProblem: problemOf(s.CanaryErr), Waiting: s.Waiting}
	if s.StableErr != nil {
		c.StableTrouble = s.StableErr.Error()
	}
	if s.Ready {
		c.State = decide.ConfigVersioned
	}
	return c
}

func problemOf(err error) decide.Problem {
	if err == nil {
		return decide.Problem{}
	}
	return decide.Problem{Reason: v1alpha1.ReasonHeld, Field: Field, Message: Message(err)}
}

// syncer holds the state of one call to Sync.
type syncer struct {
	Client
	State
	rollout   *v1alpha1.Rollout
	workload  workload
	revisions map[string]*corev1.PodTemplateSpec
	// content has the sources, and copies has the verified copies by hash.
	content template.Content
	copies  map[string]template.Content
	// mayReportAtOnce is true if the status may already report waiting content.
	mayReportAtOnce bool
	// hasFailed is true if the template was rolled back, or is held because it looks harmful.
	hasFailed bool
}

// Sync brings the copies and the stamp of the workload that target describes up to date. last is the previous
// result, or zero. A workload that has changed since target was read gives an Err of fence.ErrPrecondition.
func (c Client) Sync(ctx context.Context, rollout *v1alpha1.Rollout, target *decide.Target, last State) State {
	s := &syncer{Client: c, rollout: rollout, copies: map[string]template.Content{}}
	s.sources, s.since, s.edited = last.sources, last.since, last.edited
	s.mayReportAtOnce = last.since.IsZero() || last.Waiting != decide.WaitingContent{}
	if rollout.Status.Release.Stage.GoesUp() {
		s.CanaryErr = last.CanaryErr // A failed read does not disprove it.
	}
	if s.Err = s.run(ctx, target); s.Failure() != nil {
		s.retryAt(c.Now().Add(retryInterval))
	}
	return s.State
}

func (s *syncer) run(ctx context.Context, target *decide.Target) (err error) {
	if err := s.readWorkload(ctx, target); err != nil {
		return err
	}
	w, status := s.workload, &s.rollout.Status
	// A first version rolls out as it was written. Holding it halfway would leave no stable version.
	if !w.isManagedBy(s.rollout.Name) || status.Stable.Revision == "" && template.StampOf(w.template).Hash == "" {
		return nil
	}
	if s.revisions, err = w.revisions(ctx, s.Fence.Live, s.rollout.Name); err != nil {
		return err
	}
	names := template.ListedConfigMaps(s.rollout.Spec.VersionedConfigMaps, &w.template.Spec)
	if s.content, err = template.ReadSources(ctx, s.Fence.Live, w.meta.Namespace, names); err != nil {
		return err
	}
	if err := s.ensureCopies(ctx, template.StampOf(s.stable())); errors.As(err, new(copyError)) {
		s.StableErr = err
	} else {
		s.Warning = err
	}
	if status.Release.Stage.GoesUp() {
		if err := s.ensureCopies(ctx, template.StampOf(s.revisions[status.Canary.Revision])); err == nil || errors.As(err, new(copyError)) {
			s.CanaryErr = err
		}
	}
	due := !slices.Contains([]string{status.Stable.Revision, status.Canary.Revision, status.Release.FailedRevision}, target.Revision)
	s.hasFailed = decide.IsRolledBack(status, target.Revision) || status.Release.Stage.GoesUp() && slices.ContainsFunc(status.Release.Gates, gate.IsHarm)
	err = s.syncStamp(ctx, due)
	if s.workload.meta.Generation != target.Generation {
		return err // The new template causes another sync.
	}
	if isSeen(w.template, template.SeenOf(s.workload.meta)) {
		missing := s.ensureCopies(ctx, template.StampOf(w.template))
		s.Ready, s.Change, err = missing == nil, s.change(), cmp.Or(err, missing)
	}
	if !status.Release.Stage.UnderWay() && s.stable() != nil {
		s.Warning = cmp.Or(s.Warning, s.collect(ctx))
	}
	return err
}

func (s *syncer) readWorkload(ctx context.Context, target *decide.Target) error {
	ref, obj := s.rollout.Spec.WorkloadRef, client.Object(&appsv1.Deployment{})
	if s.rollout.Spec.IsStatefulSet() {
		obj = &appsv1.StatefulSet{}
	}
	if err := s.Fence.Live.Get(ctx, client.ObjectKey{Namespace: s.rollout.Namespace, Name: ref.Name}, obj); err != nil {
		return fmt.Errorf("cannot read %s %q: %w", ref.Kind, ref.Name, err)
	}
	if obj.GetUID() != target.UID || obj.GetGeneration() != target.Generation {
		return fence.Unmet("%s %q changed since the decision", ref.Kind, ref.Name)
	}
	s.workload = workloadOf(obj)
	return nil
}

// syncStamp carries out the plan.
func (s *syncer) syncStamp(ctx context.Context, due bool) error {
	w := s.workload.clone()
	stamp, incomplete, seen := s.content.Stamp(w.ref()), s.content.Check(&w.template.Spec), template.SeenOf(w.meta)
	if stamp.Hash != s.sources || s.since.IsZero() {
		s.sources, s.since = stamp.Hash, s.Now()
	}
	in := input{
		template: w.template, stable: s.stable(), seen: seen, sources: stamp, age: s.Now().Sub(s.since), incomplete: incomplete != nil,
		due: due, rolledBack: s.rollout.Status.Release.Cause != "",
	}
	early, err := s.observePush(ctx, &in)
	if err != nil {
		return err
	}
	action, record := plan(in)
	switch action {
	case awaitPush:
		if in.age < quietTime && !s.mayReportAtOnce { // Most pushes end sooner.
			s.retryAt(s.since.Add(quietTime))
		} else {
			s.Waiting = s.describeWaiting(early, template.NewSeen(w.template, stamp))
		}
		return nil
	case restore:
		if err := s.ensureCopies(ctx, in.former); err != nil {
			return err
		}
		template.SetStamp(w.template, in.former)
		w.hold()
	case wait:
		s.retryAt(s.since.Add(quietTime))
		return nil
	case keep:
		if record == seen {
			return nil
		}
		if record.Sources != stamp.Hash {
			s.retryAt(s.Now()) // An edit has followed the undo.
		}
	case restamp:
		if incomplete != nil {
			return incomplete
		}
		if err := s.ensureCopies(ctx, stamp); err != nil {
			return err
		}
		if err := s.setChangedBy(ctx, w); err != nil {
			return err
		}
		template.SetStamp(w.template, stamp)
		w.hold()
		if record = template.NewSeen(w.template, stamp); record.Template == seen.Template {
			s.edited = record
		}
	}
	metav1.SetMetaDataLabel(w.meta, v1alpha1.ConfigSeenLabel, record.String())
	return s.patch(ctx, w)
}

// patch writes a changed clone of the workload.
func (s *syncer) patch(ctx context.Context, after workload) error {
	err := s.Fence.Patch(ctx, s.confirm, s.workload.object, after.object)
	if err == nil {
		s.workload = after
	}
	return err
}

func (s *syncer) confirm(ctx context.Context) error { return s.Fence.Confirm(ctx, s.rollout) }

// stable returns the stable template, or nil.
func (s *syncer) stable() *corev1.PodTemplateSpec {
	return s.revisions[s.rollout.Status.Stable.Revision]
}

// retryAt asks for another sync. The earliest request wins.
func (s *syncer) retryAt(t time.Time) {
	if s.RetryAt.IsZero() || t.Before(s.RetryAt) {
		s.RetryAt = t
	}
}
