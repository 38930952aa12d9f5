package decide

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// step is an effective step: from the spec, from the default ramp, or appended.
type step struct {
	name     string
	weight   int32
	replicas *intstr.IntOrString
	rules    *v1alpha1.Extras
	gates    v1alpha1.Gates
	// appended is true for the final step that Weir adds to reach full weight.
	appended bool
}

// plan is the list of effective steps. It ends at full weight, unless a rolling update follows.
type plan struct {
	steps []v1alpha1.Step
	sharing
	// isExempt removes the gates from all steps. See shortcutExempt.
	isExempt bool
}

// sharing is how the two versions share the traffic.
type sharing struct {
	// shielded is true if traffic can be kept from the canary's pods. Otherwise every pod serves.
	shielded bool
	// routed is true if routes set the canary's share. Otherwise the share follows the pod counts.
	routed bool
	// switched is true if Service selectors set the weight (shielded but not routed).
	switched bool
	// inPlace is true if each canary pod of a step takes the place of a stable pod.
	inPlace bool
	// stateful is true if pods keep their identity, so that updating a pod or undoing that restarts it.
	stateful bool
	// rolls is true if the workload's rolling update follows the last step, as capacity.type Replace asks.
	rolls bool
	// analyzed is true if an analysis compares the versions.
	analyzed bool
	// replicas is the size of the workload when the release began.
	replicas int32
}

func planOf(spec *v1alpha1.RolloutSpec, provider v1alpha1.TrafficProvider) plan {
	shielded, switched := provider != v1alpha1.ProviderKubernetes, provider == v1alpha1.ProviderService
	return plan{steps: spec.Steps, sharing: sharing{shielded: shielded, routed: shielded && !switched, switched: switched,
		inPlace: spec.IsStatefulSet(), stateful: spec.IsStatefulSet(), analyzed: spec.Analysis != nil}}.with(spec.CapacityType())
}

// with returns the plan for a type of capacity.
func (p plan) with(capacity v1alpha1.CapacityType) plan {
	p.rolls = capacity == v1alpha1.CapacityReplace && !p.stateful && !p.switched
	p.inPlace = p.stateful || p.rolls && !p.shielded
	return p
}

// in returns the plan for a particular release.
func (p plan) in(st *v1alpha1.RolloutStatus) plan {
	p.isExempt, p.replicas = shortcutOf(&st.Release, nil) == shortcutExempt, st.Record.Replicas
	if stage := st.Release.Stage; stage.UnderWay() || stage == v1alpha1.StageAborted {
		return p.with(st.Record.Capacity)
	}
	return p
}

// rampLength is the highest number of default steps.
const rampLength = 5

// lastBeforeUpdate is the weight of the last default step before a rolling update.
const lastBeforeUpdate = 2500

// ramp returns the weights of the default steps and their number. In place, each step adds a pod.
func (p plan) ramp() (weights [rampLength]int32, count int32) {
	before := int32(0)
	for _, weight := range [rampLength]int32{100, 500, 2500, 5000, v1alpha1.FullWeight} {
		if p.rolls && weight > lastBeforeUpdate {
			break
		}
		if p.inPlace && weight < v1alpha1.FullWeight && (!p.rolls || p.replicas > 1) {
			pods := step{weight: weight}.replaced(p.replicas)
			if pods == before || pods == p.replicas {
				continue
			}
			before = pods
		}
		weights[count] = weight
		count++
	}
	return weights, count
}

// at returns step i, or the last step if an edit has left i out of range.
func (p plan) at(i int32) step {
	n := int32(len(p.steps))
	switch i = max(i, 0); {
	case n == 0:
		weights, count := p.ramp()
		return step{weight: weights[min(i, count-1)]}
	case i < n, p.count() == n:
		s := written(&p.steps[min(i, n-1)])
		if p.isExempt {
			s.gates = v1alpha1.Gates{}
		}
		return s
	}
	full := intstr.FromString("100%")
	return step{weight: v1alpha1.FullWeight, replicas: &full, appended: true}
}

// count returns the number of effective steps, which is at least one.
func (p plan) count() int32 {
	n := int32(len(p.steps))
	switch {
	case n == 0:
		_, count := p.ramp()
		return count
	case p.rolls, written(&p.steps[n-1]).isFull(p.shielded):
		return n
	default:
		return n + 1
	}
}

// position formats a step index, such as 2/5.
func (p plan) position(index int32) string {
	n := p.count()
	return fmt.Sprintf("%d/%d", min(index+1, n), n)
}

func (o *observation) step() step { return o.plan.at(o.st.Release.StepIndex) }

func (o *observation) desiredSize() int32 { return o.sizeWith(o.sharing) }

// sizeWith returns the number of canary pods if the versions share the work in the given way.
func (o *observation) sizeWith(by sharing) int32 {
	n := o.in.Target.Replicas
	if o.isSharingReplicas() && o.fallback() == fallbackCanary {
		return max(n-1, o.updated)
	}
	if o.stage == v1alpha1.StagePromoting || o.stage == v1alpha1.StageAdopting || o.fallback() == fallbackCanary {
		return n
	}
	if o.isWithheld() {
		return o.updated
	}
	if o.stateful && o.harm() != nil {
		return max(o.updated, o.begun) // Neither an edit nor scaling replaces a further stable pod.
	}
	return max(o.stepSize(o.step(), o.st.Record.DesiredWeight, by), o.updated, o.begun, o.podsInOutage())
}

// podsInOutage returns how many pods a canary keeps, whatever its step asks for, because no other version has any.
func (o *observation) podsInOutage() int32 {
	if o.takesPlaces() || o.busiest != nil || o.fallback().isActive() {
		return 0
	}

	// Without a route, a Service takes in no more pods than the step allows.
	hasCallers := slices.ContainsFunc(o.userServices, func(b *Backend) bool { return b.selects(o.st.Canary.Revision) })
	if o.switched && !hasCallers {
		return 0
	}

	return min(o.available, o.canary.orEmpty().Size, o.in.Target.Replicas)
}

// requiredSize is like desiredSize, but leaves out the pods that only even out the load, if the step has begun
// or they have no room. The analysis allows for the load then.
func (o *observation) requiredSize() int32 {
	by := o.sharing
	if o.st.Release.VerifiedAt != nil || o.canary.orEmpty().LacksRoom {
		by.analyzed = false
	}
	return o.sizeWith(by)
}

// askedSize returns the number of pods that the current step asks for, whatever the canary has already.
func (o *observation) askedSize() int32 {
	return o.stepSize(o.step(), o.st.Record.DesiredWeight, o.sharing)
}

// stepSize returns the number of canary pods for a step at a weight, including a second pod.
func (o *observation) stepSize(s step, weight int32, by sharing) int32 {
	n := o.in.Target.Replicas
	size := s.size(weight, n, by)
	if o.st.Release.SecondPodAt != nil && size == 1 {
		return min(2, n)
	}
	return size
}

func written(s *v1alpha1.Step) step {
	weight, _ := v1alpha1.ParseWeight(s.Weight)
	return step{name: s.Name, weight: weight, replicas: s.Replicas, rules: &s.Extras, gates: *cmp.Or(s.Gates, &v1alpha1.Gates{})}
}

// isFull reports whether a step asks for all traffic or, without spec.traffic, for all pods.
func (s step) isFull(shielded bool) bool {
	return s.weight == v1alpha1.FullWeight ||
		!shielded && s.replicas != nil && s.replicas.Type == intstr.String && s.replicas.StrVal == "100%"
}

// terms returns what the current step waits for, unless the release takes a shortcut.
func (p plan) terms(st *v1alpha1.RolloutStatus, analysis *v1alpha1.Analysis, n int32) gate.Terms {
	s, exposure := p.at(st.Release.StepIndex), gate.Nobody
	if s.exposure(n, p.sharing) > 0 || s.rules.ID() != "" {
		exposure = gate.Partial
		// A step that was edited to full weight has not reached it yet.
		if weight := st.Record.DesiredWeight; weight == v1alpha1.FullWeight && s.isFull(p.shielded) || p.stateful && s.size(weight, n, p.sharing) == n {
			exposure = gate.Everybody
		}
	}
	t := gate.TermsOf(&s.gates, analysis, exposure).OfCanary(analysis, p.canaryOf(st, n))
	if s.appended && t.Ungated != "" {
		t.Hold, t.Ungated = 0, "" // An appended step needs no implied soak time.
	}
	if len(p.steps) == 0 && exposure == gate.Everybody {
		t.Hold = gate.ImpliedHold // An analysis alone would end the last default step at once.
	}
	if _, wasBrief := excusedReleases(st); wasBrief && exposure == gate.Everybody {
		t.Hold += briefFailureHold
	}
	return t
}

// canaryOf describes the canary in the current step.
func (p plan) canaryOf(st *v1alpha1.RolloutStatus, n int32) gate.Canary {
	index, weight := st.Release.StepIndex, st.Record.DesiredWeight

	// A restart brings a version that has served users before, and may be urgent. So does a revert that takes all steps.
	isRestart := st.Record.Core != "" && st.Record.Core == st.Record.StableCore
	hasServed := isRestart || recordedVersion(st).goesBack(st.History)

	// Each step of a StatefulSet has its own counts, so the last one would wait for the users a second time.
	hasHadChance := p.stateful && index > 0 && weight == v1alpha1.FullWeight && p.at(index-1).exposure(n, p.sharing) > 0

	return gate.Canary{
		HasPods:      p.at(index).size(weight, n, p.sharing) > 0,
		IsLastChance: weight > 0 && p.weightAfter(st, n) == v1alpha1.FullWeight && !hasServed && !hasHadChance,
	}
}

// Terms returns what the current step of a Rollout waits for, given the workload's replicas.
func Terms(rollout *v1alpha1.Rollout, replicas int32, provider v1alpha1.TrafficProvider) gate.Terms {
	st, analysis := &rollout.Status, rollout.Spec.Analysis

	return planOf(&rollout.Spec, provider).in(st).shortTerms(shortcutOf(&st.Release, analysis), st, analysis, replicas)
}

// Exposure is the traffic and the pods that a step gives the canary.
type Exposure struct {
	Name string
	// Weight is in parts per 10,000.
	Weight int32
	Pods   int32
	Extras *v1alpha1.Extras
}

// Exposures returns the exposure of each effective step, given the workload's replicas.
func Exposures(spec *v1alpha1.RolloutSpec, replicas int32, provider v1alpha1.TrafficProvider) []Exposure {
	p, weight := planOf(spec, provider), int32(0)
	p.replicas = replicas
	list := make([]Exposure, p.count())
	for i := range list {
		s := p.at(int32(i))
		weight = max(weight, s.exposure(replicas, p.sharing))
		list[i] = Exposure{Name: s.name, Weight: weight, Pods: s.size(weight, replicas, p.sharing), Extras: s.rules}
		if e := &list[i]; p.switched && isPartial(weight) && replicas > 0 {
			e.Weight = e.Pods * v1alpha1.FullWeight / (e.Pods + replicas)
		}
	}
	return list
}

// WeightBefore returns the highest step weight below weight, or 0.
func WeightBefore(spec *v1alpha1.RolloutSpec, weight int32) int32 {
	p, before := planOf(spec, spec.Provider()), int32(0)
	for i := range p.count() {
		if w := p.at(i).weight; w < weight {
			before = max(before, w)
		}
	}
	return before
}

// WeightAfter returns the weight that follows the current step, in parts per 10,000: the next step's,
// the current step's if an edit has increased it, or the full weight after the last step.
func WeightAfter(rollout *v1alpha1.Rollout, replicas int32, provider v1alpha1.TrafficProvider) int32 {
	return planOf(&rollout.Spec, provider).in(&rollout.Status).weightAfter(&rollout.Status, replicas)
}

func (p plan) weightAfter(st *v1alpha1.RolloutStatus, replicas int32) int32 {
	next := st.Release.StepIndex
	if p.at(next).exposure(replicas, p.sharing) <= st.Record.DesiredWeight {
		next++
	}
	if next >= p.count() || st.Release.Stage != v1alpha1.StageProgressing {
		return v1alpha1.FullWeight
	}
	return max(p.at(next).exposure(replicas, p.sharing), st.Record.DesiredWeight)
}

// floor returns the minimum number of canary pods that the step asks for, out of n.
func (s step) floor(n int32) int32 {
	if s.replicas == nil {
		return 0
	}
	pods, _ := intstr.GetScaledValueFromIntOrPercent(s.replicas, int(n), true) // The CRD allows no other strings.
	return int32(min(max(pods, 0), int(n)))
}

// replaced returns how many of n pods the step replaces. A share below 100% leaves a stable pod, unless n is 1.
func (s step) replaced(n int32) int32 {
	pods := max(sizeFor(s.weight, n, true), s.floor(n))
	if counted := s.replicas != nil && s.replicas.Type == intstr.Int && s.floor(n) == n; n < 2 || counted || s.isFull(false) {
		return pods
	}
	return min(pods, n-1)
}

// leavesStable reports whether the step spares a stable pod of a StatefulSet at the size that the release
// began with. It then does so at any size.
func (s step) leavesStable(by sharing) bool {
	return by.stateful && by.replicas > 1 && s.replaced(by.replicas) < by.replicas
}

// exposure returns the weight that a step allows. Without spec.traffic, a pod count implies a weight,
// and n pods mean the full weight.
func (s step) exposure(n int32, by sharing) int32 {
	switch {
	case by.shielded:
		return s.weight
	case by.rolls, s.leavesStable(by):
		n = max(n, 2) // The step waits for that many.
		return int32(int64(min(s.replaced(n), n-1)) * int64(v1alpha1.FullWeight) / int64(n))
	case by.inPlace && n > 0:
		return int32(int64(s.replaced(n)) * int64(v1alpha1.FullWeight) / int64(n))
	}
	floor := s.floor(n)
	if n > 0 && floor >= n {
		return v1alpha1.FullWeight
	}
	return max(s.weight, ceilDiv(int64(floor)*int64(v1alpha1.FullWeight), int64(n)+int64(floor)))
}

// sizeFor returns the pods for a weight: that share of n with routes, or of all pods without routes.
func sizeFor(weight, n int32, routed bool) int32 {
	full := v1alpha1.FullWeight
	switch {
	case weight <= 0 || n <= 0:
		return 0
	case routed:
		return ceilDiv(int64(weight)*int64(n), int64(full))
	case 2*weight >= full:
		return n
	default:
		return max(1, int32(int64(weight)*int64(n)/int64(full-weight)))
	}
}

// equalLoadSize returns the pods, up to n, with which a routed canary has no more load per pod than n stable
// pods. Busier pods are slower, and an analysis would blame the version.
func equalLoadSize(weight, n int32) int32 {
	return min(n, ceilDiv(int64(weight)*int64(n), int64(max(1, v1alpha1.FullWeight-weight))))
}

// rulesSize returns the pods for the step's routing rules: a mirror's share of n, or one for matches.
func (s step) rulesSize(n int32) int32 {
	switch {
	case s.rules == nil || n <= 0:
		return 0
	case s.rules.Mirror != nil:
		return max(1, sizeFor(s.rules.Mirror.Weight*v1alpha1.FullWeight/100, n, true))
	case len(s.rules.Matches) > 0:
		return 1
	default:
		return 0
	}
}

// size returns the number of canary pods for the step at the allowed weight.
func (s step) size(weight, n int32, by sharing) int32 {
	switch needed := sizeFor(weight, n, by.routed); {
	case by.routed && by.analyzed && !by.rolls: // Replace has no room to spare.
		return max(equalLoadSize(weight, n), s.floor(n), s.rulesSize(n))
	case by.routed:
		return max(needed, s.floor(n), s.rulesSize(n))
	case by.rolls, s.leavesStable(by):
		return min(sizeFor(weight, n, true), s.replaced(n), max(n-1, 0))
	case by.inPlace:
		return min(sizeFor(weight, n, true), s.replaced(n))
	case !by.shielded:
		return min(needed, max(sizeFor(s.weight, n, false), s.floor(n)))
	case weight == 0:
		return s.floor(n)
	default:
		return needed
	}
}

// ceilDiv returns a/b rounded up, or 0 if b is not positive. a must not be negative.
func ceilDiv(a, b int64) int32 {
	if b <= 0 {
		return 0
	}
	return int32(min((a+b-1)/b, math.MaxInt32))
}

func isPartial(weight int32) bool { return weight > 0 && weight < v1alpha1.FullWeight }
