package decide

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// step is one step in effect: as written, of the default ramp, or appended.
type step struct {
	name     string
	weight   int32
	replicas *intstr.IntOrString
	extras   *v1alpha1.Extras
	gates    *v1alpha1.Gates
	// appended says that nobody wrote this step: it is only the way to promotion.
	appended bool
}

// plan is the list of steps in effect: as they are written, or the default ramp, and one to
// everybody at the end where none is written.
type plan struct {
	steps []v1alpha1.Step
	sharing
	// isRevert leaves only the step to everybody, without gates.
	isRevert bool
}

// sharing is how the two versions share the traffic.
type sharing struct {
	// shielded: traffic can be kept away from the canary's pods. Otherwise every pod serves.
	shielded bool
	// routed: routes set the canary's share. Otherwise it follows the number of pods.
	routed bool
	// switched: shielded but not routed. The selectors of Services carry the weight.
	switched bool
}

// planOf is the plan of a spec with a provider.
func planOf(spec *v1alpha1.RolloutSpec, provider v1alpha1.TrafficProvider) plan {
	shielded, switched := provider != v1alpha1.ProviderKubernetes, provider == v1alpha1.ProviderService
	return plan{steps: spec.Steps, sharing: sharing{shielded: shielded, routed: shielded && !switched, switched: switched}}
}

// in is the plan as a release follows it.
func (p plan) in(release *v1alpha1.ReleaseStatus) plan {
	p.isRevert = release.Revert && release.Stage != v1alpha1.StageIdle
	return p
}

// rampLength is the number of steps of a Rollout that names none.
const rampLength = 5

// at gives step i. An index beyond the end is the last step: steps may have been taken away
// by an edit.
func (p plan) at(i int32) step {
	n := int32(len(p.steps))
	switch i = max(i, 0); {
	case p.isRevert:
	case n == 0:
		return step{weight: [rampLength]int32{100, 500, 2500, 5000, v1alpha1.FullWeight}[min(i, rampLength-1)]}
	case i < n:
		return written(&p.steps[i])
	case p.count() == n:
		return written(&p.steps[n-1])
	}
	full := intstr.FromString("100%")
	return step{weight: v1alpha1.FullWeight, replicas: &full, appended: true}
}

// count of the steps in effect, at least one.
func (p plan) count() int32 {
	n := int32(len(p.steps))
	switch {
	case p.isRevert:
		return 1
	case n == 0:
		return rampLength
	case written(&p.steps[n-1]).isFull(p.shielded):
		return n
	default:
		return n + 1
	}
}

// position says which of the steps an index is, such as 2/5.
func (p plan) position(index int32) string {
	n := p.count()
	return fmt.Sprintf("%d/%d", min(index+1, n), n)
}

// step is the current step.
func (d *decider) step() step { return d.plan.at(d.st.Release.StepIndex) }

// size is the size that the canary ought to have now.
func (d *decider) desiredSize() int32 {
	n := d.in.Target.Replicas
	if d.stage == v1alpha1.StagePromoting || d.stage == v1alpha1.StageAdopting || d.fallback() == fallbackCanary {
		return n
	}
	size := d.step().size(d.st.Record.DesiredWeight, n, d.sharing)
	if d.st.Release.SecondPodAt != nil && size == 1 {
		return min(2, n)
	}
	return size
}

// written is a step as somebody wrote it.
func written(s *v1alpha1.Step) step {
	weight, _ := v1alpha1.ParseWeight(s.Weight)
	return step{name: s.Name, weight: weight, replicas: s.Replicas, extras: &s.Extras, gates: s.Gates}
}

// isFull reports whether a step is written to bring the canary to all of the traffic, or
// where every pod serves to the full number of pods.
func (s step) isFull(shielded bool) bool {
	return s.weight == v1alpha1.FullWeight ||
		!shielded && s.replicas != nil && s.replicas.Type == intstr.String && s.replicas.StrVal == "100%"
}

// terms are what the step waits for that a release is at.
func (p plan) terms(st *v1alpha1.RolloutStatus, analysis *v1alpha1.Analysis, n int32) gate.Terms {
	if p.isRevert {
		return gate.Terms{}
	}
	s, exposure := p.at(st.Release.StepIndex), gate.Nobody
	if s.exposure(n, p.shielded) > 0 || s.extras.ID() != "" {
		exposure = gate.Partial
		// A step that was edited to all of the traffic is not there yet.
		if below := p.shielded && st.Record.DesiredWeight < v1alpha1.FullWeight; !below && s.isFull(p.shielded) {
			exposure = gate.Everybody
		}
	}
	t := gate.TermsOf(s.gates, analysis, exposure)
	if s.appended && t.Ungated != "" {
		t.Hold, t.Ungated = 0, "" // Nobody wrote this step, so there is nothing to make good.
	}
	if len(p.steps) == 0 && exposure == gate.Everybody {
		t.Hold = gate.ImpliedHold // An analysis alone would end the last default step at once.
	}
	return t
}

// Terms are what the step waits for that a Rollout's release is at, beside so many replicas.
func Terms(rollout *v1alpha1.Rollout, replicas int32, provider v1alpha1.TrafficProvider) gate.Terms {
	return planOf(&rollout.Spec, provider).in(&rollout.Status.Release).terms(&rollout.Status, rollout.Spec.Analysis, replicas)
}

// Exposure is what a step in effect gives the canary.
type Exposure struct {
	Name string
	// Weight in parts per 10,000.
	Weight int32
	// Pods of the canary.
	Pods   int32
	Extras *v1alpha1.Extras
}

// Exposures are those of all steps in effect, for a workload of so many replicas.
func Exposures(spec *v1alpha1.RolloutSpec, replicas int32, provider v1alpha1.TrafficProvider) []Exposure {
	p, weight := planOf(spec, provider), int32(0)
	list := make([]Exposure, p.count())
	for i := range list {
		s := p.at(int32(i))
		weight = max(weight, s.exposure(replicas, p.shielded))
		list[i] = Exposure{Name: s.name, Weight: weight, Pods: s.size(weight, replicas, p.sharing), Extras: s.extras}
		if e := &list[i]; p.switched && weight > 0 && weight < v1alpha1.FullWeight && replicas > 0 {
			e.Weight = e.Pods * v1alpha1.FullWeight / (e.Pods + replicas)
		}
	}
	return list
}

// WeightBefore is the highest weight below another one in the steps in effect, 0 where
// there is none.
func WeightBefore(spec *v1alpha1.RolloutSpec, weight int32) int32 {
	p, before := planOf(spec, spec.Provider()), int32(0)
	for i := range p.count() {
		if w := p.at(i).weight; w < weight {
			before = max(before, w)
		}
	}
	return before
}

// WeightAfter is the exposure that a release goes to from its current step, in parts per
// 10,000: that of the next step, or of the same one if it was edited to more. After the
// last step it is all.
func WeightAfter(rollout *v1alpha1.Rollout, replicas int32, provider v1alpha1.TrafficProvider) int32 {
	p, st := planOf(&rollout.Spec, provider).in(&rollout.Status.Release), &rollout.Status
	next := st.Release.StepIndex
	if p.at(next).exposure(replicas, p.shielded) <= st.Record.DesiredWeight {
		next++
	}
	if next >= p.count() || st.Release.Stage != v1alpha1.StageProgressing {
		return v1alpha1.FullWeight
	}
	return max(p.at(next).exposure(replicas, p.shielded), st.Record.DesiredWeight)
}

// floor is the least size that a step asks for, out of n.
func (s step) floor(n int32) int32 {
	if s.replicas == nil {
		return 0
	}
	if s.replicas.Type == intstr.Int {
		return min(max(s.replicas.IntVal, 0), n)
	}
	percent, err := strconv.Atoi(strings.TrimSuffix(s.replicas.StrVal, "%"))
	if err != nil {
		return 0
	}
	return min(ceilDiv(int64(percent)*int64(n), 100), n)
}

// exposure is the weight that a step allows. Where every pod serves, the share of the
// traffic is the share of the pods, so a number of pods is a weight as well; a
// full number of pods is the full weight.
func (s step) exposure(n int32, shielded bool) int32 {
	if shielded {
		return s.weight
	}
	floor := s.floor(n)
	if n > 0 && floor >= n {
		return v1alpha1.FullWeight
	}
	return max(s.weight, ceilDiv(int64(floor)*int64(v1alpha1.FullWeight), int64(n)+int64(floor)))
}

// sizeFor is the size that a weight needs out of n replicas: with routes that
// share of them, without routes as many as make that share of all pods.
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

// extrasSize is the size that the step's extras need out of n replicas: with a
// mirror its share, with matches, whose share nobody knows, one pod at least.
func (s step) extrasSize(n int32) int32 {
	switch {
	case s.extras == nil || n <= 0:
		return 0
	case s.extras.Mirror != nil:
		return max(1, sizeFor(s.extras.Mirror.Weight*v1alpha1.FullWeight/100, n, true))
	case len(s.extras.Matches) > 0:
		return 1
	default:
		return 0
	}
}

// size is the size of the canary in a step, of which weight is allowed.
func (s step) size(weight, n int32, by sharing) int32 {
	switch needed := sizeFor(weight, n, by.routed); {
	case by.routed:
		return max(needed, s.floor(n), s.extrasSize(n))
	case !by.shielded:
		return min(needed, max(sizeFor(s.weight, n, false), s.floor(n)))
	case weight == 0:
		return s.floor(n)
	default:
		return needed
	}
}

// ceilDiv divides a, which is not negative, by b and rounds up. By nothing it
// is nothing.
func ceilDiv(a, b int64) int32 {
	if b <= 0 {
		return 0
	}
	return int32(min((a+b-1)/b, math.MaxInt32))
}

// locate finds the step at which a release goes on after its steps were edited.
// Its place is the step of the same name; else the one at the same exposure, the
// same index first; else the same index. Where that exposes more than is allowed
// now, it goes on at the first step that does, so that none is left out. It
// never depends on what the old steps were.
func (p plan) locate(name string, index, weight, n int32) int32 {
	index = min(max(index, 0), p.count()-1)
	place := p.same(name, index, weight)
	if p.at(place).exposure(n, p.shielded) <= weight {
		return place
	}
	first := int32(0)
	if !p.shielded {
		// Without routes a number of pods exposes more when the workload shrinks:
		// that is no reason to go back.
		first = min(index, place)
	}
	for i := first; i < place; i++ {
		if p.at(i).exposure(n, p.shielded) > weight {
			return i
		}
	}
	return place
}

// same finds the step that is most likely the one that the release was at.
func (p plan) same(name string, index, weight int32) int32 {
	for i := range p.count() {
		if name != "" && p.at(i).name == name {
			return i
		}
	}
	if !p.shielded || p.at(index).weight == weight {
		return index
	}
	for i := range p.count() {
		if p.at(i).weight == weight {
			return i
		}
	}
	return index
}
