package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// A smoke test is a Job that a gate runs while its step is exposed. The Job and its log stay until the
// next release. If it is still running when the release leaves its steps, it is suspended.

func (o *observation) jobsOf(gates []v1alpha1.JobGate) []gate.Job {
	jobs := make([]gate.Job, len(gates))
	for i := range gates {
		jobs[i] = gate.JobOf(o.in.Rollout, o.st, gates[i].Name, o.in.Jobs)
	}
	return jobs
}

// startJobs creates the missing Jobs of the step's gates.
func (d *decider) startJobs() {
	for i := range d.gates {
		g := &d.gates[i]
		if g.Type != v1alpha1.GateJob || g.State != v1alpha1.GateWaiting || gate.JobOf(d.in.Rollout, d.st, g.Name, d.in.Jobs).State != gate.JobMissing {
			continue
		}
		if !d.st.Record.Jobs {
			d.edit().Record.Jobs = true // It stays set, because a former leader may create a Job at any time.
		}
		d.do(Effect{Kind: EffectStartJob, Name: g.Job, Revision: d.st.Canary.Revision, Raise: true, Why: "gate " + g.Name + " waits for it"})
	}
}

// failedJob describes a failed smoke test of the steps so far, or returns "". None counts at zero replicas.
func (o *observation) failedJob() string {
	if o.stage != v1alpha1.StageProgressing || o.hasTooFewReplicas() || o.st.Record.Asleep {
		return ""
	}
	for i := int32(0); i <= o.st.Release.StepIndex && len(o.in.Jobs) > 0; i++ {
		gates := o.plan.at(i).gates
		for j, job := range o.jobsOf(gates.Jobs) {
			if job.State == gate.JobFailed {
				return job.FailedText(gates.Jobs[j].Name, o.in.Rollout.Namespace)
			}
		}
	}
	return ""
}

// tidyJobs suspends or deletes Jobs that are no longer needed.
func (d *decider) tidyJobs() {
	progressing := d.stage == v1alpha1.StageProgressing
	for i := range d.in.Jobs {
		switch j := &d.in.Jobs[i]; {
		case j.State == gate.JobMissing || j.State == gate.JobBarred:
		case j.Release != d.st.Release.Number:
			d.do(Effect{Kind: EffectDeleteJob, Name: j.Name, Why: "another release has begun"})
		case !progressing && j.State == gate.JobRunning:
			d.do(Effect{Kind: EffectSuspendJob, Name: j.Name, Why: "its release does not wait for it any more"})
		case progressing && d.st.Record.Asleep && j.State != gate.JobComplete:
			d.do(Effect{Kind: EffectDeleteJob, Name: j.Name, Why: "the workload is scaled to zero, so it has to start again"})
		}
	}
}
