package predecessor

import (
	"cmp"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Freeze returns the wait as a Freeze, because it stops a release in the same way. It returns nil for a nil Wait.
func (w *Wait) Freeze() *gate.Freeze {
	if w == nil {
		return nil
	}
	f, title := &gate.Freeze{Predecessor: &w.PredecessorStatus}, w.Title()
	which := func(text string) { f.WaitingFor = title + ", which " + text }
	until := func(event string) {
		f.WaitingFor, f.Event, f.End = event+", until "+words.Clock(w.Until), event, w.Until
	}
	switch w.State {
	case v1alpha1.PredecessorSettling:
		until("a possible push to " + title)
	case v1alpha1.PredecessorSoaking:
		until("the soak time after the promotion of " + title)
	case v1alpha1.PredecessorConnecting:
		which("Weir has not read yet")
	case v1alpha1.PredecessorNotPushed:
		which("has not received " + w.match.name() + " yet")
		if w.match.changeRef != "" {
			f.Reason = "Weir compares the annotation " + v1alpha1.ChangeRefAnnotation + " of both workloads"
		}
	case v1alpha1.PredecessorWaiting:
		if w.cause == v1alpha1.ReasonWaitingForPredecessor {
			which("waits for its own predecessor")
		} else {
			which("has the state " + cmp.Or(words.Plain(w.cause), "Unknown"))
		}
	case v1alpha1.PredecessorReleasing:
		which("is releasing a version")
	case v1alpha1.PredecessorRolledBack:
		which("has rolled back its version")
		f.Remedy = "Revert the whole change, or fix or retry the version of " + title
	case v1alpha1.PredecessorDegraded:
		which("is degraded")
	case v1alpha1.PredecessorOverdue:
		which("has not received " + w.match.name() + " in " + words.Span(overdueAfter))
		f.Remedy = "Push the same change to both workloads, with the same annotation " + v1alpha1.ChangeRefAnnotation
	case v1alpha1.PredecessorAbandoned:
		which(w.match.fate() + " " + w.match.name())
		f.Remedy = "Revert this version, or push " + w.match.fix(title)
	case v1alpha1.PredecessorNotFound:
		which("does not exist")
		f.Remedy = "Create it in the same namespace, or correct spec.releaseAfter"
	case v1alpha1.PredecessorUnreachable:
		which("Weir cannot read")
		f.Reason = words.Capitalize(words.Clip(w.cause, words.MaxNote/2))
	case v1alpha1.PredecessorCycle:
		which("waits for this Rollout in turn")
		f.Reason, f.Remedy = "The entries of spec.releaseAfter form a cycle"+words.Because(w.cause), "Remove one entry of the cycle from spec.releaseAfter"
	}
	return f
}

// name names the change in messages.
func (m *match) name() string {
	const maxRef = 64
	switch {
	case m.images != "":
		return "the same images"
	case m.changeRef != "":
		return "change " + strconv.Quote(words.Clip(words.Plain(m.changeRef), maxRef))
	default:
		return "its new version"
	}
}

// fate says how the predecessor has abandoned the change.
func (m *match) fate() string {
	switch {
	case m.isReverted, m.push.Withdrawn:
		return "has reverted"
	case m.push.Degraded:
		return "stayed degraded with"
	default:
		return "never promoted"
	}
}

// fix names the push that ends the wait for a change that the predecessor has abandoned.
func (m *match) fix(predecessor string) string {
	switch {
	case m.changeRef != "":
		return "a fix to both workloads with the same new value of the annotation " + v1alpha1.ChangeRefAnnotation
	case m.isReverted && m.images == "" && m.push.ImagesHash != "":
		return "a fix with a new image to " + predecessor
	default:
		return "a fix to both workloads"
	}
}
