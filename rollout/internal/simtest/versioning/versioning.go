// Package versioning models, for the simulations, how the reconciler versions ConfigMaps. A template stands for
// itself with its content, so only the delay and the failures of the copies are modeled.
package versioning

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Fault is what is wrong with the ConfigMaps.
type Fault string

// The faults.
const (
	None Fault = ""
	// Failing keeps new templates from getting copies. Those that have them are not affected.
	Failing Fault = "a quota refuses copies"
	// Refused means that the installation does not allow the field.
	Refused Fault = "the feature is off"
	// CanaryLost means that the canary's copy is gone.
	CanaryLost Fault = "the canary's copy is gone"
	// StableLost means that the stable version's copy is gone.
	StableLost Fault = "the stable copy is gone"
	// HalfPushed means that content waits for the rest of its push.
	HalfPushed Fault = "content waits"
)

// Draw returns a random fault, or None.
func Draw(rng *rand.Rand) Fault {
	all := []Fault{None, None, None, None, Failing, Failing, Refused, CanaryLost, StableLost, HalfPushed}
	return all[rng.IntN(len(all))]
}

// Explains reports whether the fault is a reason to rest with a wait.
func (f Fault) Explains(reason decide.WaitReason) bool {
	return f != None && f != StableLost && reason == decide.WaitProblem
}

// basis is what a sync depends on, apart from the ConfigMaps.
type basis struct {
	rollout, workload types.UID
	generation, spec  int64
	stable, revision  string
}

func basisOf(in *decide.Input) basis {
	t, r := &in.Target, in.Rollout
	return basis{r.UID, t.UID, t.Generation, r.Generation, r.Status.Stable.Revision, t.Revision}
}

// Memory is what one process knows about the ConfigMaps.
type Memory struct {
	// synced and fault are what the last sync has found. decided is what the next one is for.
	synced, decided basis
	fault           Fault
	// copied is the last revision that has got its copies.
	copied  string
	maySync bool
}

// Observe sets in.Config. Of the current fault, it sees only a refusal, which needs no sync.
func (m *Memory) Observe(in *decide.Input, now Fault) {
	if in.Target.UID == "" {
		return
	}
	c := &in.Config
	c.IsFirstLook = m.synced == basis{}
	problem := decide.Problem{Reason: v1alpha1.ReasonHeld, Field: "spec.versionedConfigMaps", Message: string(m.fault)}
	switch {
	case now == Refused:
		problem.Reason, problem.Message = v1alpha1.ReasonUnsupported, string(now)
		c.State, c.Problem = decide.ConfigUnversioned, problem
		return
	case m.fault == Failing:
		c.Problem = problem
	case m.fault == CanaryLost:
		c.CanaryProblem = problem
	case m.fault == StableLost:
		c.StableTrouble = string(m.fault)
	case m.fault == HalfPushed:
		c.Waiting = decide.WaitingContent{Summary: string(m.fault), Cause: "it is a hook", Remedy: "Push a template"}
	}
	if m.synced != basisOf(in) {
		c.State = decide.ConfigUnread
	} else if m.copied != in.Target.Revision {
		c.State = decide.ConfigUnversioned
	}
}

// Decided notes a decision, after which the process may sync.
func (m *Memory) Decided(in *decide.Input, d *decide.Decision) {
	m.decided, m.maySync = basisOf(in), in.Target.UID != "" && (in.Rollout.DeletionTimestamp == nil || d.NeedsConfig)
}

// Sync versions the template of the last decision. It reports whether the process has to decide again.
func (m *Memory) Sync(now Fault) bool {
	if !m.maySync || m.synced == m.decided && m.fault == now {
		return false
	}
	if m.synced, m.fault = m.decided, now; now != Failing && now != Refused {
		m.copied = m.decided.revision
	}
	return true
}

// Check returns an error if the decision d takes a template that is not versioned, or if the ConfigMaps have
// changed any other of its actions, such as a rollback.
func Check(in *decide.Input, d *decide.Decision) error {
	state, old := in.Config.State, &in.Rollout.Status
	hasTried := in.Rollout.DeletionTimestamp != nil && state == decide.ConfigUnversioned
	if state != decide.ConfigVersioned && !hasTried && takesTemplate(in, d) {
		return fmt.Errorf("revision %s is released, queued or rolled out before its ConfigMaps are versioned", in.Target.Revision)
	}
	plain := *in // It keeps what is only reported, because any status update may cause the write of a token.
	plain.Config = decide.Config{StableTrouble: in.Config.StableTrouble, Waiting: in.Config.Waiting}
	plain.Config.IsFirstLook, plain.Config.ReplaceUpTo = in.Config.IsFirstLook, in.Config.ReplaceUpTo
	if in.Config == plain.Config {
		return nil
	}
	want := decide.Decide(plain)
	wanted, got := &cmp.Or(want.Status, old).Release, &cmp.Or(d.Status, old).Release
	isStopped := in.Config.CanaryProblem != decide.Problem{} && old.Release.Stage.GoesUp()
	switch {
	case d.ReadLive, want.ReadLive, takesTemplate(&plain, &want):
	case isStopped:
		if isCommanded := wanted.Command.Action == v1alpha1.ActionAbort; isCommanded && got.Stage.GoesUp() && !wanted.Stage.GoesUp() {
			return errors.New("an abort waits for the canary's ConfigMaps")
		}
	case d.NeedsConfig && !got.Stage.UnderWay(): // Any rollback has ended, and the template waits.
	case wanted.Stage != got.Stage, !slices.Equal(withoutTokens(want.Effects), withoutTokens(d.Effects)):
		return fmt.Errorf("because of the ConfigMaps, the decision is %s with %v instead of %s with %v", got.Stage, d.Effects, wanted.Stage, want.Effects)
	}
	return nil
}

// withoutTokens omits the effects that write only a fencing token, which any status update may cause.
func withoutTokens(effects []decide.Effect) []decide.Effect {
	return slices.DeleteFunc(slices.Clone(effects), func(e decide.Effect) bool { return e.TokenOnly })
}

// takesTemplate reports whether a decision releases, queues or rolls out a template that is not the stable one.
func takesTemplate(in *decide.Input, d *decide.Decision) bool {
	old := &in.Rollout.Status
	st := cmp.Or(d.Status, old)
	if st.Release.Number != old.Release.Number && st.Canary.Revision != "" || st.Next.Revision != "" && st.Next.Revision != old.Next.Revision {
		return true
	}
	isReleased := st.Canary.Revision == in.Target.Revision && (st.Release.Stage.GoesUp() || st.Release.Stage == v1alpha1.StageAdopting)
	// A template that becomes stable in this decision may get another name.
	isStable := st.Stable.Revision == in.Target.Revision ||
		slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Hash == st.Stable.Revision && s.Revision == in.Target.Revision })
	isNew := st.Stable.Revision != "" && !isStable && !isReleased
	current := in.StatefulSet.CurrentRevision
	if !slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Revision == current }) {
		current = in.Target.Revision // The StatefulSet controller does the same if the revision is gone.
	}
	belowPartition := in.StatefulSet.Pods[:min(int(in.StatefulSet.Partition), len(in.StatefulSet.Pods))]
	holdsPods := slices.ContainsFunc(belowPartition, func(p decide.Pod) bool {
		return cmp.Or(p.Revision, current) != in.Target.Revision // A missing pod returns as the current revision.
	})
	return isNew && slices.ContainsFunc(d.Effects, func(e decide.Effect) bool {
		return e.Kind == decide.EffectUnpause || e.Kind == decide.EffectSetPartition && e.Partition == 0 && holdsPods
	})
}
