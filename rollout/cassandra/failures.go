package cassandra

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/words"
)

// maxError is the length to which an error is clipped in a message.
const maxError = 512

// requestFailures tracks the failed requests of a ring, other than those of effects.
type requestFailures struct {
	// unreadSince is when reads began to fail, or zero.
	unreadSince time.Time
	// inspection holds the problems that the last checks found, and answer the last error in answering an Approval.
	inspection []string
	answer     error
	// recorded is the number of failures behind the last recorded decision.
	recorded int
}

// unread adds a Problem for a failed read that a rollback does not need.
func (o *observation) unread(err error) {
	p := decide.ReadFailed(words.Clip(err.Error(), maxError)+".", decide.CheckAccess)
	p.AllowsRollback = true
	o.add(p)
}

// readErrors returns an error for each failed read.
func (o *observation) readErrors() (errs []error) {
	for _, p := range o.input.Problems {
		if p.Unread {
			errs = append(errs, errors.New(p.Message))
		}
	}
	return errs
}

func (o *observation) countFailures() int { return len(o.readErrors()) + len(o.input.SideFailures) }

// addTo adds the failures of earlier reconciles to an observation that is otherwise complete.
func (f *requestFailures) addTo(o *observation) {
	o.input.SideFailures = append(o.input.SideFailures, f.inspection...)
	if f.answer != nil {
		o.input.SideFailures = append(o.input.SideFailures, "Weir cannot answer an Approval: "+words.Clip(f.answer.Error(), maxError))
	}
	o.input.FailuresChanged = o.countFailures() != f.recorded
}

// admit returns an error if d should be dropped, because it rests on reads that have only just failed. Such a
// decision would block the ring, which alerts people and fails syncs. A rollback does not wait, and neither do holds.
func (f *requestFailures) admit(ctx context.Context, o *observation, d *decide.Decision) error {
	err := errors.Join(o.readErrors()...)
	if err == nil {
		f.unreadSince = time.Time{}
		return nil
	}
	if f.unreadSince.IsZero() {
		f.unreadSince = o.input.Now
	}
	before := &o.owner.Status
	isBlocked := before.Wait.Reason == v1alpha1.WaitProblem || before.Wait.Reason == v1alpha1.WaitRegion
	if !isBlocked && !rollsBack(before, d.Status) && o.input.Now.Sub(f.unreadSince) < failingFor {
		return err
	}
	log.FromContext(ctx).Error(err, "Deciding without some objects")
	return nil
}

// rollsBack reports whether a decision begins or continues a rollback. after is nil if the status does not change.
func rollsBack(before, after *v1alpha1.CassandraRolloutStatus) bool {
	switch stage := before.Release.Stage; {
	case stage == v1alpha1.StageRollingBack:
		return true
	case after == nil || after.Release.Stage == stage:
		return false
	default:
		return after.Release.Stage == v1alpha1.StageRollingBack || after.Release.Stage == v1alpha1.StageAborted
	}
}
