package decide

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// followEdits applies changes of the Rollout and its class to a release that runs its steps.
func (d *draft) followEdits() {
	ofClass := d.isClassEdited()
	switch {
	case d.stage != v1alpha1.StageProgressing, !ofClass && d.st.Record.StepsGeneration == d.in.Rollout.Generation:
	case !d.hasClassProblem():
		d.followSteps()
		d.followApprovals()
	case d.hasUnknownSteps():
		d.followRules(step{}) // The steps of a class have none.
	default:
		d.followSteps()
	}
	if ofClass {
		d.dropClassGates()
	}
}

// recordSteps records the current steps, and where they come from.
func (d *draft) recordSteps() {
	r, generation, class := &d.st.Record, d.in.Rollout.Generation, d.in.Fleet.ClassRevision
	if !d.hasClassProblem() && (r.StepsGeneration != generation || r.ClassRevision != class || r.StepsHash == "") {
		r.StepsGeneration, r.ClassRevision, r.StepsHash = generation, class, d.stepsHash()
	}
}

// stepsHash returns a hash of the steps and the analysis, which is one of their gates.
func (o *observation) stepsHash() string {
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode([]any{o.plan.steps, o.in.Rollout.Spec.Analysis}) // API types always encode.
	return strconv.FormatUint(h.Sum64(), 16)
}

// followSteps relocates the release in edited steps. A decrease applies at once, an increase after the gates.
func (d *draft) followSteps() {
	hash := d.stepsHash()
	if hash == d.st.Record.StepsHash {
		return // Scaling changes the weight of a pod count, which would look like an edit.
	}
	d.edit().Record.StepsHash = hash
	n, had := d.in.Target.Replicas, d.st.Record
	located := d.plan.locate(d.st.Release.StepName, d.st.Release.StepIndex, had.DesiredWeight, n)
	d.recordEarlierSteps(located)
	index := located
	for open := d.firstOpenStep(index); open < index; open = d.firstOpenStep(index) {
		index = open // Its gates may stand for fewer of those before it.
	}
	if index != d.st.Release.StepIndex {
		d.leaveStep()
	}
	if index < located {
		d.event(EventNormal, "StepsEdited", "Hold", fmt.Sprintf("Release %d continues at step %s, because it has not passed the gates of that step", d.st.Release.Number, d.plan.position(index)))
	}
	s := d.plan.at(index)
	// Without spec.traffic, a pod count has no weight at zero replicas.
	if weight := s.exposure(n, d.sharing); weight < had.DesiredWeight && (n > 0 || d.shielded) && (!d.stateful || d.updated < sizeFor(had.DesiredWeight, n, true)) {
		d.stopClock()
		d.st.Record.DesiredWeight = weight
		d.event(EventNormal, "StepsEdited", "LowerExposure", "The current step was edited to give the canary "+d.byKind("less traffic", "fewer pods")+"; this applies immediately")
	}
	d.followRules(s)
	if index != d.st.Release.StepIndex || s.name != d.st.Release.StepName {
		st := d.edit()
		st.Release.StepIndex, st.Release.StepName = index, s.name
	}
	d.recordSteps()
}

// followRules removes routing rules that a step no longer has. Like an increase, new ones apply only after
// the gates have passed.
func (d *draft) followRules(s step) {
	if had := d.st.Record.DesiredExtras; had != "" && had != s.rules.ID() {
		d.stopClock()
		d.st.Record.DesiredExtras = ""
		d.event(EventNormal, "StepsEdited", "LowerExposure", "The matches, mirror or fault of the current step were edited. The old ones are removed now; the new ones apply after the step's gates have passed")
	}
}

// locate returns the step at which a release continues after an edit, without knowing the old steps. If
// the matching step exceeds the allowed weight, it returns the first step that does, to skip none.
func (p plan) locate(name string, index, weight, n int32) int32 {
	index = min(max(index, 0), p.count()-1)
	place := p.same(name, index, weight)
	if p.at(place).exposure(n, p.sharing) <= weight {
		return place
	}
	first := int32(0)
	if !p.shielded {
		// A fixed pod count gains weight when the workload shrinks. Do not go back for that.
		first = min(index, place)
	}
	for i := first; i < place; i++ {
		if p.at(i).exposure(n, p.sharing) > weight {
			return i
		}
	}
	return place
}

// same returns the step that best matches the previous one: by name, then by weight, then by index.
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
