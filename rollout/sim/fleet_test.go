package sim

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file simulates a class, Freezes and the queue. The controller reads them only from caches, so a
// change happens when the leader sees it. The simulated Rollout has the effective spec.

// fleet is what the platform team and the other Rollouts of the class do.
type fleet struct {
	// class is nil for none. Its generation also counts the edits of earlier classes.
	class *v1alpha1.RolloutClass
	// stepsChanged is the generation of the class that last changed the effective steps.
	stepsChanged int64
	// missingUntil is when a deleted class is created again.
	missingUntil time.Time
	freezes      []v1alpha1.Freeze
	// full and revertsFull are true if other Rollouts use all slots.
	full, revertsFull bool
}

// policy is the state of the fleet on which a decision rests.
type policy struct {
	noStart, noGrowth, full, revertsFull, missing bool
	approvals                                     []v1alpha1.ClassApproval
	// isBlind is true if the analysis decides, and its MetricSource is down.
	isBlind bool
}

// isFull reports whether other Rollouts use all slots of a kind.
func (p *policy) isFull(revert bool) bool { return p.full && !revert || p.revertsFull && revert }

// fleetConfig returns the configuration of a random schedule with a class, a third of them with Replace.
func fleetConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, randomConfig, replaceConfig}[rng.IntN(3)](rng)
	c.Fleet, c.Reverts = []int{15, 30, 50}[rng.IntN(3)], rng.IntN(2) == 0
	if rng.IntN(2) == 0 {
		c.Steps = nil
	}
	return c
}

// storedSpec returns the spec that users have written.
func (ro *rolloutObject) storedSpec() v1alpha1.RolloutSpec {
	if ro.class == nil {
		return ro.Spec
	}
	return *ro.stored
}

// resolve replaces the stored spec in ro.Spec by the effective one.
func (env *environment) resolve(ro *rolloutObject) {
	if ro.class = env.fleet.class; ro.class != nil {
		ro.stored = new(ro.Spec)
		ro.Spec = class.Effective(&ro.Rollout, ro.class).Spec
	}
}

// editClass changes the Rollout's class, or gives it one.
func (env *environment) editClass(change func(*v1alpha1.RolloutClass)) {
	c := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "standard"}}
	if env.fleet.class != nil {
		c = env.fleet.class.DeepCopy()
	}
	change(c)
	c.Generation++
	env.fleet.class, env.touched = c, true
	ro := env.rollout.next()
	steps := ro.Spec.Steps
	ro.Spec = ro.storedSpec()
	if env.resolve(ro); !reflect.DeepEqual(steps, ro.Spec.Steps) {
		env.fleet.stepsChanged = c.Generation
	}
	env.log("user: class %s has %d steps and policy %v", c.Name, len(c.Spec.Defaults.Steps), c.Spec.Policy)
}

// randomClass edits a class, or turns it into another. Some steps have a gate named go, too.
func (env *environment) randomClass(c *v1alpha1.RolloutClass) {
	if env.chance(1, 2) {
		lists := env.cfg.stepLists()
		c.Spec.Defaults.Steps = lists[env.Rand.IntN(min(len(lists), 7))] // The others have routing rules.
	}
	if env.chance(1, 3) {
		return
	}
	gates := approved("go", "lead")
	gates[1].Timeout = classTimeout
	if c.Name = "standard"; env.chance(1, 3) {
		c.Name, gates[0].MinApprovals, gates[0].ChangeAuthor = "critical", 2, v1alpha1.ChangeAuthorExcluded
		gates[1].Ask, gates[1].OnTimeout = v1alpha1.AskImmediately, v1alpha1.HoldActionRollback
	}
	p := v1alpha1.RolloutPolicy{MaxConcurrentReleases: env.Rand.Int32N(3)}
	for _, g := range gates {
		if env.chance(1, 3) {
			p.Approvals = append(p.Approvals, v1alpha1.ClassApproval{ApprovalGate: g, BeforeWeight: []int32{1, 15, 30, 50, 100}[env.Rand.IntN(5)]})
		}
	}
	c.Spec.Policy = p
}

const classTimeout v1alpha1.Duration = "10m"

// disturbFleet changes the class, the Freezes or the slots, or does what users do about them.
func (env *environment) disturbFleet() {
	span := []time.Duration{10 * time.Second, 2 * time.Minute, time.Hour}[env.Rand.IntN(3)]
	switch env.Rand.IntN(16) {
	case 0, 1:
		env.editClass(env.randomClass)
	case 2:
		env.setFreeze(v1alpha1.FreezeNewReleases, span)
	case 3:
		env.setFreeze(v1alpha1.FreezeAllProgress, span)
	case 4:
		env.setFreeze("", 0)
	case 5, 6:
		env.setSlots(env.chance(1, 2), env.chance(1, 3))
	case 7:
		env.expedite("carol", env.chance(1, 2))
	case 8:
		if !env.cfg.Orderly {
			env.deploy(template(1+env.Rand.IntN(2)), "alice") // This is often a revert.
		}
	case 9:
		if env.chance(1, 3) {
			env.loseClass(min(span, 5*time.Minute))
		}
	default:
		env.createApproval(v1alpha1.ActionApprove, []string{"go", "lead"}[env.Rand.IntN(2)], []string{"alice", "bob", "carol"}[env.Rand.IntN(3)], nil)
	}
}

// setFreeze replaces the Freeze by one that ends after span.
func (env *environment) setFreeze(hold v1alpha1.FreezeScope, span time.Duration) {
	if env.fleet.freezes = nil; span > 0 {
		env.fleet.freezes = []v1alpha1.Freeze{{
			ObjectMeta: metav1.ObjectMeta{Name: "sale"},
			Spec:       v1alpha1.FreezeSpec{Hold: hold, EndTime: metav1.NewTime(env.Now.Add(span)), Reason: "peak trading"},
		}}
	}
	env.leader.Wake()
	env.log("user: freezes %s for %s", hold, span)
}

func (env *environment) setSlots(full, revertsFull bool) {
	env.fleet.full, env.fleet.revertsFull = full, revertsFull
	env.leader.Wake()
	env.log("user: the slots are full: %t, for reverts: %t", full, revertsFull)
}

func (env *environment) loseClass(span time.Duration) {
	env.fleet.missingUntil = env.Now.Add(span)
	env.leader.Wake()
	env.log("user: deletes the class for %s", span)
}

// expedite expedites the newest release, or the next one.
func (env *environment) expedite(user string, next bool) {
	env.createApproval(v1alpha1.ActionExpedite, "", user, func(s *v1alpha1.ApprovalSpec) {
		if next {
			s.Release, s.Revision = s.Release+1, env.liveRevision()
		}
	})
}

// currentPolicy returns the policy for a Rollout by the clock of p.
func (p *process) currentPolicy(ro *rolloutObject) policy {
	f, now := &p.env.fleet, policy{}
	if len(f.freezes) > 0 && p.Clock().Before(f.freezes[0].Spec.EndTime.Time) {
		now.noStart, now.noGrowth = true, f.freezes[0].Spec.Hold == v1alpha1.FreezeAllProgress
	}
	if c := ro.class; c != nil {
		limited := c.Spec.Policy.MaxConcurrentReleases > 0
		now.full, now.revertsFull = limited && f.full, limited && f.revertsFull
		now.missing, now.approvals = p.env.Now.Before(f.missingUntil), c.Spec.Policy.Approvals
	}
	return now
}

// observeFleet adds the predecessors, the class and the Freezes to the input.
func (p *process) observeFleet(in *decide.Input) {
	p.chain.Observe(p.env.member, in)
	ro, f := p.env.rollout.at(p.View[kindRollout]), &in.Fleet
	p.policy, f.Freezes = p.currentPolicy(ro), class.Frozen(p.env.fleet.freezes, nil, ro.class, in.Now)
	switch c := ro.class; {
	case p.policy.missing: // A controller that has restarted knows nothing of the class.
		in.Rollout = new(ro.Rollout)
		in.Rollout.Spec, f.Class, f.ClassRevision = ro.storedSpec(), ro.Status.Class, ro.Status.Record.ClassRevision
		in.Problems = append(in.Problems, decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: decide.ClassField, Message: "the class does not exist"})
	case c != nil:
		f.Class, f.ClassRevision = v1alpha1.ClassStatus{Name: c.Name, Generation: c.Generation}, strconv.FormatInt(c.Generation, 10)
		f.Limit, f.IsFull, f.Approvals = c.Spec.Policy.MaxConcurrentReleases, p.policy.full, c.Spec.Policy.Approvals
	}
	p.observeSource(in)
	p.observeAutoscaler(in)
}

// decideWithSlot calls the core. If the release lacks only a slot and one is free, it calls it again.
func (env *environment) decideWithSlot(in *decide.Input) decide.Decision {
	d := decide.Decide(*in)
	if d.Waiting.Reason != decide.WaitQueued {
		return d
	}
	queued := statusAfter(in, &d)
	revert := queued.Next.Revert || isProgressing(queued) && queued.Release.IsRevert()
	in.Fleet.HasSlot, in.Fleet.HasRevertSlot = !revert && !env.fleet.full, revert && !env.fleet.revertsFull
	if !in.Fleet.HasSlot && !in.Fleet.HasRevertSlot {
		return d
	}
	if d = decide.Decide(*in); d.Waiting.Reason == decide.WaitQueued || !isProgressing(queued) && statusAfter(in, &d).Release.Number == in.Rollout.Status.Release.Number {
		env.violate("L1", "a slot is reserved, and the release waits for %s", d.Waiting.Message)
	}
	return d
}

func statusAfter(in *decide.Input, d *decide.Decision) *v1alpha1.RolloutStatus {
	if d.Status != nil {
		return d.Status
	}
	return &in.Rollout.Status
}

// fleetCommands returns the commands of transcripts for classes and Freezes.
func (env *environment) fleetCommands() map[string]func(func(int) string) {
	return map[string]func(func(int) string){
		"freeze": func(arg func(int) string) {
			env.setFreeze(v1alpha1.FreezeScope(arg(0)), v1alpha1.Duration(arg(1)).Or(0))
		},
		"unfreeze":   func(func(int) string) { env.setFreeze("", 0) },
		"slots":      func(arg func(int) string) { env.setSlots(arg(0) == "full", arg(1) == "full") },
		"expedite":   func(arg func(int) string) { env.expedite(arg(0), env.status().Next.Revision != "") },
		"lose-class": func(arg func(int) string) { env.loseClass(v1alpha1.Duration(arg(0)).Or(0)) },
		"ready":      func(func(int) string) { env.log("= %s", env.status().Conditions[0].Message) },
		"class": func(arg func(int) string) {
			env.editClass(func(c *v1alpha1.RolloutClass) {
				for i := 0; arg(i) != ""; i++ {
					setClassField(c, arg(i))
				}
			})
		},
	}
}

// setClassField applies a setting such as limit=20, steps=10,100 or before=50:approve=sre.
func setClassField(c *v1alpha1.RolloutClass, setting string) {
	switch key, value, _ := strings.Cut(setting, "="); key {
	case "name":
		c.Name = value
	case "limit":
		c.Spec.Policy.MaxConcurrentReleases = atoi(value)
	case "steps":
		c.Spec.Defaults.Steps = parseSteps(value)
	case "before":
		c.Spec.Policy.Approvals = nil
		for _, s := range parseSteps(value) {
			for _, g := range s.Gates.Approvals {
				c.Spec.Policy.Approvals = append(c.Spec.Policy.Approvals, v1alpha1.ClassApproval{ApprovalGate: g, BeforeWeight: s.Weight.IntVal})
			}
		}
	}
}

// fleetMutants has the invariant that detects each defect in schedules with a class.
var fleetMutants = map[Mutant]string{
	StartsInFreeze: "F1", AnySlot: "F1", ExpediteCarriesOver: "F1", GrowsInFreeze: "F2", FreezeDelaysAbort: "F2",
	RevertAtAnyAge: "H32", PromoteSkipsClass: "F4", OutageSkipsClass: "F4",
	EditSkipsGates: "U1", RevertKeepsConfig: "U2", FrozenSupersedes: "U3", ReturnIsFrozen: "U4", PromotesInFreeze: "U4", ResumesWithoutSlot: "U5",
}

// mutateFleet applies the mutants of fleetMutants to the core's input.
func (env *environment) mutateFleet(in *decide.Input) {
	f, st := &in.Fleet, &in.Rollout.Status
	switch m := env.cfg.Mutant; {
	case m == StartsInFreeze && !stageOf(st).UnderWay():
		f.NoStart = nil
	case m == AnySlot:
		f.HasSlot = !env.fleet.revertsFull
	case m == ExpediteCarriesOver && st.Release.ExpeditedBy != "":
		f.NoStart, f.NoGrowth, f.Limit = nil, nil, 0
	case m == GrowsInFreeze:
		f.NoGrowth = nil
	case m == FreezeDelaysAbort && f.NoGrowth != nil:
		in.Approvals = slices.DeleteFunc(slices.Clone(in.Approvals), func(a v1alpha1.Approval) bool { return a.Spec.Action == v1alpha1.ActionAbort })
	case m == RevertAtAnyAge && env.cfg.Reverts:
		in.Rollout = new(*in.Rollout)
		in.Rollout.Spec.Expedite = &v1alpha1.Expedite{RevertsWithin: "168h"}
	case m == PromoteSkipsClass && env.wasRequested(v1alpha1.ActionPromote, st), m == OutageSkipsClass && st.Release.StableDownSince != nil:
		f.Approvals = nil
	}
}
