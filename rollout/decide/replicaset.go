package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// replicaSets is the strategy that runs the canary in its own ReplicaSet next to a paused Deployment,
// and promotes it by handing that ReplicaSet over to the Deployment.
type replicaSets struct {
	*decider
	// The ReplicaSets behind the pod groups stable, canary and bypass. Each may be nil.
	stableSet, canarySet, bypassSet *Set
}

func (rs *replicaSets) observe() workload {
	rs.classifySets()
	t := &rs.in.Target
	w := newWorkload(rs.groups, rs.group(rs.stableSet), rs.group(rs.canarySet), rs.group(rs.bypassSet))
	w.handedOver = w.bypass != nil || w.canary != nil && (w.canary.ByWorkload || rs.canarySet.Labelled && !rs.canarySet.Attached)
	w.held, w.mayRoll = t.Paused, !t.Paused && !t.Vetoed
	w.needsCleanup = t.Vetoed || slices.ContainsFunc(rs.in.Sets, func(s Set) bool { return s.Owner == OwnerWeir || s.Vetoed })
	if rs.isPausedByOthers() {
		w.pausedByOthers, w.pauseWait = true, rs.resumeWait()
	}
	return w
}

func (rs *replicaSets) classifySets() {
	rs.stableSet, rs.canarySet, rs.bypassSet = nil, nil, nil
	canary, adopting := rs.st.Canary.Revision, rs.stage == v1alpha1.StageAdopting
	var idle *Set
	for i := range rs.in.Sets {
		s := &rs.in.Sets[i]
		if s.Owner == OwnerTarget && s.Hash == rs.st.Stable.Revision && rs.stableSet == nil {
			rs.stableSet = s
		}
		switch {
		case canary == "" || s.Revision != canary:
		case s.Hash != canary && s.active():
			rs.bypassSet = s
		case s.Hash != canary:
			if s.Owner == OwnerTarget && idle == nil {
				idle = s
			}
		case s.Owner == OwnerTarget && s.Size == 0 && !adopting && !s.Attached:
			// This is an old ReplicaSet from an earlier release of the same template.
		default:
			rs.canarySet = s
		}
	}
	if adopting && rs.canarySet == nil && rs.bypassSet == nil {
		// The Deployment rolled out the template by itself and was then scaled to zero.
		rs.bypassSet = idle
	}
}

// group returns the pod group of a ReplicaSet of the input, or nil if s is nil.
func (rs *replicaSets) group(s *Set) *podGroup {
	for i := range rs.in.Sets {
		if s == &rs.in.Sets[i] {
			return &rs.groups[i]
		}
	}
	return nil
}

func (s *Set) active() bool { return s.Owner == OwnerTarget && s.Size > 0 }

func (rs *replicaSets) size(pods int32, why string) {
	switch c := rs.canarySet; {
	case c == nil:
		rs.do(Effect{Kind: EffectCreateCanary, Revision: rs.st.Canary.Revision, Size: pods, Raise: true, Why: why})
	case c.Size == pods:
		rs.do(Effect{Kind: EffectFenceCanary, Name: c.Name, Revision: c.Hash, Why: why})
	default:
		rs.do(Effect{Kind: EffectScaleCanary, Name: c.Name, Revision: c.Hash, Size: pods, Raise: pods > c.Size, Why: why})
	}
}

func (rs *replicaSets) maintain() {
	if rs.st.Release.RestartAt != nil {
		rs.restart()
	}
}

// restart evicts a ready pod only while all others are available, plus a surge pod if maxUnavailable is 0.
func (rs *replicaSets) restart() {
	r, s, at := &rs.in.Restart, rs.stableSet, rs.st.Release.RestartAt
	held := rs.unmanaged || rs.deleting || rs.stage == v1alpha1.StagePromoting || rs.stage == v1alpha1.StageAdopting
	deferred := held || rs.st.Record.RestartDeferred
	if !rs.in.Fresh {
		if !deferred || s == nil || s.Available < max(s.Size, 1) {
			rs.needLive = rs.needLive || rs.st == rs.old && len(rs.effects) == 0
		}
		return
	}
	if !deferred && (s == nil || s.Available >= s.Size || r.Pod != "" && !r.PodReady || rs.in.Now.Before(at.Time)) { // A pod that becomes available causes an event.
		rs.wake(rs.in.Now.Add(min(max(restartInterval, rs.in.Now.Sub(at.Time)/20), problemInterval)))
	}
	if !at.Equal(rs.old.Release.RestartAt) || rs.st.Stable.Revision != rs.old.Stable.Revision {
		return // The pods were read for an older status.
	}
	if !rs.awaitTime(at.Time) {
		return // A pod that is created now would count as old.
	}
	full := s != nil && min(s.Available, r.Ready) >= s.Size
	switch {
	case r.Surge != "" && (deferred || s == nil || r.Surge != s.Hash || r.Pod == "" && full):
		rs.do(Effect{Kind: EffectDeleteSurge, Why: "the restart needs no additional pod"})
	case s == nil || r.Pod == "":
		if r.Surge == "" {
			rs.endRestart()
		}
	case !held:
		rs.replacePod(full, deferred)
	}
}

// replacePod takes the next step toward replacing an old stable pod. full is true if all stable pods
// are available. If deferred is true, pods that serve stay.
func (rs *replicaSets) replacePod(full, deferred bool) {
	r, s, spare := &rs.in.Restart, rs.stableSet, rs.in.Target.MaxUnavailable > 0
	switch at := rs.st.Release.RestartAt; {
	case s.Available == 0 && s.Restarted.Before(at.Time):
		rs.do(Effect{Kind: EffectRestart, Name: s.Name, Revision: s.Hash, Why: "no stable pod serves"})
	case !r.PodReady || full && !deferred && (r.SurgeAvailable || spare):
		rs.do(Effect{Kind: EffectEvict, Name: r.Pod, Revision: s.Hash, Why: "it is older than the restart"})
	case !deferred && !spare && r.Surge == "":
		rs.do(Effect{Kind: EffectCreateSurge, Name: s.Name, Revision: s.Hash, Why: "the restart must not take capacity away"})
	}
}
