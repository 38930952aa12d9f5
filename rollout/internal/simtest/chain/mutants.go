package chain

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
)

// Mutant plants a defect by altering the core's input for one predecessor.
type Mutant func(*decide.Input, *predecessor.Entry)

func (m Mutant) apply(in *decide.Input) {
	for i := 0; m != nil && i < len(in.Fleet.Predecessors); i++ {
		m(in, &in.Fleet.Predecessors[i])
	}
}

func mistakes(state, other v1alpha1.PredecessorState) Mutant {
	return func(_ *decide.Input, e *predecessor.Entry) {
		if e.State == state {
			e.State = other
		}
	}
}

func edited(pushes []v1alpha1.Push, edit func(*v1alpha1.Push)) []v1alpha1.Push {
	pushes = slices.Clone(pushes)
	for i := range pushes {
		edit(&pushes[i])
	}
	return pushes
}

func editsTheirs(edit func(*v1alpha1.Push)) Mutant {
	return func(_ *decide.Input, e *predecessor.Entry) { e.Pushes = edited(e.Pushes, edit) }
}

func editsOwn(edit func(*v1alpha1.Push)) Mutant {
	return func(in *decide.Input, _ *predecessor.Entry) {
		in.Rollout = new(*in.Rollout)
		in.Rollout.Status.Pushes = edited(in.Rollout.Status.Pushes, edit)
	}
}

// dropsOwn removes pushes from the Rollout's own list, but never the latest.
func dropsOwn(isDropped func(v1alpha1.Push) bool) Mutant {
	return func(in *decide.Input, _ *predecessor.Entry) {
		if pushes := slices.Clone(in.Rollout.Status.Pushes); len(pushes) > 0 {
			in.Rollout = new(*in.Rollout)
			in.Rollout.Status.Pushes = pushes[:1+len(slices.DeleteFunc(pushes[1:], isDropped))]
		}
	}
}

// CheckMutants plants one defect at a time, and expects its invariant to fail.
func (run Simulation) CheckMutants(t *testing.T) {
	t.Helper()
	const schedules = 10_000
	// The search for a rare defect begins at a seed that has shown it.
	first := map[string]uint64{"IgnoresDegraded": 305, "ForgetsDegraded": 4442, "GrowsAfterRevert": 3628, "NeverForgives": 666}
	for _, c := range []struct {
		name, invariant string
		mutant          Mutant
	}{
		{"IgnoresDegraded", "N1", mistakes(v1alpha1.PredecessorDegraded, "")},
		{"IgnoresCut", "N1", func(_ *decide.Input, e *predecessor.Entry) {
			if e.State == v1alpha1.PredecessorUnreachable {
				*e = predecessor.Entry{} // A remote one without pushes would still lack the images.
			}
		}},
		{"IgnoresSoak", "N1", func(_ *decide.Input, e *predecessor.Entry) { e.Hold = "" }},
		{"IgnoresChangeRef", "N1", editsTheirs(func(p *v1alpha1.Push) { p.ChangeRef = "" })},
		{"NoQuietTime", "N1", editsOwn(func(p *v1alpha1.Push) { p.Time.Time = p.Time.Add(-time.Minute) })},
		{"FollowsRevert", "N2", editsTheirs(func(p *v1alpha1.Push) { p.Revert = false })},
		{"FollowsRevertedCommit", "N2", editsTheirs(func(p *v1alpha1.Push) { p.Withdrawn = p.Withdrawn && p.ChangeRef == "" })},
		{"RelandsAsRevert", "N1", editsTheirs(func(p *v1alpha1.Push) { p.Revert = true })},
		{"ForgetsDegraded", "N1", editsTheirs(func(p *v1alpha1.Push) { p.Degraded = false })},
		{"GrowsAfterRevert", "N3", editsTheirs(func(p *v1alpha1.Push) { p.Withdrawn = false })},
		{"IgnoresLatePush", "N3", func(in *decide.Input, e *predecessor.Entry) {
			if in.Rollout.Status.Release.Stage.GoesUp() && e.State == v1alpha1.PredecessorReleasing {
				e.Status = predecessor.Status{}
			}
		}},
		{"RevertWaits", "N4", editsOwn(func(p *v1alpha1.Push) { p.Revert = false })},
		{"NeverForgives", "N5", func(_ *decide.Input, e *predecessor.Entry) {
			if slices.ContainsFunc(e.Pushes, func(p v1alpha1.Push) bool { return p.PromotionTime == nil }) {
				e.Pushes = edited(e.Pushes, func(p *v1alpha1.Push) { p.Withdrawn = true })
			}
		}},
		{"EditFrees", "N2", editsTheirs(func(p *v1alpha1.Push) { p.ImagesHash = p.VersionHash })},
		{"ForgetsSkipped", "N8", dropsOwn(func(p v1alpha1.Push) bool { return p.PromotionTime == nil })},
		{"MissesOwnStamp", "N8", editsOwn(func(p *v1alpha1.Push) { p.ImagesHash = "" })},
		{"MissesTheirStamp", "N8", editsTheirs(func(p *v1alpha1.Push) { p.ImagesHash = p.VersionHash })},
		{"FollowsWithNewImages", "OnlyRevertsSkipSteps", func(in *decide.Input, e *predecessor.Entry) {
			editsOwn(func(p *v1alpha1.Push) {
				if p.ImagesHash == "1" && len(e.Pushes) > 0 && e.Pushes[0].Revert {
					p.ImagesHash = cmp.Or(in.Target.ImagesHash, p.ImagesHash)
				}
			})(in, e)
		}},
		{"FollowsHoursLater", "OnlyRevertsSkipSteps", func(in *decide.Input, e *predecessor.Entry) {
			editsTheirs(func(p *v1alpha1.Push) {
				if p.Revert && p.PromotionTime != nil && in.Now.Sub(p.Time.Time) > time.Hour {
					p.Time.Time = in.Now.Add(-20 * time.Minute)
				}
			})(in, e)
		}},
		{"LandsWithoutWaiting", "N1", dropsOwn(func(p v1alpha1.Push) bool { return p.ImagesHash == "2" && p.PromotionTime == nil })},
		{"HidesMissing", "N6", mistakes(v1alpha1.PredecessorNotFound, v1alpha1.PredecessorWaiting)},
		{"MissesRemoteCycle", "N6", func(_ *decide.Input, e *predecessor.Entry) { e.Chain = nil }},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := first[c.name]; seed < schedules; seed++ {
				if v := run(New(seed, Options{Mutant: c.mutant})).Violations; len(v) > 0 && strings.HasPrefix(v[0], c.invariant) {
					t.Logf("seed %d: %s", seed, v[0])
					return
				}
			}
			t.Errorf("%s holds in %d schedules", c.invariant, schedules)
		})
	}
}
