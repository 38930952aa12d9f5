package decide

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// CheckAccess is the remedy for a request that keeps failing.
const CheckAccess = "Check the API server and Weir's permissions."

// ReadFailed returns the Problem for a read that has failed. why must end with a period.
func ReadFailed(why, remedy string) Problem {
	return Problem{Reason: v1alpha1.ReasonBlocked, Unread: true, Message: "Weir " + why, cause: "Weir " + why}.WithRemedy(remedy)
}

// forbids reports whether p keeps a running node from a kind of restart. A node that refuses Weir does not
// forbid its own rollback.
func (p Problem) forbids(purpose v1alpha1.RestartPurpose) bool {
	return purpose != v1alpha1.RestartRollback || !p.OfNode && !p.AllowsRollback
}

// failure returns the message of p without the remedy that all failed requests share.
func (p Problem) failure() string {
	if p.remedy == CheckAccess {
		return p.cause
	}
	return p.Message
}

func (p Problem) isUnread() bool { return p.Unread }

// mayBeInSpec reports whether p blocks a rollback, and an edit of the spec may be the remedy.
func (p Problem) mayBeInSpec() bool { return !p.Unread && !p.AllowsRollback }

// hidesSets reports whether the input may lack StatefulSets, or what else is needed to let go of them.
func (p Problem) hidesSets() bool { return p.Unread && !p.AllowsRollback }

// awaitProblem waits for the first problem that matches, and reports whether there is one.
func (d *decider) awaitProblem(matches func(Problem) bool) bool {
	at := slices.IndexFunc(d.problems, matches)
	if at >= 0 {
		d.waiting = problemWait(d.problems[at].Message)
	}
	return at >= 0
}

// awaitReads reports a failed read during a release even while a node is away, because it may hide an abort.
func (d *decider) awaitReads() {
	before := d.waiting
	if d.stage() == v1alpha1.StageProgressing && before.reason != WaitProblem && d.lost() == nil && d.awaitProblem(Problem.isUnread) {
		d.waiting.note(words.Join(" ", before.headline()+".", before.detail))
	}
}

// holdUnread holds the StatefulSets of a stopped release that could not be listed, if their cluster answers.
// A partition may still be lowered.
func (d *decider) holdUnread() {
	if d.stage() != v1alpha1.StageRollingBack {
		return
	}
	for _, dc := range d.st.Datacenters {
		if !slices.ContainsFunc(d.problems, func(p Problem) bool { return p.Lost == dc.Name && p.Answered }) {
			continue
		}
		for i := range dc.StatefulSets {
			if k := &dc.StatefulSets[i]; dc.Name == d.st.Datacenter || d.isRestartingIn(setName{dc.Name, k.Name}) {
				d.do(Effect{Kind: EffectHold, Datacenter: dc.Name, Set: k.Name, Partition: Held, Why: "the release has ended"})
			}
		}
	}
}

func (d *decider) isRestartingIn(set setName) bool {
	r := d.st.Restarting
	return r != nil && setOf(r.Datacenter, r.Pod) == set
}

// noteFailures adds the failed requests that w does not mention.
func (d *decider) noteFailures(w *wait) {
	failures := slices.Clone(d.in.SideFailures)
	for i := range d.in.Problems {
		if p := &d.in.Problems[i]; p.Lost == "" && p.Unread {
			failures = append(failures, p.failure())
		}
	}
	for _, failure := range failures {
		if !strings.Contains(w.message(), failure) {
			w.note(words.Sentence(failure))
			w.remedy = cmp.Or(w.remedy, CheckAccess)
		}
	}
}
