package inspect

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// PushState says how far the controller has come with the latest push.
type PushState int

// Values of PushState.
const (
	// PushKnown means that the status describes the pushed version, or that Weir releases nothing for now.
	PushKnown PushState = iota
	// PushUnseen means that the status does not name the workload's template yet.
	PushUnseen
	// PushOfConfig means that a versioned ConfigMap has changed, which is not part of the template yet.
	PushOfConfig
	// PushAfterRelease means that the version begins once the latest release, which is ending, is over.
	PushAfterRelease
)

// A Push is the newest version of a Rollout's workload.
type Push struct {
	State PushState
	// ID changes with the next push, but not with Weir's own writes.
	ID string
	// At is when the template was written.
	At time.Time
}

// ReadPush compares the status of r with its workload. If the workload cannot be read, it goes by the status
// alone, and returns only a State.
func ReadPush(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) Push {
	w, err := Read(ctx, c, r)
	if err != nil {
		return Push{State: pushStateOfStatus(&r.Status)}
	}

	t := templateOf(w)
	push := Push{State: pushState(ctx, c, r, w), ID: template.NewSeen(t, template.Stamp{}).Template, At: template.WrittenAt(w)}

	names := template.ListedConfigMaps(r.Spec.VersionedConfigMaps, &t.Spec)
	sources, err := template.ReadSources(ctx, c, r.Namespace, names)
	if err != nil || len(names) == 0 {
		return push
	}
	content := sources.Hash(r.Spec.WorkloadRef)
	push.ID += content
	if push.State == PushKnown && content != template.SeenOf(w).Sources {
		push.State = PushOfConfig
	}
	return push
}

// IsSuperseded reports whether a release is being rolled back to make way for the next one.
func IsSuperseded(release *v1alpha1.ReleaseStatus) bool {
	return release.Stage == v1alpha1.StageRollingBack && release.Cause == v1alpha1.CauseSuperseded
}

// pushStateOfStatus returns what the status alone shows of a push.
func pushStateOfStatus(st *v1alpha1.RolloutStatus) PushState {
	switch {
	case IsSuperseded(&st.Release):
		return PushAfterRelease
	case st.Release.Cause == v1alpha1.CauseSuperseded && st.Next.Revision == "": // The next release is about to begin.
		return PushUnseen
	default:
		return PushKnown
	}
}

// pushState returns the state of the template that the workload w has.
func pushState(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, w *unstructured.Unstructured) PushState {
	st, release := &r.Status, &r.Status.Release

	// The generation alone proves too little: the controller does not record every scaling, and it records a
	// push before its release begins.
	isObserved := st.Workload.ObservedGeneration >= w.GetGeneration()
	unless := func(state PushState, revisions ...string) PushState {
		for _, revision := range revisions {
			if revision == "" {
				continue
			}
			has, err := hasRevision(ctx, c, w, revision)
			if has || err != nil && isObserved {
				return PushKnown
			}
		}
		return state
	}

	switch {
	case st.Stable.Revision == "", explain.SubjectOf(r).IsLetGo:
		return PushKnown
	case release.IsAbortable() && isObserved:
		return PushKnown
	case release.IsAbortable():
		return unless(PushUnseen, st.Canary.Revision, release.QueuedRevision)
	case IsSuperseded(release):
		return PushAfterRelease
	case release.Stage == v1alpha1.StageRollingBack:
		return unless(PushAfterRelease, st.Canary.Revision, release.FailedRevision, st.Stable.Revision)
	case release.Stage.UnderWay():
		return unless(PushAfterRelease, st.Canary.Revision)
	case r.Spec.Paused:
		return PushKnown
	default:
		return unless(PushUnseen, st.Next.Revision, release.FailedRevision, st.Stable.Revision)
	}
}
