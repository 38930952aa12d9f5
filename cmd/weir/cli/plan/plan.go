// Package plan estimates how long a good version takes to pass a release, and how bad a version must be
// to be detected. It has no formulas of its own. It runs the real evaluator on a simulated service whose
// counters have their expected values, and the real gates decide when each step ends.
package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/steps"
	"github.com/weir-dev/weir/rollout/words"
)

// The usual values of a Service.
const (
	DefaultBaseline = 0.001
	DefaultScrape   = 15 * time.Second
)

// Service holds the assumptions about the workload.
type Service struct {
	// Rate is the number of requests per second. Baseline is the fraction that fails, from 0 to 1.
	Rate, Baseline float64
	Replicas       int32
	// Scrape is the time between two scrapes of a pod.
	Scrape time.Duration
	// Probes are those that each pod counts among its users' requests. They are no part of Rate.
	Probes []metrics.Probe
}

// End is the result of a step for a good version.
type End string

// Results of a step.
const (
	EndPassed     End = "Passed"
	EndUnproven   End = "Unproven"
	EndHeld       End = "Held"
	EndRolledBack End = "RolledBack"
	// EndUnknown means that the canary gets only matching requests, whose rate is unknown.
	EndUnknown End = "Unknown"
)

// Plan is the estimate for one release.
type Plan struct {
	Rollout string `json:"rollout"`
	Steps   []Step `json:"steps"`
	// Lasts is how long a good version takes to pass all steps. It excludes pod startup, approvals and
	// steps of unknown duration.
	Lasts    metav1.Duration `json:"lasts"`
	Warnings []Warning       `json:"warnings"`
	// Propagation is the part of Lasts that the steps may spend waiting for a load balancer.
	Propagation *metav1.Duration `json:"propagation,omitempty"`
	// Replicas is the assumed size of the workload. InPlace is true if the steps replace stable pods.
	Replicas int32 `json:"replicas"`
	InPlace  bool  `json:"inPlace,omitempty"`
	// RollingUpdate is set if a rolling update follows the last step. Its duration is unknown.
	RollingUpdate *RollingUpdate `json:"rollingUpdate,omitempty"`
	// Class names the Rollout's class. ApprovalsFirst are its approvals that come before the first step.
	Class          string   `json:"class,omitempty"`
	ApprovalsFirst []string `json:"approvalsFirst,omitempty"`
	// Notes describe what the estimate leaves out.
	Notes []string `json:"notes,omitempty"`
}

// AddClass adds the approvals of a class, which may be nil, to the plan for an effective spec.
func (p *Plan) AddClass(spec *v1alpha1.RolloutSpec, c *v1alpha1.RolloutClass) {
	if c == nil {
		return
	}
	p.Class = c.Name
	for _, a := range c.Spec.Policy.Approvals {
		switch n := decide.FirstStepNeeding(spec, p.Replicas, spec.Provider(), &a); {
		case n == 0:
			p.ApprovalsFirst = append(p.ApprovalsFirst, a.Name)
		case !slices.ContainsFunc(p.Steps[:n], func(s Step) bool { return slices.Contains(s.Approvals, a.Name) }):
			p.Steps[n-1].Approvals = append(p.Steps[n-1].Approvals, a.Name)
		}
	}
}

// RollingUpdate is the end of a release with capacity.type Replace.
type RollingUpdate struct {
	// Pods is the number of pods that the update starts.
	Pods int32 `json:"pods"`
	// ExtraPods is the room that the steps need beyond the replicas. The update may add its maxSurge.
	ExtraPods int32 `json:"extraPods"`
}

// Warning reports a metric that no version can pass in time.
type Warning struct {
	// Steps lists the affected steps, counting from 1.
	Steps   []int  `json:"steps"`
	Metric  string `json:"metric"`
	Message string `json:"message"`

	// cause is the key for merging warnings whose messages differ only in numbers.
	cause string
}

// Step is the estimate for one step.
type Step struct {
	Name   string `json:"name,omitempty"`
	Weight string `json:"weight"`
	// Share is the part of the requests that the canary gets. Without spec.traffic, it can differ from Weight.
	Share string `json:"share"`
	// Pods is the number of canary pods.
	Pods int32 `json:"pods"`
	// RequestsPerSecond is the canary's request rate.
	RequestsPerSecond float64 `json:"requestsPerSecond"`
	// End and Lasts are the step's result and duration for a good version.
	End   End             `json:"end"`
	Lasts metav1.Duration `json:"lasts"`
	// Message explains why the step is blocked or rolled back.
	Message string `json:"message,omitempty"`
	// Jobs names the step's smoke tests. Their duration is unknown.
	Jobs []string `json:"jobs,omitempty"`
	// Approvals names the step's approval gates.
	Approvals []string `json:"approvals,omitempty"`
	Metrics   []Metric `json:"metrics"`

	// require is the verdict that the step needs, if any. timeout is how long the step waits for it.
	require v1alpha1.RequiredVerdict
	timeout time.Duration
}

// Metric is the estimate for one metric in one step.
type Metric struct {
	Name string `json:"name"`
	// PassesAfter is how long a good version takes to pass, or nil if it never does.
	PassesAfter *metav1.Duration `json:"passesAfter,omitempty"`
	// Found lists the smallest detectable fault for several durations.
	Found []Found `json:"found,omitempty"`
}

// Found is the smallest fault that is detected within a duration.
type Found struct {
	Within metav1.Duration `json:"within"`
	// Share is the fraction of failed or slow requests. It is zero if no fault is detected.
	Share float64 `json:"share,omitempty"`
	// EventsPerHour is the event rate per pod. It replaces Share for Count metrics.
	EventsPerHour float64 `json:"eventsPerHour,omitempty"`
}

// begin is the start time of every simulated release.
var begin = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// planner simulates one release.
type planner struct {
	service   Service
	rollout   *v1alpha1.Rollout
	templates []metrics.Template
	required  []place
	provider  v1alpha1.TrafficProvider
	exposures []decide.Exposure
	// delay is the propagation delay, and omitted describes what the simulation leaves out.
	delay   time.Duration
	omitted []string
	// skipsMetrics saves the time for the estimates of each metric in each step.
	skipsMetrics bool
}

// Make plans the release of a Rollout with its templates.
func Make(ctx context.Context, rollout *v1alpha1.Rollout, templates []metrics.Template, service Service) (*Plan, error) {
	return newPlanner(rollout, templates, service).plan(ctx)
}

func newPlanner(rollout *v1alpha1.Rollout, templates []metrics.Template, service Service) *planner {
	p := &planner{service: service, rollout: rollout.DeepCopy(), templates: withSimulatedSeries(templates), provider: rollout.Spec.Provider()}
	p.required, p.omitted, p.delay = required(p.templates), omissions(templates), decide.PropagationDelay(rollout)
	p.exposures = decide.Exposures(&rollout.Spec, service.Replicas, p.provider)
	p.rollout.Spec.Paused, p.rollout.Spec.PropagationDelay = false, "0s" // The delay is added after the simulation.
	p.rollout.Status = v1alpha1.RolloutStatus{
		Stable: v1alpha1.RevisionStatus{Revision: stableName}, Canary: v1alpha1.RevisionStatus{Revision: canaryName},
		Release: v1alpha1.ReleaseStatus{Number: 1, Stage: v1alpha1.StageProgressing, StartTime: &metav1.Time{Time: begin}},
		Traffic: v1alpha1.TrafficStatus{Provider: p.provider},
		Record:  v1alpha1.Record{Capacity: rollout.Spec.CapacityType(), Replicas: service.Replicas},
	}
	return p
}

func (p *planner) plan(ctx context.Context) (*Plan, error) {
	rollout, service := p.rollout, p.service
	plan := &Plan{Rollout: rollout.Name, Steps: []Step{}, Warnings: []Warning{}, Replicas: service.Replicas, InPlace: explain.InPlace(p.rollout), Notes: p.omitted}
	plan.Notes = append(plan.Notes, p.noAnalysis()...)
	if len(rollout.Spec.ReleaseAfter) > 0 {
		plan.Notes = append(plan.Notes, "The wait for the releases in spec.releaseAfter is not included.")
	}
	if p.sharesByPods() {
		plan.Notes = append(plan.Notes, fmt.Sprintf("Without spec.traffic, the weights follow from the number of pods. The canary runs beside %s, "+
			"so it gets at most 50%% until the promotion.", words.Count(service.Replicas, "stable pod")))
	}
	if rollout.Spec.CapacityType() == v1alpha1.CapacityReplace {
		if plan.InPlace && service.Replicas < 2 {
			return nil, fmt.Errorf("cannot plan rollout %s: without a route, capacity.type Replace waits for at least 2 replicas: set --replicas", rollout.Name)
		}
		plan.RollingUpdate = &RollingUpdate{Pods: service.Replicas - p.exposures[len(p.exposures)-1].Pods}
		if !plan.InPlace {
			plan.RollingUpdate.ExtraPods = slices.MaxFunc(p.exposures, func(a, b decide.Exposure) int { return cmp.Compare(a.Pods, b.Pods) }).Pods
		}
	}
	if err := p.simulateSteps(ctx, plan); err != nil {
		return nil, fmt.Errorf("cannot plan rollout %s: %w", rollout.Name, err)
	}
	plan.addPropagation(p.provider, p.delay)
	return plan, nil
}

// request returns the evaluation request at now, for a step that began at step.
func (p *planner) request(w *simulation, step, now time.Time) metrics.Request {
	rollout := *p.rollout
	rollout.Status.Release.VerifiedAt = &metav1.MicroTime{Time: step}
	seen := analysis.Observation{Replicas: p.service.Replicas, StablePods: w.pods(false, now), CanaryPods: w.pods(true, now), IsRouted: p.provider != v1alpha1.ProviderService}
	var requests *metrics.RequestCounters
	if !w.keepsNames {
		requests, seen.Services = requestCounters(), []providers.Pair{{Stable: stableName, Canary: canaryName}}
	}
	r, _ := analysis.NewRequest(&rollout, p.templates, seen) // A step without canary pods is simulated too.
	r.Now, r.Requests = now, requests
	for _, probe := range p.service.Probes {
		r.Probes = append(r.Probes, metrics.Probe{Period: probe.Period}) // Without a path, any series may count it.
	}
	return r
}

func evaluator(w *simulation) *evaluate.Evaluator {
	return evaluate.NewSequential(func(context.Context, string) (metrics.Source, error) { return w, nil })
}

// simulation returns the simulated service before the canary gets any traffic.
func (p *planner) simulation() *simulation {
	return &simulation{
		scrape: p.service.Scrape, rate: p.service.Rate, baseline: p.service.Baseline, stable: p.service.Replicas,
		fault: faults{failed: p.service.Baseline}, inPlace: explain.InPlace(p.rollout), keepsNames: p.rollout.Spec.IsStatefulSet(),
		probes: p.service.Probes,
	}
}

// sharesByPods reports whether the canary's pods serve beside all stable pods, with nothing to steer the requests.
func (p *planner) sharesByPods() bool {
	return p.rollout.Spec.Traffic == nil && !explain.InPlace(p.rollout)
}

// phase returns the traffic phase of a step that begins at from.
func (p *planner) phase(e decide.Exposure, from time.Time) phase {
	share := steps.Share(&p.rollout.Spec, p.service.Replicas, e)
	if p.sharesByPods() && e.Weight == v1alpha1.FullWeight { // The stable pods serve until the promotion.
		share = float64(e.Pods) / float64(e.Pods+p.service.Replicas)
	}
	ph := phase{from: from, share: share, lost: share, pods: e.Pods}
	if e.Extras != nil && e.Extras.Mirror != nil {
		ph.share = float64(e.Extras.Mirror.Weight) / 100 // Mirroring takes no requests from stable.
	}
	return ph
}
