// Package plan tells beforehand how a release would go: how long a good version takes to
// pass, and how bad a version has to be to be found. It has no formulas of its own. The
// evaluator looks at an imagined service whose counters have what is to be expected, and the
// decision core says by its verdicts when each step would end.
package plan

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
)

// Service is what a plan presumes of the workload.
type Service struct {
	// Rate of requests a second, and the share of them that fails, from 0 to 1.
	Rate, Baseline float64
	Replicas       int32
	// Scrape is the time between two scrapes of a pod.
	Scrape time.Duration
}

// End is how a good version leaves a step.
type End string

// How a good version leaves a step.
const (
	EndPassed     End = "Passed"
	EndUnproven   End = "Unproven"
	EndHeld       End = "Held"
	EndRolledBack End = "RolledBack"
	// EndUnknown is that of a step for requests that match something: nobody knows how many
	// these are.
	EndUnknown End = "Unknown"
)

// Plan of a release.
type Plan struct {
	Rollout string `json:"rollout"`
	Steps   []Step `json:"steps"`
	// Lasts is how long a good version takes to pass all steps, without the time that pods
	// take to start and people to answer, and without steps of which nobody knows it.
	Lasts    metav1.Duration `json:"lasts"`
	Warnings []Warning       `json:"warnings"`
}

// Warning is about metrics that keep a step from ending whatever the version is like.
type Warning struct {
	// Steps, of which the first is 1.
	Steps   []int  `json:"steps"`
	Metric  string `json:"metric"`
	Message string `json:"message"`

	// cause tells warnings apart whose messages differ in numbers alone.
	cause string
}

// Step of a release.
type Step struct {
	Name   string `json:"name,omitempty"`
	Weight string `json:"weight"`
	// RequestsPerSecond that the canary gets.
	RequestsPerSecond float64 `json:"requestsPerSecond"`
	// End of the step for a good version, and after what time.
	End   End             `json:"end"`
	Lasts metav1.Duration `json:"lasts"`
	// Message says why the step does not end well.
	Message string `json:"message,omitempty"`
	// Jobs that smoke-test the version meanwhile. How long they take is not known.
	Jobs []string `json:"jobs,omitempty"`
	// Approvals that are asked for then.
	Approvals []string `json:"approvals,omitempty"`
	Metrics   []Metric `json:"metrics"`

	// require is the verdict that the step needs, empty where it needs none, and timeout
	// how long it waits for it.
	require v1alpha1.RequiredVerdict
	timeout time.Duration
}

// Metric in a step.
type Metric struct {
	Name string `json:"name"`
	// PassesAfter is how long a good version takes to pass. Absent: it never does.
	PassesAfter *metav1.Duration `json:"passesAfter,omitempty"`
	// Found are the least faults that are found within some times.
	Found []Found `json:"found,omitempty"`
}

// Found says which fault is found within a time.
type Found struct {
	Within metav1.Duration `json:"within"`
	// Share of the requests that fail, or of a latency that are slow. Absent: none is found.
	Share float64 `json:"share,omitempty"`
	// EventsPerHour in each pod, of metrics that count events by time.
	EventsPerHour float64 `json:"eventsPerHour,omitempty"`
}

// begin of every imagined release.
var begin = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// planner of one release.
type planner struct {
	service   Service
	rollout   *v1alpha1.Rollout
	templates []metrics.Template
	required  []place
	provider  v1alpha1.TrafficProvider
	exposures []decide.Exposure
}

// Make plans the release of a Rollout with its templates.
func Make(ctx context.Context, rollout *v1alpha1.Rollout, templates []metrics.Template, service Service) (*Plan, error) {
	p := &planner{service: service, rollout: rollout.DeepCopy(), templates: imagined(templates), provider: rollout.Spec.Provider()}
	p.required = required(p.templates)
	p.exposures = decide.Exposures(&rollout.Spec, service.Replicas, p.provider)
	p.rollout.Spec.Paused = false
	p.rollout.Status = v1alpha1.RolloutStatus{
		Stable: v1alpha1.RevisionStatus{Revision: stableName}, Canary: v1alpha1.RevisionStatus{Revision: canaryName},
		Release: v1alpha1.ReleaseStatus{Number: 1, Stage: v1alpha1.StageProgressing, StartTime: &metav1.Time{Time: begin}},
		Traffic: v1alpha1.TrafficStatus{Provider: p.provider},
	}
	plan := &Plan{Rollout: rollout.Name, Warnings: []Warning{}}
	if err := p.walk(ctx, plan); err != nil {
		return nil, fmt.Errorf("cannot plan rollout %s: %w", rollout.Name, err)
	}
	return plan, nil
}

// request of a look at a world, in the step that began at a time.
func (p *planner) request(w *world, step, now time.Time) metrics.Request {
	r := analysis.Subject(p.rollout, p.templates)
	r.StablePods, r.CanaryPods = w.pods(false, now), w.pods(true, now)
	r.Requests, r.StableServices, r.CanaryServices = counted(), []string{stableName}, []string{canaryName}
	r.StepStart, r.Now, r.NextWeight = step, now, decide.WeightAfter(p.rollout, p.service.Replicas, p.provider)
	if t := p.rollout.Spec.Traffic; t != nil && len(t.RouteRefs) > 0 {
		r.Weight = decide.AllowedWeight(&p.rollout.Status)
	}
	return r
}

// evaluator of a world.
func evaluator(w *world) *evaluate.Evaluator {
	return evaluate.New(func(context.Context, string) (metrics.Source, error) { return w, nil })
}

// world of the service, before any exposure.
func (p *planner) world() *world {
	return &world{
		begin: begin, scrape: p.service.Scrape, rate: p.service.Rate, baseline: p.service.Baseline, stable: p.service.Replicas,
		fault: faults{failed: p.service.Baseline},
	}
}

// phase of a step that begins at a time.
func (p *planner) phase(e decide.Exposure, from time.Time) phase {
	share := float64(e.Weight) / float64(v1alpha1.FullWeight)
	ph := phase{from: from, share: share, lost: share, pods: e.Pods}
	if e.Extras != nil && e.Extras.Mirror != nil {
		ph.share = float64(e.Extras.Mirror.Weight) / 100 // Copies: the stable version has them all.
	}
	return ph
}
