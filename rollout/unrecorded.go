package rollout

import (
	"context"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// unrecorded is the status of a rollback that cannot be written, for example because a policy refuses it. The rollback
// goes on from this copy, and each reconcile tries to write it. That is safe without a record: no effect gives the
// canary anything, and a successor advances past the fencing tokens that it finds.
type unrecorded struct {
	status v1alpha1.RolloutStatus
	// storedSeq is the number of the last status update that the API server has.
	storedSeq int64
}

// applyTo returns a Rollout with the unrecorded status. u may be nil.
func (u *unrecorded) applyTo(stored *v1alpha1.Rollout) *v1alpha1.Rollout {
	if u == nil {
		return stored
	}

	rollout := *stored
	rollout.Status = u.status
	return &rollout
}

// resumeUnrecorded returns the Rollout to decide on. A newer status in the API server replaces the unrecorded one.
func (m *memory) resumeUnrecorded(stored *v1alpha1.Rollout) *v1alpha1.Rollout {
	if m.unrecorded != nil && seq(stored) > m.unrecorded.storedSeq {
		m.unrecorded = nil
	}
	return m.unrecorded.applyTo(stored)
}

// keepUnrecorded lets a rollback go on after its status update has failed, and reports whether d is part of one.
func (o *observation) keepUnrecorded(d *decide.Decision) bool {
	next := unrecorded{status: o.stored.Status, storedSeq: seq(o.stored)}
	if d.Status != nil {
		next.status = *d.Status
	}
	if earlier := o.memory.unrecorded; earlier != nil {
		next.storedSeq = earlier.storedSeq
	}
	if next.status.Release.Stage != v1alpha1.StageRollingBack {
		return false
	}

	o.memory.unrecorded = &next
	o.setStored(next.applyTo(o.stored))
	d.Effects = slices.DeleteFunc(slices.Clone(d.Effects), func(e decide.Effect) bool { return e.Raise })
	return true
}

// lowerUnrecorded takes the weight from a canary that cannot serve, although the interruption of its step cannot be recorded.
func (r *Reconciler) lowerUnrecorded(ctx context.Context, o *observation, d *decide.Decision) error {
	if d.Status == nil || !d.Status.Record.Lowered {
		return nil
	}

	needsRecord := func(e decide.Effect) bool { return e.Kind != decide.EffectSetWeight || e.Raise }
	return r.act(ctx, o, slices.DeleteFunc(slices.Clone(d.Effects), needsRecord))
}
