package sim

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// job is the Job of a gate.
type job struct {
	// late says that a stopped process created it after a newer record.
	late       bool
	name, gate string
	rv         int32
	stamp      int64
	state      gate.JobState
	created    time.Time
	// release and revision that it is about, and the Rollout with which it goes.
	release  int64
	revision string
	owner    types.UID
}

// testTime is how long a smoke test may take.
const testTime = 5 * time.Minute

// tested gives steps a smoke test in the first and the last one with gates.
func tested(steps []v1alpha1.Step) []v1alpha1.Step {
	steps = slices.Clone(steps)
	last := 0
	for i := range steps {
		if steps[i].Gates != nil {
			last = i
		}
	}
	name := "smoke"
	for i := range steps {
		if g := steps[i].Gates; g != nil && (name == "smoke" || i == last) {
			gates := *g
			gates.Jobs = []v1alpha1.JobGate{testGate(name)}
			steps[i].Gates, name = &gates, "load"
		}
	}
	return steps
}

func testGate(name string) v1alpha1.JobGate {
	return v1alpha1.JobGate{Name: name, CronJobRef: v1alpha1.CronJobReference{Name: "test"}, Timeout: "5m"}
}

// observeJobs shows the Jobs of the Rollout, and on live reads whether more may be made.
func (p *process) observeJobs(in *decide.Input) {
	w, st := p.w, &in.Rollout.Status
	gates := gate.JobGates(&in.Rollout.Spec)
	if len(gates) == 0 && !st.Record.Jobs {
		return
	}
	for _, j := range *w.jobs.at(p.View[kindJobs]) {
		if j.owner == in.Rollout.UID {
			one := gate.Job{Name: j.name, Release: j.release, State: j.state, Created: j.created}
			if j.state == gate.JobFailed {
				one.Why, one.Log = "BackoffLimitExceeded", "job/"+j.name
			}
			in.Jobs = append(in.Jobs, one)
		}
	}
	if !in.Fresh || !w.isBarred() {
		return
	}
	for i := range gates {
		if one := gate.JobOf(in.Rollout, st, gates[i].Name, in.Jobs); one.State == gate.JobMissing {
			one.Release, one.State, one.Why = st.Release.Number, gate.JobBarred, "the owner of the CronJob"
			in.Jobs = append(in.Jobs, one)
		}
	}
}

// isBarred says whether the owner of the CronJob does not let gates run it.
func (w *World) isBarred() bool { return w.Now.Before(w.barredUntil) }

// jobNamed finds a Job, nil if there is none.
func (w *World) jobNamed(name string) *job {
	all := *w.jobs.live()
	if i := slices.IndexFunc(all, func(j job) bool { return j.name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// fitsJob checks what must be true before the write of a Job.
func (w *World) fitsJob(p *process, e *decide.Effect) bool {
	j := w.jobNamed(e.Name)
	if e.Kind == decide.EffectStartJob {
		return j == nil && !w.isBarred()
	}
	return j != nil && j.stamp <= p.seq
}

// performJob writes a Job.
func (w *World) performJob(p *process, e *decide.Effect) {
	all := slices.Clone(*w.jobs.live())
	at := slices.IndexFunc(all, func(j job) bool { return j.name == e.Name })
	switch e.Kind {
	case decide.EffectStartJob:
		ro := &w.rollout.at(p.rv).Rollout
		if ro.Spec.Paused {
			w.violate("H25", "a smoke test begins while the Rollout is paused")
		}
		one := job{name: e.Name, rv: 1, stamp: p.seq, state: gate.JobRunning, created: w.Now.Truncate(time.Second),
			release: ro.Status.Release.Number, revision: ro.Status.Canary.Revision, owner: ro.UID, late: w.stale(p)}
		for _, g := range gate.JobGates(&ro.Spec) {
			if gate.JobName(ro, &ro.Status, g.Name) == e.Name {
				one.gate = g.Name
			}
		}
		all = append(all, one)
	case decide.EffectSuspendJob:
		all[at].state, all[at].stamp = gate.JobSuspended, p.seq
		all[at].rv++
	default:
		all = slices.Delete(all, at, at+1)
	}
	*w.jobs.next() = all
}

// stepJobs lets the Job controller act: a test ends as it finds the canary. It is false when
// nothing is left to do.
func (w *World) stepJobs() bool {
	all, ro := *w.jobs.live(), w.rollout.live()
	for i := range all {
		gone := !ro.exists || ro.UID != all[i].owner
		if !gone && (all[i].state != gate.JobRunning || w.testsHang) {
			continue
		}
		all = slices.Clone(all)
		one := &all[i]
		c := w.sets.live().find(hashNamed(one.revision))
		switch {
		case gone:
			w.log("garbage collector deletes Job %s", one.gate)
			all = slices.Delete(all, i, i+1)
		case c == nil || c.available == 0 || w.quality[c.hash.template] == failing:
			one.state = gate.JobFailed
			w.ledger.testFailed = w.ledger.testFailed || one.release == w.status().Release.Number
			w.log("Job of gate %s fails", one.gate)
		default:
			one.state = gate.JobComplete
			w.ledger.tests = append(w.ledger.tests, *one)
			w.log("Job of gate %s is complete", one.gate)
		}
		if !gone {
			one.rv++
		}
		*w.jobs.next() = all
		w.touched = true
		return true
	}
	return false
}

// disturbTests is a fault or a user: tests hang, their CronJob is not to be run for a while, or
// somebody deletes a Job.
func (w *World) disturbTests() {
	switch w.Rand.IntN(3) {
	case 0:
		w.testsHang = !w.testsHang
		w.log("smoke tests hang: %t", w.testsHang)
	case 1:
		w.barredUntil = w.Now.Add(time.Duration(w.Rand.IntN(300)) * time.Second)
		w.log("user: smoke tests may not run for %s", w.barredUntil.Sub(w.Now))
	default:
		if all := *w.jobs.live(); len(all) > 0 {
			w.log("user: deletes the Job of gate %s", all[0].gate)
			*w.jobs.next() = slices.Clone(all[1:])
			w.touched = true
		}
	}
}

// checkTested: H25, a step with a smoke test is left only when a Job of this release, revision and
// gate was complete.
func (w *World) checkTested(g *v1alpha1.Gates, old *v1alpha1.RolloutStatus) {
	for i := range g.Jobs {
		passed := func(j job) bool {
			return j.gate == g.Jobs[i].Name && j.release == old.Release.Number && j.revision == old.Canary.Revision && j.owner == w.rollout.live().UID
		}
		if !slices.ContainsFunc(w.ledger.tests, passed) {
			w.violate("H25", "step %d of release %d is left without smoke test %s", old.Release.StepIndex, old.Release.Number, g.Jobs[i].Name)
		}
	}
}

// hasTestFailed says whether a smoke test may have ended a release.
func (w *World) hasTestFailed(p *process, old *v1alpha1.RolloutStatus) bool {
	return w.ledger.testFailed || slices.ContainsFunc(*w.jobs.at(p.View[kindJobs]), func(j job) bool {
		return j.release == old.Release.Number && j.state != gate.JobComplete && w.Now.Sub(j.created) >= testTime-tolerance
	})
}

// checkJobs: L4, at rest there are only Jobs of the newest release, and none runs that nobody waits
// for. H25, nor has one failed of a release that goes on.
func (w *World) checkJobs() {
	st, ro := w.status(), w.rollout.live()
	for _, j := range *w.jobs.live() {
		if j.late && !st.Record.Jobs && len(gate.JobGates(&ro.Spec)) == 0 && w.exempt(lateJobLeft) {
			continue // Weir no longer looks for Jobs. This late create goes with the Rollout.
		}
		if j.release != st.Release.Number {
			w.violate("L4", "Job %s of release %d is left in release %d", j.gate, j.release, st.Release.Number)
		}
		if j.state == gate.JobRunning && stageOf(st) != v1alpha1.StageProgressing {
			w.violate("L4", "Job %s runs, and nobody waits for it in %s", j.gate, stageOf(st))
		}
		for i := range ro.Spec.Steps {
			g := ro.Spec.Steps[i].Gates
			asked := g != nil && i <= int(st.Release.StepIndex) && slices.ContainsFunc(g.Jobs, func(g v1alpha1.JobGate) bool { return g.Name == j.gate })
			if asked && j.state == gate.JobFailed && stageOf(st) == v1alpha1.StageProgressing && !w.exemptIf(w.target.live().replicas == 0, jobFailedAtZero) {
				w.violate("H25", "release %d rests in spite of a smoke test that has failed", j.release)
			}
		}
	}
}

// endedIsPassed shows a Job that has ended as one that has succeeded.
func endedIsPassed(in *decide.Input) {
	for i := range in.Jobs {
		if j := &in.Jobs[i]; j.State == gate.JobFailed {
			j.State = gate.JobComplete
		}
	}
}
