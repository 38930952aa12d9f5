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
	name, gate string
	rv         int32
	token      int64
	state      gate.JobState
	created    time.Time
	// release and revision are what the Job tests. owner is the UID of its Rollout.
	release  int64
	revision string
	owner    types.UID
}

// testTime is how long a smoke test may take.
const testTime = 5 * time.Minute

// tested returns a copy of steps with a smoke test in the first and the last step that has gates.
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

// observeJobs adds the Rollout's Jobs to the input. A live read also shows whether new Jobs are forbidden.
func (p *process) observeJobs(in *decide.Input) {
	env, st := p.env, &in.Rollout.Status
	gates := gate.JobGates(&in.Rollout.Spec)
	if len(gates) == 0 && !st.Record.Jobs {
		return
	}
	for _, j := range *env.jobs.at(p.View[kindJobs]) {
		if j.owner == in.Rollout.UID {
			one := gate.Job{Name: j.name, Release: j.release, State: j.state, Created: j.created}
			if j.state == gate.JobFailed {
				one.Why, one.Log = "BackoffLimitExceeded", "job/"+j.name
			}
			in.Jobs = append(in.Jobs, one)
		}
	}
	if !in.Fresh || !env.isBarred() {
		return
	}
	for i := range gates {
		if one := gate.JobOf(in.Rollout, st, gates[i].Name, in.Jobs); one.State == gate.JobMissing {
			one.Release, one.State, one.Why = st.Release.Number, gate.JobBarred, "the owner of the CronJob"
			in.Jobs = append(in.Jobs, one)
		}
	}
}

// isBarred reports whether the CronJob's owner forbids gates to run it.
func (env *environment) isBarred() bool { return env.Now.Before(env.barredUntil) }

// jobNamed returns the named Job, or nil.
func (env *environment) jobNamed(name string) *job {
	all := *env.jobs.live()
	if i := slices.IndexFunc(all, func(j job) bool { return j.name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// fitsJob reports whether the preconditions of an effect on a Job hold.
func (env *environment) fitsJob(p *process, e *decide.Effect) bool {
	j := env.jobNamed(e.Name)
	if e.Kind == decide.EffectStartJob {
		return j == nil && !env.isBarred()
	}
	return j != nil && j.token <= p.seq
}

func (env *environment) performJob(p *process, e *decide.Effect) {
	all := slices.Clone(*env.jobs.live())
	at := slices.IndexFunc(all, func(j job) bool { return j.name == e.Name })
	switch e.Kind {
	case decide.EffectStartJob:
		ro := &p.rollout
		if ro.Spec.Paused {
			env.violate("H25", "a smoke test begins while the Rollout is paused")
		}
		one := job{name: e.Name, rv: 1, token: p.seq, state: gate.JobRunning, created: env.Now.Truncate(time.Second),
			release: ro.Status.Release.Number, revision: ro.Status.Canary.Revision, owner: ro.UID}
		for _, g := range gate.JobGates(&ro.Spec) {
			if gate.JobName(ro, &ro.Status, g.Name) == e.Name {
				one.gate = g.Name
			}
		}
		all = append(all, one)
	case decide.EffectSuspendJob:
		all[at].state, all[at].token = gate.JobSuspended, p.seq
		all[at].rv++
	default:
		all = slices.Delete(all, at, at+1)
	}
	*env.jobs.next() = all
}

// stepJobs garbage-collects or finishes one Job. A smoke test succeeds if the canary is healthy. It
// returns false if there is nothing to do.
func (env *environment) stepJobs() bool {
	all, ro := *env.jobs.live(), env.rollout.live()
	for i := range all {
		gone := !ro.exists || ro.UID != all[i].owner
		if !gone && (all[i].state != gate.JobRunning || env.testsHang) {
			continue
		}
		all = slices.Clone(all)
		one := &all[i]
		c := env.sets.live().find(hashNamed(one.revision))
		switch {
		case gone:
			env.log("garbage collector deletes Job %s", one.gate)
			all = slices.Delete(all, i, i+1)
		case c == nil || c.available == 0 || env.quality[c.hash.template] == failing:
			one.state = gate.JobFailed
			env.ledger.testFailed = env.ledger.testFailed || one.release == env.status().Release.Number
			env.log("Job of gate %s fails", one.gate)
		default:
			one.state = gate.JobComplete
			env.ledger.tests = append(env.ledger.tests, *one)
			env.log("Job of gate %s is complete", one.gate)
		}
		if !gone {
			one.rv++
		}
		*env.jobs.next() = all
		env.touched = true
		return true
	}
	return false
}

// disturbTests makes smoke tests hang, forbids them for a while, or deletes a Job.
func (env *environment) disturbTests() {
	switch env.Rand.IntN(3) {
	case 0:
		env.testsHang = !env.testsHang
		env.log("smoke tests hang: %t", env.testsHang)
	case 1:
		env.barredUntil = env.Now.Add(time.Duration(env.Rand.IntN(300)) * time.Second)
		env.log("user: smoke tests may not run for %s", env.barredUntil.Sub(env.Now))
	default:
		if all := *env.jobs.live(); len(all) > 0 {
			env.log("user: deletes the Job of gate %s", all[0].gate)
			*env.jobs.next() = slices.Clone(all[1:])
			env.touched = true
		}
	}
}

// checkTested checks H25: a step with a smoke test ends only after a Job for this release, revision and
// gate has completed.
func (env *environment) checkTested(g *v1alpha1.Gates, old *v1alpha1.RolloutStatus) {
	for i := range g.Jobs {
		passed := func(j job) bool {
			return j.gate == g.Jobs[i].Name && j.release == old.Release.Number && j.revision == old.Canary.Revision && j.owner == env.rollout.live().UID
		}
		if !slices.ContainsFunc(env.ledger.tests, passed) {
			env.violate("H25", "step %d of release %d is left without smoke test %s", old.Release.StepIndex, old.Release.Number, g.Jobs[i].Name)
		}
	}
}

// hasTestFailed reports whether a smoke test of the release has failed or timed out.
func (env *environment) hasTestFailed(p *process, old *v1alpha1.RolloutStatus) bool {
	return env.ledger.testFailed || slices.ContainsFunc(*env.jobs.at(p.View[kindJobs]), func(j job) bool {
		return j.release == old.Release.Number && j.state != gate.JobComplete && env.Now.Sub(j.created) >= testTime-tolerance
	})
}

// checkJobs checks L4 and H25 at rest. All Jobs belong to the newest release, they run only while it
// progresses, and a failed Job has ended it.
func (env *environment) checkJobs() {
	st, ro := env.status(), env.rollout.live()
	for _, j := range *env.jobs.live() {
		if j.release != st.Release.Number {
			env.violate("L4", "Job %s of release %d is left in release %d", j.gate, j.release, st.Release.Number)
		}
		if j.state == gate.JobRunning && stageOf(st) != v1alpha1.StageProgressing {
			env.violate("L4", "Job %s runs, and nobody waits for it in %s", j.gate, stageOf(st))
		}
		for i := range ro.Spec.Steps {
			g := ro.Spec.Steps[i].Gates
			asked := g != nil && i <= int(st.Release.StepIndex) && slices.ContainsFunc(g.Jobs, func(g v1alpha1.JobGate) bool { return g.Name == j.gate })
			if asked && j.state == gate.JobFailed && stageOf(st) == v1alpha1.StageProgressing {
				env.violate("H25", "release %d rests in spite of a smoke test that has failed", j.release)
			}
		}
	}
}

// endedIsPassed makes failed Jobs appear successful to the core.
func endedIsPassed(in *decide.Input) {
	for i := range in.Jobs {
		if j := &in.Jobs[i]; j.State == gate.JobFailed {
			j.State = gate.JobComplete
		}
	}
}
