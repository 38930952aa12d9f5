package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A strategy manages the pods of a workload. The stages decide what happens and when; the strategy
// turns that into effects. Its methods may be repeated, and may set what the decision waits for.
type strategy interface {
	// observe returns the role of each pod group under the current status. It adds no effects.
	observe() workload
	// settle runs between releases. It keeps the stable revision up to date, and reports whether a new
	// template is held and ready to be released.
	settle() bool
	// hold keeps the workload from rolling out its template, and reports whether the stage may continue.
	hold(purpose holdPurpose) bool
	// resume ends the hold, so that the workload rolls out a revision by itself: that of its template, or
	// stable. The former happens only if the workload still has the given number of replicas.
	resume(revision string, replicas int32, why string)
	// size sets the number of canary pods. It writes the fencing token even if the number is unchanged.
	size(pods int32, why string)
	// promote makes the workload run the canary's revision, and calls finishAdopting when that is done. If
	// that takes a rolling update, it also runs the Promoting stage.
	promote()
	// discard removes part of a release, and reports whether the stage may continue.
	discard(scope discardScope) bool
	podReplacer
}

// A podReplacer replaces pods by others of the same revision.
type podReplacer interface {
	// replaceBrokenPod replaces the canary's oldest pod whose injected container is broken.
	replaceBrokenPod()
	// maintain runs after the stages. It replaces the stable pods that are older than status.release.restartAt,
	// and does what else the pods need in any stage.
	maintain()
}

func newStrategy(d *decider) strategy {
	if d.in.Rollout.Spec.IsStatefulSet() {
		return &statefulSet{decider: d, set: &d.in.StatefulSet}
	}
	if needsReplacingSets(d.in) {
		return replacingSets{replicaSets{d}}
	}
	return replicaSets{d}
}

// anyReplicas makes resume ignore the number of replicas.
const anyReplicas = -1

type holdPurpose int

const (
	holdForRelease     holdPurpose = iota // Also remove all revisions but stable, the canary and a fallback.
	holdForRollback                       // Only hold the template.
	holdAsFailed                          // Also mark the template as rolled back.
	holdWhileWaiting                      // Make sure that a scale-up from zero starts stable.
	holdDespiteProblem                    // Hold future templates, although no release can start.
	holdAtStep                            // Undo what scaling has given the canary of the shared replicas beyond its step.
)

type discardScope int

const (
	discardAllCanaries       discardScope = iota // What the workload has of the canaries of this and earlier releases.
	discardBypass                                // Pods of a rolled-back revision that the workload started itself.
	discardRevived                               // An older revision that the held workload has started instead of stable.
	discardInterruptedUpdate                     // The next pods of a rolling update that was held midway.
	discardHandover                              // The marks that promote has left on the workload.
	discardPlaces                                // The places that the canary has taken from stable pods.
)

// podGroup describes the pods of one revision.
type podGroup struct {
	Set
	// ByWeir is true if Weir controls the number of pods, and ByWorkload if the workload does.
	ByWeir, ByWorkload bool
	// HasSurge is true if the additional pod of a restart serves for a missing one. For stable, Available counts it.
	// A canary keeps its traffic and may be the fallback, but it needs its own pods to go on.
	HasSurge bool
	// Blocker is the wait for a pod of another group, if that is the Obstacle.
	Blocker *Waiting
}

// These methods report false for a nil group.
func (g *podGroup) wantsPods() bool           { return g != nil && g.Size > 0 }
func (g *podGroup) lacksPods() bool           { return g != nil && g.Available < g.Size }
func (g *podGroup) isUp() bool                { return g != nil && (g.Available > 0 || g.HasSurge) }
func (g *podGroup) serves() bool              { return g.wantsPods() && g.isUp() }
func (g *podGroup) hasToken(least int64) bool { return g != nil && g.Stamp >= least }

// orEmpty returns a group without pods in place of nil.
func (g *podGroup) orEmpty() *podGroup { return cmp.Or(g, &podGroup{}) }

func (s *Set) hasPods() bool { return s.Size > 0 || s.Pods > 0 }

// active reports whether the workload wants pods in the group.
func (g *podGroup) active() bool { return g.ByWorkload && g.Size > 0 }

// podGroups returns the pod groups of an input, in the input's order.
func podGroups(in *Input) []*podGroup {
	groups, r, st := make([]*podGroup, len(in.Sets)), &in.Restart, &in.Rollout.Status
	isCurrent := r.Surge == st.Stable.Revision || r.Surge == st.Canary.Revision && st.Release.Cause == ""
	isStableUp := func(s Set) bool { return s.Hash == st.Stable.Revision && s.Available > 0 }
	mayServe := r.SurgeAvailable && (isCurrent || !slices.ContainsFunc(in.Sets, isStableUp))
	for i := range in.Sets {
		s := &in.Sets[i]
		g := &podGroup{Set: *s, ByWeir: s.Owner == OwnerWeir, ByWorkload: s.Owner == OwnerTarget}
		g.HasSurge = mayServe && g.Hash == r.Surge && g.lacksPods()
		g.Available += g.stableSurge(st)
		groups[i] = g
	}
	return groups
}

// stableSurge returns 1 if g is stable and an additional pod serves for it, and 0 otherwise.
func (g *podGroup) stableSurge(st *v1alpha1.RolloutStatus) int32 {
	if g.HasSurge && g.Hash == st.Stable.Revision {
		return 1
	}
	return 0
}

// workload is a strategy's report to the stages. Each pointer is nil or points into decider.groups.
type workload struct {
	stable, canary  *podGroup
	bypass          *podGroup // pods of the canary's template that the workload started itself
	sole            *podGroup // the active group, if there is exactly one; it need not be stable
	busiest         *podGroup // the active group with the most available pods, if it has any
	replacement     *podGroup // busiest, if stable is gone or scaled to zero
	active          int       // number of active groups
	available       int32     // available canary pods
	stableAvailable int32     // available stable pods, or 0 while they are too few to take over from a fallback
	updated         int32     // canary pods that only a rollback takes back
	begun           int32     // like updated, but with the pods that are down and will get the template
	unfinished      string    // what a promotion waits for although all pods are available
	keepsServing    bool      // updated pods stay although their release has ended
	canQueue        bool      // the release can go on behind a newer template, whatever else the workload runs
	keepsOnlyPod    bool      // the step waits for a second replica
	handedOver      bool      // the workload controls the canary's pods, or is about to
	held            bool      // the template is held, by Weir or by a user
	mayRoll         bool      // neither a hold nor a handover keeps the workload from rolling out its template
	needsCleanup    bool      // pods or marks of a release remain
	pausedByOthers  bool      // a user or another tool has paused the workload
	pauseWait       Waiting   // the wait for its end, or the zero value
}

// newWorkload fills in the fields that follow from pod counts alone.
func newWorkload(groups []*podGroup, stable, canary, bypass *podGroup) workload {
	w := workload{stable: stable, canary: canary, bypass: bypass}
	for _, g := range filter(groups, (*podGroup).active) {
		w.active, w.sole = w.active+1, g
		if g.Available > w.busiest.orEmpty().Available {
			w.busiest = g
		}
	}
	if w.active != 1 {
		w.sole = nil
	}
	w.available, w.stableAvailable = canary.orEmpty().Available, stable.orEmpty().Available
	if !stable.wantsPods() {
		w.replacement = w.busiest
	}
	return w
}

// isTemplateHeld reports whether the workload keeps its template from any of its pods.
func isTemplateHeld(in *Input) bool { return in.Target.Paused || in.StatefulSet.Partition > 0 }

// podsToGo returns how many pods have yet to become available or to go, until only wantedRevision runs.
func podsToGo(in *Input, st *v1alpha1.RolloutStatus) int32 {
	wanted, n := wantedRevision(in, st), in.Target.Replicas
	for i := range in.Sets {
		if s := &in.Sets[i]; s.Revision == wanted {
			n -= s.Available
		} else {
			n += s.Pods
		}
	}
	for i := range in.StatefulSet.Pods {
		if p := &in.StatefulSet.Pods[i]; p.isToGo(in, st) {
			n++
		} else if p.Available {
			n--
		}
	}
	return n + int32(len(in.StatefulSet.Condemned))
}

// countAvailable returns the number of available pods, and of those that make up for a missing stable pod. A
// canary behind a traffic split does so only for its share.
func countAvailable(in *Input) (available, serving int32) {
	if in.Rollout.Spec.IsStatefulSet() {
		for p := range in.StatefulSet.all {
			if p.Available {
				available++
			}
		}
		return available, available
	}
	st := &in.Rollout.Status
	for _, s := range podGroups(in) {
		if available += s.Available; s.Owner != OwnerWeir || s.Hash == st.Record.StandIn {
			serving += s.Available
		}
	}
	if weight := AllowedWeight(st); st.Traffic.Provider == v1alpha1.ProviderKubernetes || weight == v1alpha1.FullWeight || serving > 0 && 2*weight >= v1alpha1.FullWeight {
		return available, available
	}
	return available, serving
}

// isToGo reports whether a pod has yet to be replaced.
func (p *Pod) isToGo(in *Input, st *v1alpha1.RolloutStatus) bool {
	return p.UID != "" && (p.Revision != wantedRevision(in, st) || isRepairing(st) && p.Revision == st.Stable.Revision && NeedsRestart(st, p.Created, p.Started))
}

func availableIn(groups []*podGroup) (pods int32) {
	for _, g := range groups {
		pods += g.Available
	}
	return pods
}
