package sim

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
	"github.com/weir-dev/weir/rollout/statustest"
)

// reconciler models one controller process.
type reconciler struct {
	*faults.Process
	env *environment

	// read and pods are what the decision is based on. Effects are based on rollout, which has version at.
	read    set
	pods    [maxReplicas]decide.Pod
	rollout *v1alpha1.Rollout
	at      faults.Version

	groups   []decide.Set
	fleet    decide.Fleet
	chain    chain.View
	verdict  gate.Verdict
	memory   decide.Memory
	versions versioning.Memory
	decision decide.Decision
	effect   int
	// nextMemory replaces memory once the decision is recorded.
	nextMemory decide.Memory
	// last is the view of the last decision. idle counts the decisions on it that have written nothing.
	last faults.View
	idle int
	// checked is what Check saw.
	checked struct {
		set       faults.Version
		pod       pod
		othersUp  bool
		takedowns int
	}
}

func (r *reconciler) Exists(v faults.Version) bool { return *r.env.rollout.At(v) != nil }
func (r *reconciler) Reads(faults.Kind) bool       { return true }
func (r *reconciler) More() bool                   { return r.effect < len(r.decision.Effects) }

// Decide calls the core, which needs live reads for a StatefulSet.
func (r *reconciler) Decide(fresh bool) faults.Step {
	env, rollout := r.env, *r.env.rollout.At(r.View[faults.Owner])
	switch {
	case rollout == nil:
		r.WakeAt = time.Time{}
		return faults.Resting
	case fresh:
	case r.idle > 0 && r.View == r.last && (r.WakeAt.IsZero() || r.Clock().Before(r.WakeAt)):
		return faults.Resting // Neither a watch nor a timer has fired.
	default:
		return faults.Reading
	}
	r.rollout, r.at, r.read, r.effect = rollout, r.View[faults.Owner], *env.set.At(r.View[kindSet]), 0
	r.fleet = env.fleet
	in := r.observe()
	env.mutateInput(&in)
	r.decision = decide.Decide(in)
	d := &r.decision
	env.mutateDecision(&in, d)
	env.decisions++
	env.checkMessages(d)
	r.checkVersions(&in, d)
	r.chain.Decided(env.member, &in, d)
	env.checkStopped(r)
	r.checkOutageEvent()
	if r.View != r.last {
		r.idle = 0
	}
	if r.idle++; d.Status != nil || len(d.Effects) > 0 {
		r.idle = 0
	}
	r.last, r.nextMemory, r.WakeAt = r.View, r.memory.After(&in, d), d.WakeAt
	if !d.PollAt.IsZero() && (r.WakeAt.IsZero() || d.PollAt.Before(r.WakeAt)) {
		r.WakeAt = d.PollAt
	}
	if env.Tracing() {
		env.Log("%s decides on %s, partition %d, and waits (%s): %s", r.Term, env.picture(), r.read.partition, d.Waiting.Reason, d.Waiting.Message)
	}
	if d.Status != nil {
		return faults.Recording
	}
	r.memory = r.nextMemory
	return faults.Checking
}

func uidOf(p *pod) types.UID { return types.UID(strconv.Itoa(int(p.uid))) }

// observe builds the core's input. The pods are read after the StatefulSet.
func (r *reconciler) observe() decide.Input {
	env, s := r.env, &r.read
	t := decide.Target{
		UID: s.uid, Generation: s.generation, ObservedGeneration: s.observed, Revision: s.template.String(), Core: s.template.core().String(),
		HasRestartMark: s.template > versions, Replicas: s.replicas, MaxUnavailable: max(1, env.cfg.MaxUnavailable),
		MinReady: env.cfg.MinReady, Label: s.label, ChangeRef: s.changeRef, Hold: v1alpha1.HoldAdmissionPolicy,
	}
	t.VersionHash, t.RestartMarks = env.hashes(s.template)
	t.RestartRequest = env.restartRequest
	pruned := env.isPruned(r.rollout.Status.Stable.Revision)
	isNamed := slices.Contains(env.history, s.template) || pruned && s.template == env.saved // Package workload also reads the copy.
	if s.observed < s.generation && !isNamed {
		t.Revision = decide.PendingRevision
	}
	if s.rolledBack.String() == t.Revision {
		t.PausedBy = v1alpha1.PausedByRollback
	}
	if env.cfg.Validating {
		t.Hold = v1alpha1.HoldPaused
	}
	if env.cfg.SharedConfig && env.cfg.Mutant != ignoresConfig && r.rollout.Status.Stable.Revision != "" {
		t.ConfigSharedSince = faults.Epoch.Add(s.pushed)
	}
	list := r.pods[:0]
	for i := range int32(maxReplicas) {
		if p := &env.pods.Live()[i]; p.uid != 0 {
			list = append(list, decide.Pod{
				Name: podNames[i], UID: uidOf(p), Revision: cmp.Or(p.label().String(), decide.RolledBackRevision), Created: faults.Epoch.Add(p.created),
				Ready: p.ready, Available: env.isAvailable(p), Terminating: p.terminating, Token: p.token, Started: faults.Epoch.Add(cmp.Or(p.restarted, p.created)),
			})
			if p.ready {
				list[len(list)-1].AvailableAt = faults.Epoch.Add(p.changed + env.cfg.MinReady)
			}
			if p.terminating {
				list[len(list)-1].Deleted = faults.Epoch.Add(max(p.due, p.changed))
			}
		} else if i < s.replicas {
			list = append(list, decide.Pod{Name: podNames[i]})
		}
	}
	r.groups = r.groups[:0]
	for _, revision := range env.history {
		r.groups = append(r.groups, r.describe(revision))
	}
	if pruned {
		r.groups = append(r.groups, r.describe(env.saved))
	}
	in := decide.Input{
		Now: r.Clock(), Term: r.Term, Fresh: true, Rollout: r.rollout, Provider: v1alpha1.ProviderKubernetes, Target: t, Sets: r.groups,
		StatefulSet: decide.StatefulSet{
			Partition: s.partition, CurrentRevision: s.current.String(), Counted: s.pods, CountedUpdated: s.updated, CountedReady: s.ready, Token: s.token,
			Pods: list[:s.replicas], Condemned: list[s.replicas:], StablePruned: pruned, PinnedRevision: s.pin.template.String(), PinnedFrom: s.pin.from,
		},
		Memory: r.memory, Approvals: *env.approvals.At(r.View[kindApprovals]), Verdict: r.analyze(list[:s.replicas]), Fleet: r.fleet, Health: r.health(),
	}
	if env.isRenamed {
		in.Successor = name
	}
	if env.cfg.Versioned {
		r.versions.Observe(&in, env.configFault)
	}
	r.chain.Observe(env.member, &in)
	return in
}

// isPruned reports whether only Weir's copy of a revision is left.
func (env *environment) isPruned(revision string) bool {
	return env.saved != 0 && env.saved.String() == revision && !slices.Contains(env.history, env.saved)
}

// describe returns what the pods of a revision show.
func (r *reconciler) describe(t template) decide.Set {
	env := r.env
	g := decide.Set{Name: t.String(), Revision: t.String(), Hash: t.String(), Core: t.core().String()}
	g.VersionHash, g.RestartMarks = env.hashes(t)
	latest, oldest := -time.Hour, env.elapsed()
	for i := range r.read.replicas {
		p := &env.pods.Live()[i]
		switch {
		case !p.exists() || p.label() != t:
			continue
		case env.isAvailable(p):
			latest = max(latest, p.changed+env.cfg.MinReady)
			continue
		case p.crashed:
			g.Faltering, g.Crash = true, &decide.Crash{Pod: podNames[i], Container: "main", Restarts: 3, Reason: "CrashLoopBackOff"}
		case p.ready: // Each pod that becomes ready counts as progress.
			g.Starting, latest = true, max(latest, p.changed)
		case p.due != 0:
			g.Starting = true
		case env.cfg.Quality[t.core()] == stuck:
			g.Stuck = "the image does not exist"
		default:
			g.Obstacle = cmp.Or(g.Obstacle, "the node of "+podNames[i]+" to recover")
		}
		oldest = min(oldest, p.created)
	}
	if g.Starting || g.Faltering || g.Stuck != "" || g.Obstacle != "" {
		latest = max(latest, oldest)
	}
	g.Stalled = faults.Epoch.Add(latest)
	return g
}

// comparisonStart returns since when the controller would compare the pods that r has read, or zero.
func (r *reconciler) comparisonStart(pods []decide.Pod) time.Time {
	release := &r.rollout.Status.Release
	switch {
	case !r.env.cfg.Analysis || !release.Stage.GoesUp():
		return time.Time{}
	case release.VerifiedAt != nil:
		return release.VerifiedAt.Time
	}

	errors := metrics.Template{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Type: v1alpha1.MetricRatio}}}}
	request, ok := analysis.NewRequest(r.rollout, []metrics.Template{errors}, analysis.Observation{StatefulPods: pods, Now: r.Clock()})
	if !ok {
		return time.Time{}
	}
	return request.Start
}

// analyze returns a verdict once the comparison has run for half of a soak time.
func (r *reconciler) analyze(pods []decide.Pod) *gate.Verdict {
	st := &r.rollout.Status
	since := r.comparisonStart(pods)
	r.env.compared = since
	if since.IsZero() || r.env.Now.Sub(since) < soakTime/2 {
		return nil
	}
	r.verdict = gate.Verdict{Release: st.Release.Number, Revision: st.Canary.Revision, StepStart: since, Value: v1alpha1.VerdictPass, Step: v1alpha1.VerdictPass}
	if r.env.cfg.Quality[templateOf(st.Canary.Revision).core()] == failing {
		r.verdict.Value, r.verdict.Step, r.verdict.Message = v1alpha1.VerdictFail, v1alpha1.VerdictFail, "too many errors"
		r.env.mayDowngrade = true
	} else if r.env.cfg.Doubt && len(st.Release.Accepted) == 0 && !slices.ContainsFunc(st.Release.Gates, gate.IsHarm) {
		r.verdict.Value, r.verdict.Step, r.verdict.Doubt = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, "requests are missing"
	}
	return &r.verdict
}

// Record writes the status, by compare-and-swap.
func (r *reconciler) Record() bool {
	env := r.env
	if env.rollout.Head() != r.at {
		return false
	}
	old := &r.rollout.Status
	r.memory = r.nextMemory
	r.rollout = env.editRollout()
	r.rollout.Status, r.at = *r.decision.Status, env.rollout.Head()
	if st := &r.rollout.Status; env.Tracing() {
		env.Log("status %d by %s: %s", st.Record.Seq, r.Term, env.Where())
		for _, e := range r.decision.Events {
			env.Log("  event %s: %s", e.Reason, e.Message)
		}
	}
	if env.Tracing() || env.Seed%100 == 0 {
		if err := (statustest.Sample{Now: r.Clock(), Rollout: r.rollout}).Check(); err != nil {
			env.Violate("L1", "%v", err)
		}
		if err := simtest.CheckStatus(r.decision.Status); err != nil {
			env.Violate("L1", "the API server refuses the status: %v", err)
		}
	}
	env.checkRecorded(r, old)
	env.checkFailedVersion(r, old)
	r.chain.Recorded(env.member, old, r.rollout, env.isRequested(v1alpha1.ActionExpedite, r.rollout.Status.Release.Number))
	return true
}

func ordinalOf(e *decide.Effect) int32 { return int32(slices.Index(podNames[:], e.Name)) }

// Check reads the object of the next effect, and reports whether the preconditions of its kind hold.
func (r *reconciler) Check() bool {
	env, e := r.env, &r.decision.Effects[r.effect]
	s, seq := env.set.Live(), r.rollout.Status.Record.Seq
	r.checked.set, r.checked.takedowns = env.set.Head(), env.takedowns
	if env.rollout.Head() != r.at {
		return false
	}
	switch observed := s.observed == s.generation; e.Kind {
	case decide.EffectRelabelPod, decide.EffectFencePod, decide.EffectDeletePod:
		i := ordinalOf(e)
		p := &env.pods.Live()[i]
		r.checked.pod, r.checked.othersUp = *p, env.unavailable(i) < 0
		safe := observed && (!p.ready || r.checked.othersUp || env.cfg.Mutant == ignoresUnavailable) && (e.Revision == "" || s.templateAt(i).String() == e.Revision)
		return uidOf(p) == e.UID && p.token <= seq && (e.Kind != decide.EffectDeletePod || safe)
	case decide.EffectSetPartition:
		return s.token <= seq && s.label != v1alpha1.RolloutOff && (e.TokenOnly || e.Partition >= s.partition || observed && s.template.String() == e.Revision && s.replicas == e.Size)
	case decide.EffectSetRevision:
		isOpen := s.partition == 0 && observed && s.template.String() == e.Revision
		return s.token <= seq && (s.partition == held || isOpen) && slices.Contains(env.history, templateOf(e.Revision)) && (e.Generation == 0 || e.Generation == s.generation)
	case decide.EffectUnlabel:
		return s.template.String() == e.Revision || e.Revision == decide.PendingRevision
	case decide.EffectLabel, decide.EffectRevertTemplate:
		return s.label != v1alpha1.RolloutOff
	default:
		return true
	}
}

// Write performs the effect, by compare-and-swap.
func (r *reconciler) Write() bool {
	env, e := r.env, &r.decision.Effects[r.effect]
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		if env.rollout.Head() != r.at {
			return false
		}
		r.writeFinalizer(e.Kind == decide.EffectAddFinalizer)
	case decide.EffectRelabelPod, decide.EffectFencePod, decide.EffectDeletePod:
		i := ordinalOf(e)
		if env.pods.Live()[i] != r.checked.pod {
			return false
		}
		switch {
		case e.Kind == decide.EffectFencePod:
			env.editPod(i).token = r.rollout.Status.Record.Seq
			env.Log("token on %s by %s", e.Name, r.Term)
		case e.Kind == decide.EffectRelabelPod:
			p := env.editPod(i)
			p.token, p.relabeled = r.rollout.Status.Record.Seq, true
			env.Log("%s relabels %s", r.Term, e.Name)
		case r.checked.pod.exists():
			env.checkDeletion(r, i)
			env.terminate(r.Term+" deletes", i)
		}
	case decide.EffectRestoreRevision:
		if env.isPruned(e.Revision) {
			env.history = append(env.history, env.saved)
			env.Log("%s restores revision %s", r.Term, env.saved)
		}
	default:
		if env.set.Head() != r.checked.set {
			return false
		}
		r.writeSet(e)
	}
	r.effect++
	return true
}

func (r *reconciler) writeFinalizer(add bool) {
	env := r.env
	r.rollout = env.editRollout()
	if r.rollout.Finalizers = nil; add {
		r.rollout.Finalizers = []string{v1alpha1.Finalizer}
	}
	env.collect()
	r.at = env.rollout.Head()
	r.Wrote()
}

func (r *reconciler) writeSet(e *decide.Effect) {
	env, st, t := r.env, &r.rollout.Status, templateOf(e.Revision)
	if stable := templateOf(st.Stable.Revision); e.Raise && slices.Contains(env.history, stable) && env.cfg.Mutant != noCopy {
		env.saved = stable
	}
	before := *env.set.Live()
	s := env.editSet()
	switch e.Kind {
	case decide.EffectLabel:
		s.label = name
	case decide.EffectUnlabel:
		s.label = e.Name
	case decide.EffectSetRevision:
		if s.current, s.currentBy = t, ""; env.cfg.Mutant != staysObserved {
			s.observed = min(s.observed, s.generation-1)
		}
		env.Log("%s sets the current revision to %s", r.Term, t)
		if s.pinned = (pin{}); e.Revision != st.Stable.Revision {
			s.pinned = pin{t, e.Partition}
			env.checkPin(r, s.pinned)
		}
		if e.Raise {
			s.pin = pin{t, e.Partition}
		}
	case decide.EffectRevertTemplate:
		s.template, s.partition, s.unheld = t, 0, true
		env.Log("%s reverts the template to %s", r.Term, t)
	case decide.EffectSetPartition:
		if s.token = st.Record.Seq; !e.TokenOnly {
			s.partition = e.Partition
		}
		if s.partition < before.partition {
			s.pin = pin{}
		}
		if decide.IsRolledBack(st, e.Revision) {
			s.rolledBack = t
		} else if st.Release.Stage.GoesUp() {
			s.rolledBack = 0
		}
		if s.partition != before.partition {
			env.Log("%s sets the partition to %d", r.Term, s.partition)
			env.checkPartition(r, &before, s)
		}
	default:
		env.Violate("L1", "a StatefulSet has no effect %s", e.Kind)
	}
	if s.partition != before.partition || s.template != before.template {
		s.generation++
	}
}

// Finish answers the Approvals.
func (r *reconciler) Finish() {
	for _, answer := range r.decision.Answers {
		list, status := r.env.approvals.Next(), metav1.ConditionFalse
		if answer.Counted {
			status = metav1.ConditionTrue
		}
		*list = slices.Clone(*list)
		i := slices.IndexFunc(*list, func(a v1alpha1.Approval) bool { return a.UID == answer.UID })
		(*list)[i].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: status}}
	}
}
