package plan

import (
	"context"
	"math"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// simulateSteps simulates a good version through all steps and adds them to plan.
func (p *planner) simulateSteps(ctx context.Context, plan *Plan) error {
	w, now := p.simulation(), begin
	e := evaluator(w)
	for i, exposure := range p.exposures {
		w.phases = append(w.phases, p.phase(exposure, now))
		verified, status := metav1.NewMicroTime(now), &p.rollout.Status
		status.Release.StepIndex, status.Release.VerifiedAt, status.Release.Gates = int32(i), &verified, nil
		status.Record.DesiredWeight = exposure.Weight
		s, err := p.simulateStep(ctx, e, w, now)
		if err != nil {
			return err
		}
		s.Share = v1alpha1.FormatWeight(int32(math.Round(w.phases[i].lost * float64(v1alpha1.FullWeight))))
		s.Name, s.Weight, s.RequestsPerSecond = exposure.Name, v1alpha1.FormatWeight(exposure.Weight), w.rate*w.phases[i].share
		s.Pods = exposure.Pods
		if err := p.estimateMetrics(ctx, w, now, &s, plan); err != nil {
			return err
		}
		now = now.Add(s.Lasts.Duration)
		if e := exposure.Extras; w.phases[i].share == 0 && e != nil && len(e.Matches) > 0 && s.End != EndPassed {
			s.End, s.Message, s.Lasts.Duration = EndUnknown, "", 0
		}
		plan.Lasts.Duration += s.Lasts.Duration
		plan.Steps = append(plan.Steps, s)
	}
	return nil
}

// simulateStep evaluates a step repeatedly, from start until the step ends.
func (p *planner) simulateStep(ctx context.Context, e *evaluate.Evaluator, w *simulation, start time.Time) (Step, error) {
	s := Step{Metrics: make([]Metric, len(p.required))}
	for now := start; ; {
		v, err := e.Evaluate(ctx, p.request(w, start, now))
		if err != nil {
			return s, err
		}
		v.StepStart = start
		step := gate.Step{
			Terms: decide.Terms(p.rollout, p.service.Replicas, p.provider), Now: now, Since: start,
			Recorded: p.rollout.Status.Release.Gates, Verdict: &v,
		}
		s.Jobs = nil
		for _, job := range step.Terms.Jobs {
			s.Jobs = append(s.Jobs, job.Name)
		}
		step.Terms.Jobs = nil // Assume that a good version passes its Jobs.
		gates := step.Evaluate().Gates
		p.rollout.Status.Release.Gates = gate.Statuses(gates)
		s.Lasts.Duration, s.require, s.timeout = now.Sub(start), step.Terms.Require, step.Terms.Timeout
		p.recordPasses(v, &s)
		if s.end(gates); v.Value == v1alpha1.VerdictFail && s.timeout > 0 {
			s.End, s.Message = EndRolledBack, "the analysis fails it: "+v.Message
		}
		if s.End != "" {
			for _, g := range gates {
				if g.Type == v1alpha1.GateApproval {
					s.Approvals = append(s.Approvals, g.Name)
				}
			}
			return s, nil
		}
		now = start.Add(p.next(gates, s.timeout, start, s.Lasts.Duration))
	}
}

// next returns the offset of a step's next evaluation. The interval grows as the step goes on, but never
// skips the timeout or a gate's deadline.
func (p *planner) next(gates []gate.Gate, timeout time.Duration, start time.Time, lasted time.Duration) time.Duration {
	const precision = 20
	next := lasted + max(p.service.Scrape, lasted/precision).Truncate(time.Second)
	marks := []time.Duration{timeout}
	for _, g := range gates {
		if g.Deadline != nil {
			marks = append(marks, g.Deadline.Sub(start))
		}
	}
	for _, mark := range marks {
		if lasted < mark {
			next = min(next, mark)
		}
	}
	return next
}

// end sets s.End if the gates end the step. It assumes that approvals are immediate.
func (s *Step) end(gates []gate.Gate) {
	waits := false
	for _, g := range gates {
		switch {
		case g.Type == v1alpha1.GateApproval || g.State == v1alpha1.GatePassed:
		case g.State == v1alpha1.GateFailed:
			s.End, s.Message = EndRolledBack, g.Message
			return
		case g.Reason == v1alpha1.GateNoUsers:
			waits = true // That has no timeout.
		case g.Reason != "" && s.Lasts.Duration >= s.timeout:
			// A gate without a reason is not blocked. It passes later, without a verdict.
			s.End, s.Message = EndHeld, "the analysis "+g.Message
			return
		default:
			waits = true
		}
	}
	switch {
	case waits:
	case gate.Analysis(gates).IsUnproven():
		s.End = EndUnproven
	default:
		s.End = EndPassed
	}
}

// recordPasses records the time at which each metric first passes.
func (p *planner) recordPasses(v metrics.Verdict, s *Step) {
	for i, place := range p.required {
		m := v.Metrics[place.all]
		s.Metrics[i].Name = m.Name
		if s.Metrics[i].PassesAfter == nil && m.Verdict == v1alpha1.VerdictPass {
			s.Metrics[i].PassesAfter = &metav1.Duration{Duration: s.Lasts.Duration}
		}
	}
}
