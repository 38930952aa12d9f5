package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Outcome is the result of a release. It determines the exit code of the status command.
type Outcome int

// Values of Outcome.
const (
	Waiting Outcome = iota
	Done
	Failed
)

// State is a Rollout or a CassandraRollout, and the outcome of its latest release.
type State struct {
	Resolved
	Outcome Outcome
	// StaleNote explains why the status may be stale. It is empty if the status is current.
	StaleNote string
	// Unverified is set if the user may not read the workload or its versioned ConfigMaps, so that the outcome
	// may be an earlier release's.
	Unverified error
}

// ReadState reads s again. It also reads the workloads, because the status may describe an older template.
// If only that fails, the result has a Subject.
func ReadState(ctx context.Context, c Clusters, s *explain.Subject) (State, error) {
	kind, _ := explain.KindNamed(s.Kind)
	stored := kind.New()
	err := c.Local().Get(ctx, client.ObjectKeyFromObject(s.Object), stored)
	if err != nil {
		return State{}, explain.Cannot("read "+s.Kind+" "+s.Name, err)
	}
	state := State{Resolved: WithClass(ctx, c.Local(), stored)}
	switch r := state.Subject.Object.(type) {
	case *v1alpha1.Rollout:
		if state.Outcome = outcomeOf(state.Subject, r.Status.ObservedGeneration); state.Outcome != Waiting {
			err = state.checkWorkload(ctx, c.Local(), r)
		}
	case *v1alpha1.CassandraRollout:
		if state.Outcome = outcomeOf(state.Subject, r.Status.ObservedGeneration); state.Outcome != Waiting {
			err = state.checkRing(ctx, c, r)
		}
	}
	return state, err
}

// outcomeOf returns the outcome according to the status alone.
func outcomeOf(s *explain.Subject, observedGeneration int64) Outcome {
	switch {
	case observedGeneration != s.Generation:
		return Waiting
	case explain.Unable(s.State):
		return Failed
	case s.HasWaitingVersion(): // Any failure is that of an earlier release.
		return Waiting
	case s.Release.Stage == v1alpha1.StageAborted && (s.KeepsUpdatedPods || s.Kind == v1alpha1.KindCassandraRollout):
		return Failed
	case s.Release.Stage == v1alpha1.StageAborted && s.State == v1alpha1.ReasonHeld && s.Release.Recheck.Outage == "" &&
		meta.IsStatusConditionFalse(s.Conditions, v1alpha1.ConditionReleased):
		return Failed // Only the cleanup is held. After an outage, Weir would release the version again.
	case s.State == v1alpha1.ReasonRolledBack, s.State == v1alpha1.ReasonKnownBad:
		return Failed
	case s.State == v1alpha1.ReasonServiceDown && !isRecovering(s):
		return Failed
	case s.State == v1alpha1.ReasonStable:
		return Done
	}
	return Waiting
}

// isRecovering reports whether a version that may end an outage is being released, starts or is paused.
func isRecovering(s *explain.Subject) bool {
	return s.Wait.Reason != v1alpha1.WaitProblem && (s.Release.Stage.UnderWay() || s.Wait.Reason == v1alpha1.WaitPaused ||
		meta.IsStatusConditionPresentAndEqual(s.Conditions, v1alpha1.ConditionReady, metav1.ConditionUnknown))
}

// checkWorkload corrects the state if the controller has not seen the newest workload.
func (s *State) checkWorkload(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) error {
	s.StaleNote = staleRefusalNote(r.Status.Conditions, len(v1alpha1.ValidateSpec(&r.Spec)) > 0)
	name := Kind(r) + " " + r.Spec.WorkloadRef.Name
	w, err := Read(ctx, c, r)
	if err != nil {
		return s.tolerate(name, err)
	}
	if isCurrent, err := s.describes(ctx, c, r, w); err != nil {
		return s.tolerate(name, err)
	} else if !isCurrent {
		s.setUnseen(ctx, c, fmt.Sprintf("generation %d of %s", w.GetGeneration(), name))
	}
	return s.checkConfigMaps(ctx, c, r, w)
}

// describes reports whether the status of r is about the template that the workload w has now.
func (s *State) describes(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, w *unstructured.Unstructured) (bool, error) {
	seen, release := r.Status.Workload, &r.Status.Release
	switch {
	case s.Subject.State == v1alpha1.ReasonWorkloadNotFound:
		return w.GetDeletionTimestamp() != nil, nil
	case seen.UID != w.GetUID():
		return false, nil
	case release.Stage == v1alpha1.StageAborted && release.FailedRevision != "" && !s.isRefused():
		// The generation proves nothing: scaling is not recorded, and a push during the rollback is.
		if has, err := hasRevision(ctx, c, w, release.FailedRevision); !apierrors.IsForbidden(err) {
			return has, err
		}
	}
	return seen.ObservedGeneration >= w.GetGeneration(), nil
}

// hasRevision reports whether the workload w is known to have the template of a revision.
func hasRevision(ctx context.Context, c client.Reader, w *unstructured.Unstructured, revision string) (bool, error) {
	if w.GetKind() == v1alpha1.KindStatefulSet {
		observed, _, _ := unstructured.NestedInt64(w.Object, "status", "observedGeneration")
		if observed == w.GetGeneration() {
			return objects.Text(w.Object, "status", "updateRevision") == revision, nil
		}
	} else if _, digest, err := Current(w); err == nil && (revision == template.Revision(digest) || revision == template.HexRevision(digest)) {
		return true, nil
	}
	stored, err := Template(ctx, c, w, revision) // Kubernetes has named the revision.
	if errors.Is(err, ErrGone) {
		return false, nil
	}
	return err == nil && template.Equal(typed(stored), templateOf(w)), err
}

// checkRing is like checkWorkload, for the StatefulSets that the user can reach.
func (s *State) checkRing(ctx context.Context, clusters Clusters, r *v1alpha1.CassandraRollout) error {
	s.StaleNote = staleRefusalNote(r.Status.Conditions, len(v1alpha1.ValidateCassandraSpec(&r.Spec)) > 0)
	for _, datacenter := range r.Status.Datacenters {
		c := clusters.Of(r, datacenter.Name)
		if c == nil || r.Spec.Datacenter(datacenter.Name) == nil {
			continue
		}
		for _, recorded := range datacenter.StatefulSets {
			set, name := &appsv1.StatefulSet{}, "StatefulSet "+recorded.Name
			err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: recorded.Name}, set)
			if s.Outcome == Failed && ptr.Deref(set.Spec.Replicas, 1) == 0 {
				continue // The controller records no template of an empty StatefulSet.
			}
			if err == nil && (set.Status.ObservedGeneration != set.Generation || set.Status.UpdateRevision != recorded.Revision) {
				s.setUnseen(ctx, clusters.Local(), "the newest template of "+name)
				return nil
			}
			if err = s.tolerate(name, err); err != nil && s.Outcome == Failed {
				break // The status already reports an unreachable region.
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// isRefused reports whether a problem keeps the controller from releasing any version.
func (s *State) isRefused() bool {
	return explain.Unable(s.Subject.State) || s.Subject.Wait.Reason == v1alpha1.WaitProblem
}

// setUnseen records that the status predates a change to a workload.
func (s *State) setUnseen(ctx context.Context, c client.Reader, change string) {
	// While a problem lasts, the controller records no change. But a Rollout's workload that was just read is not missing.
	isFound := s.Rollout != nil && s.Subject.State == v1alpha1.ReasonWorkloadNotFound
	if s.Outcome == Failed && s.isRefused() && !isFound && ReadLease(ctx, c).Outage(time.Now()) == "" {
		s.StaleNote = "waiting to see whether " + change + " starts a release"
		return
	}
	s.Outcome, s.StaleNote = Waiting, "the controller has not looked at "+change+" yet: if this persists, check that it is running"
}

// tolerate returns the error of reading a workload, unless the status alone has to do.
func (s *State) tolerate(workload string, err error) error {
	if client.IgnoreNotFound(err) == nil {
		return nil
	}
	err = explain.Cannot("tell whether the status describes the newest "+workload, err)
	if !apierrors.IsForbidden(err) {
		return err
	}
	s.Unverified, s.StaleNote = err, err.Error()
	return nil
}

// Outdated returns a warning if a newer status is due, and otherwise "".
func (s *State) Outdated() string {
	if s.StaleNote == "" || s.Outcome == Failed {
		return ""
	}
	return "This may be outdated: " + s.StaleNote + "."
}

// staleRefusalNote returns a note if a refusal may predate the object that it complains about, such as a
// template later in the same file. Only a Stalled refusal can depend on the spec alone.
func staleRefusalNote(conditions []metav1.Condition, invalidSpec bool) string {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	// Controllers that write Released also support readyWhen, which can mark any refusal as Stalled.
	final := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionStalled) &&
		(invalidSpec || meta.FindStatusCondition(conditions, v1alpha1.ConditionReleased) == nil)
	if ready == nil || !explain.IsRefusal(ready.Reason) || final {
		return ""
	}
	return ready.Reason + ", waiting to see whether that lasts"
}
