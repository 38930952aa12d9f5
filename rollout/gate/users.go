package gate

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// usersShownAfter is how long a step lacks users before that is worth a status update. The first scrape usually ends it.
const usersShownAfter = time.Minute

// lacksUsers reports whether the canary has to serve more users before the step may end.
func (s *Step) lacksUsers() bool {
	return s.Terms.NeedsUsers && s.Verdict != nil && s.Verdict.MissingUsers > 0
}

// awaitsOnlyUsers reports whether the lack of users is all that is wrong. That is nobody's fault, so no timeout runs.
func (s *Step) awaitsOnlyUsers() bool {
	if !s.lacksUsers() || s.ShareOff != "" {
		return false
	}

	v := s.Verdict
	looksHarmful := v.LooksWorse || v.IsIdle() || v.IsDeclining()

	return meets(v.Step, v1alpha1.RequireNoFailure) && !looksHarmful
}

// awaitUsers makes g wait for users. before is the recorded gate, or nil.
func (s *Step) awaitUsers(out *Standing, g *Gate, before *v1alpha1.GateStatus) {
	g.State = v1alpha1.GateWaiting
	g.AskedAt = s.askedAt(before)

	shownAt := s.firstSamples().Add(min(usersShownAfter, s.Terms.Timeout/2))
	if s.Now.Before(shownAt) || s.Verdict.Samples.AreMissing() {
		out.wakeAt(shownAt)
		g.Message = "needs more evidence"
		g.Wait = Wait{Reason: WaitAnalysis, Message: "analysis " + string(s.Terms.Require)}
		return
	}

	// Users who have just returned do not count yet, so the canary may have served more.
	judged := fmt.Sprintf("Weir has judged %d of %d requests or jobs", evidence.MinUsers-s.Verdict.MissingUsers, evidence.MinUsers)
	g.Reason = v1alpha1.GateNoUsers
	g.Message = "waits for users: " + judged
	g.Wait = Wait{
		Reason:  WaitAnalysis,
		Message: "users: " + judged,
		Cause:   judged + ", and continues by itself a few minutes after they come",
	}
}

// resumedAfterUsers returns the start of the timeout for a gate that has waited for users since begin. The wait counts
// as the soak time of an unproven step, and no further.
func (s *Step) resumedAfterUsers(begin time.Time) *metav1.Time {
	latest := s.Now.Add(-min(ImpliedHold, s.Terms.Timeout/2))
	if begin.After(latest) {
		return Second(begin)
	}

	return Second(latest)
}

// AwaitsUsers reports whether a step waits for the canary to serve users, which may take all night.
func AwaitsUsers(gates []Gate) bool {
	return slices.ContainsFunc(gates, func(g Gate) bool { return g.Reason == v1alpha1.GateNoUsers && g.Wait.Reason == WaitAnalysis })
}
