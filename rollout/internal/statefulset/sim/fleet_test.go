package sim

import (
	"slices"
	"strconv"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

const classGate = "leads"

// TestFleetSchedules is TestSchedules with Freezes, slots and an approval of the class.
func TestFleetSchedules(t *testing.T) { search(t, 5000, runFleet) }

func runFleet(seed uint64, m mutant, trace bool) *environment {
	return runSchedule(seed, m, trace, true)
}

// actOnFleet lets a random administrator or approver act.
func (env *environment) actOnFleet() {
	switch n := env.Rand.IntN(12); {
	case n < 5:
		env.freeze(pick(env.Environment, "", "", "NewReleases", "AllProgress", "AllProgress"))
	case n < 7:
		env.setSlots(env.Rand.Int32N(2))
	case n < 10:
		env.requireApproval(pick[int32](env.Environment, 1, 34, 50, 75, 100))
	default:
		env.request(pick(env.Environment, approveClass, v1alpha1.ActionExpedite))
	}
}

// editFleet returns the fleet for modification, and wakes the reconciler.
func (env *environment) editFleet() *decide.Fleet {
	env.verdict.Next()
	env.interruptions++
	env.changedAt, env.fleet.Class.Name = env.elapsed(), "standard"
	return &env.fleet
}

// freeze sets the spec.hold of the only Freeze. An empty value deletes it.
func (env *environment) freeze(hold string) {
	env.Log("user freezes %q", hold)
	f := env.editFleet()
	if f.Freezes = (gate.Freezes{}); hold != "" {
		f.NoStart = &gate.Freeze{WaitingFor: "Freeze sale to end"}
	}
	if hold == "AllProgress" {
		f.NoGrowth = f.NoStart
	}
}

func (env *environment) setSlots(free int32) {
	env.Log("the class has %d free slots", free)
	f := env.editFleet()
	f.Limit, f.HasSlot, f.HasRevertSlot = 1, free > 0, free > 0
}

func (env *environment) requireApproval(before int32) {
	env.Log("the class requires an approval before %d%%", before)
	f := env.editFleet()
	f.ClassRevision = strconv.Itoa(int(before))
	f.Approvals = []v1alpha1.ClassApproval{{ApprovalGate: v1alpha1.ApprovalGate{Name: classGate}, BeforeWeight: before}}
}

// checkStart checks a status update with a new release number.
func (env *environment) checkStart(r *reconciler, old *v1alpha1.RolloutStatus) {
	switch is := &r.rollout.Status.Release; {
	case !is.Stage.GoesUp(), env.isRequested(v1alpha1.ActionExpedite, is.Number):
	case r.fleet.NoStart != nil && env.isFreezable(is.Number, r.rollout.Status.Canary.Revision):
		env.Violate("F1", "release %d begins in a Freeze", is.Number)
	case r.fleet.Limit == 0, r.fleet.HasSlot, old.Release.Stage.UnderWay(): // A superseded release passes its slot on.
	case slices.ContainsFunc(r.pods[:r.read.replicas], func(p decide.Pod) bool { return p.Available }):
		env.Violate("F1", "release %d begins without a slot", is.Number)
	}
}

// forbids returns the invariant that keeps a release from having the given number of pods, or "".
func (r *reconciler) forbids(release int64, pods int32) string {
	switch f := &r.fleet; {
	case f.NoGrowth != nil && r.env.isFreezable(release, r.rollout.Status.Canary.Revision):
		return "F2"
	case r.rollout.Status.Release.Stage == v1alpha1.StagePromoting: // The approvals were due before.
	case len(f.Approvals) > 0 && 100*pods >= f.Approvals[0].BeforeWeight*r.read.replicas && !r.env.isRequested(approveClass, release):
		return "F4"
	}
	return ""
}

// checkGrowth checks a partition that extends a step to the given number of pods.
func (env *environment) checkGrowth(r *reconciler, pods int32) {
	is := &r.rollout.Status.Release
	if broken := r.forbids(is.Number, pods); broken != "" {
		env.Violate(broken, "the partition updates %d of %d pods", pods, r.read.replicas)
	}
}

// checkStopped checks that a decision neither leaves a forbidden update running, nor begins a promotion that is one.
func (env *environment) checkStopped(r *reconciler) {
	was, d, from := &r.rollout.Status.Release, &r.decision, r.read.partition
	switch {
	case !was.Stage.GoesUp():
		return
	case was.Stage == v1alpha1.StageProgressing && d.Status != nil && d.Status.Release.Stage == v1alpha1.StagePromoting:
		from = 0
	case d.Status != nil, len(d.Effects) > 0, d.Waiting.Reason == decide.WaitNewerRead:
		return
	}
	for i := from; i < r.read.replicas; i++ {
		p := &r.pods[i]
		if broken := r.forbids(was.Number, r.read.replicas-i); broken != "" && p.UID != "" && !p.Terminating && p.Revision != r.rollout.Status.Canary.Revision {
			env.Violate(broken, "the update goes on to %s", p.Name)
		}
	}
}
