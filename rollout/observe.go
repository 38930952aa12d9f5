package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/optional"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/workload"
)

// observation is everything that one reconcile has read.
type observation struct {
	// rollout has the effective spec, with the traffic of its release, and is never written. stored is the object as the API server has it.
	rollout, stored *v1alpha1.Rollout
	resolution
	memory *memory
	facts  workload.Facts
	// provider splits the routes in target. It is nil if there are no routes.
	provider  providers.Router
	target    providers.Target
	templates []metrics.Template
	// attached checks the copies of rules and Services.
	attached *policy.Set
	// requests are the request counters of the gateway or mesh. They are nil if not known yet, or if
	// there are none, in which case uncounted gives the reason.
	requests  *metrics.RequestCounters
	uncounted string
	// sourceAdvice ends a message about uncounted, if a MetricSource could supply the counters.
	sourceAdvice string
	input        decide.Input
	// sticky and warnings are what the provider reports about the routes.
	sticky   bool
	warnings []string
	// recorded is when this reconcile began its last write of the Rollout, or zero if it made none.
	recorded time.Time
	// readErr is the error behind input.Unread.
	readErr error
	// hasAnalysis is true if the reads for the pod watch and the analysis have succeeded.
	hasAnalysis bool
	// done is true once an effect has made facts stale.
	done bool
}

// liveReadTimeout bounds the live reads for one decision, so that the reconcile has time left to act on their failure.
const liveReadTimeout = 40 * time.Second

// observeLive is observe on live reads. If the workload cannot be read, it returns what the caches have.
func (r *Reconciler) observeLive(ctx context.Context, rollout *v1alpha1.Rollout) *observation {
	readCtx, cancel := context.WithTimeout(ctx, liveReadTimeout)
	defer cancel()
	o := r.observe(readCtx, rollout, true)
	if !o.input.Unread.Workload || rollout.Spec.IsStatefulSet() {
		return o
	}
	cached := r.observe(ctx, rollout, false)
	cached.readErr, cached.input.Unread = o.readErr, o.input.Unread
	return cached
}

// observe reads the input for a decision, from the API server if live is true. It describes a failed read in
// the input, and never treats it as a missing object.
func (r *Reconciler) observe(ctx context.Context, rollout *v1alpha1.Rollout, live bool) *observation {
	o := &observation{rollout: decide.WithReleaseTraffic(rollout), stored: rollout, memory: r.memories.of(rollout)}
	o.input = decide.Input{
		Term: r.Term, Fresh: live, Rollout: rollout, Provider: rollout.Spec.Provider(),
		RaisedExposureSeq: o.memory.increasedExposureSeq, Memory: o.memory.Memory,
		DefaultReadyWhen: r.ReadyWhen,
	}
	r.observeClass(ctx, o)
	var approvals safe.Group
	approvals.Go(func() (err error) {
		o.input.Approvals, err = r.approvals(ctx, rollout, live)
		return err
	})
	err := safe.Call(func() error { return r.observeTraffic(ctx, o, live) })
	if o.addReadError(approvals.Wait()); err != nil {
		o.readErr, o.input.Unread = err, decide.Unread{Message: err.Error(), Workload: true, Pods: true}
		o.input.Fresh, o.input.Target, o.input.Now = false, decide.Target{}, r.Now()
		return o
	}
	o.checkDefaultCapacity()
	o.observeSpec()
	o.addReadError(r.observeOthers(ctx, o))
	o.addReadError(r.observeSuccessor(ctx, o))
	err = r.observeAnalysis(ctx, o)
	o.addReadError(err)
	o.hasAnalysis = err == nil
	// Read the clock last, so that no observation is later than Now.
	o.input.Now = r.Now()
	r.observeFreezes(ctx, o)
	r.observePredecessors(ctx, o)
	r.observeConfig(o)
	r.observeKept(o)
	o.input.IsPruned = r.owners.IsPruned(types.NamespacedName{Namespace: rollout.Namespace, Name: rollout.Name})
	return o
}

// addReadError notes the failure of a read that a rollback can do without. err may be nil.
func (o *observation) addReadError(err error) {
	if err != nil && o.readErr == nil {
		o.readErr, o.input.Unread.Message = err, err.Error()
	}
}

func (r *Reconciler) read(ctx context.Context, key types.NamespacedName, live bool) (*v1alpha1.Rollout, error) {
	cache := r.Cached
	if live {
		cache = nil
	}
	return r.owners.Read(ctx, cache, r.Live, key, &v1alpha1.Rollout{})
}

// observeTraffic reads the routes, the workload and the Services between them.
func (r *Reconciler) observeTraffic(ctx context.Context, o *observation, live bool) error {
	stage := o.rollout.Status.Release.Stage
	o.target = providers.Target{
		Namespace: o.rollout.Namespace, Owner: o.rollout.Name, OwnerUID: string(o.rollout.UID),
		Releasing: stage.GoesUp(), Ending: stage.UnderWay() && !stage.GoesUp(),
		Routes: routes(o.rollout), Pairs: pairs(o.rollout.Status.Traffic.Services),
		Extras:  o.rollout.Spec.Extras(o.rollout.Status.Record.DesiredExtras),
		Planned: plannedRules(o.rollout), PlannedWeights: plannedWeights(o.rollout),
		Session: session(o.rollout, decide.AllowedWeight(&o.rollout.Status)), Watching: analysis.StableSince(o.rollout) != nil,
	}
	if live && stage == v1alpha1.StageRollingBack {
		o.target.RollingBack = o.rollout.Status.Canary.Revision
	}
	r.readAttached(ctx, o, live)
	var seen providers.Observation
	var err error
	if len(o.target.Routes) > 0 {
		o.provider, o.target.Reads = r.Routes, providers.Reads{}
		if seen, err = o.observeRoutes(ctx, live); err != nil {
			return err
		}
	}
	if len(o.target.Routes) > 0 && len(seen.Routes) == 0 {
		seen.Services = o.rollout.Status.Traffic.Services // Routes that cannot be read may still lead to them.
	}
	if o.facts, err = r.Workload.Observe(ctx, o.rollout, seen.Services, live); err != nil {
		return fmt.Errorf("cannot observe the workload: %w", err)
	}
	o.addReadError(o.facts.ReadErr)
	o.input.Unread.Pods = o.facts.LacksPodFacts
	// The routes were read before the workload's Services were known. Read them again if the Services
	// differ from the status, or if a release is about to start.
	if found := pairs(o.facts.Services()); o.provider != nil && (!slices.Equal(found, o.target.Pairs) || o.isDue()) {
		o.target.Starting = o.isDue()
		o.target.Releasing = o.target.Releasing || o.target.Starting
		o.target.Routes, o.target.Pairs = routes(o.rollout), found
		o.input.Problems = nil
		if o.target.Starting {
			r.readAttached(ctx, o, live)
		}
		if seen, err = o.observeRoutes(ctx, live); err != nil {
			return err
		}
	}
	o.facts.Target.Hold = r.Hold
	o.input.Target, o.input.Sets, o.input.Backends = o.facts.Target, o.facts.Sets, o.facts.Backends
	o.input.Preview, o.input.Jobs, o.input.StatefulSet = o.facts.Preview, o.facts.Jobs, o.facts.StatefulSet
	o.input.Failures, o.input.Restart, o.input.Health = o.facts.Failures, o.facts.Restart, o.facts.Health
	// Report the root cause first: a missing workload, then the routes, then their backends.
	if o.facts.Target.UID == "" {
		o.input.Problems = append(slices.Clone(o.facts.Problems), o.input.Problems...)
	} else {
		o.input.Problems = append(o.input.Problems, o.facts.Problems...)
	}
	if o.provider != nil {
		o.input.Route = route(seen, len(o.target.Routes), o.target.Extras)
	}
	o.input.LoadBalancer = cmp.Or(seen.LoadBalancer, o.facts.LoadBalancer)
	r.observePolicies(ctx, o, seen.Services)
	o.setCounters(seen)
	o.sticky, o.warnings = seen.Sticky, seen.Warnings
	o.reportUnchecked()
	return nil
}

// isDue reports whether a new template waits for its release to start.
func (o *observation) isDue() bool {
	status, revision := &o.rollout.Status, o.facts.Target.Revision
	return !status.Release.Stage.UnderWay() && status.Stable.Revision != "" &&
		!slices.Contains([]string{"", status.Stable.Revision, status.Release.FailedRevision}, revision)
}

// observeRoutes is readRoutes, but falls back on the caches. A provider reads more than a rollback needs.
func (o *observation) observeRoutes(ctx context.Context, live bool) (seen providers.Observation, err error) {
	if live {
		err = optional.Read(ctx, func(ctx context.Context) (err error) {
			seen, err = o.readRoutes(ctx, true)
			return err
		})
		if o.addReadError(err); err == nil {
			return seen, nil
		}
	}
	return o.readRoutes(ctx, false)
}

// readRoutes reads the routes and adds their problems to o. It skips missing routes, which carry no traffic.
func (o *observation) readRoutes(ctx context.Context, live bool) (providers.Observation, error) {
	for {
		seen, err := o.provider.Observe(ctx, o.target, live)
		if err == nil {
			return seen, nil
		}
		refs, left := o.target.Routes, len(o.target.Routes)
		for _, cause := range causes(err) {
			if missing, ok := errors.AsType[*providers.NotFoundError](cause); ok {
				o.dropRoute(missing)
			} else if unsupported, ok := errors.AsType[*providers.UnsupportedError](cause); ok {
				o.problem(v1alpha1.ReasonUnsupported, "spec.traffic.routeRefs", unsupported.Error())
			} else {
				return seen, fmt.Errorf("cannot read the routes: %w", err)
			}
		}
		if len(o.target.Routes) == left {
			return seen, nil
		}
		if left = len(o.target.Routes); left == 0 && seen.Split {
			o.target.Routes = refs // A canary Ingress has outlived its route, and would split the one that replaces it.
			return seen, nil
		} else if left == 0 {
			return providers.Observation{}, nil
		}
		o.input.Problems = slices.DeleteFunc(o.input.Problems, func(p decide.Problem) bool {
			return p.Reason == v1alpha1.ReasonUnsupported // The next iteration reports these again.
		})
	}
}

// dropRoute removes a missing route from the target, and adds a problem if the spec names the route.
func (o *observation) dropRoute(missing *providers.NotFoundError) {
	is := func(ref v1alpha1.RouteReference) bool { return ref.Kind == missing.Kind && ref.Name == missing.Name }
	o.target.Routes = slices.DeleteFunc(slices.Clone(o.target.Routes), is)
	if t := o.rollout.Spec.Traffic; t != nil && slices.ContainsFunc(t.RouteRefs, is) {
		o.problem(v1alpha1.ReasonInvalidSpec, "spec.traffic.routeRefs", missing.Error())
	}
}

// problem adds a reason why the Rollout cannot work.
func (o *observation) problem(reason, field, message string) {
	o.input.Problems = append(o.input.Problems, decide.Problem{Reason: reason, Field: field, Message: message})
}

// causes splits a joined error into its parts.
func causes(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	return []error{err}
}

// route converts a provider's observation for package decide. Without routes it reports the highest
// possible fencing token, because no route can carry an outdated split.
func route(seen providers.Observation, routes int, rules *v1alpha1.Extras) *decide.Route {
	if routes == 0 {
		return &decide.Route{Accepted: true, Processed: true, Stamp: math.MaxInt64}
	}
	out := &decide.Route{
		Split: seen.Split, Unsplit: seen.Unsplit, Weight: seen.Weight, LowestWeight: seen.LowestWeight,
		Accepted: seen.Accepted, Processed: seen.Processed, Message: seen.Message, Stamp: seen.Stamp, HighestStamp: seen.HighestStamp,
		ForeignWriter: seen.ForeignWriter, ForeignWriteTime: seen.ForeignWriteTime, Routes: seen.Routes, Unannounced: seen.Unannounced,
		Rejected: seen.Rejected, Unconfirmed: seen.Unconfirmed,
		Whole: seen.Whole, Stray: seen.Stray, Loose: seen.Loose, Sticky: seen.Sticky,
	}
	if seen.Extras {
		out.Extras = rules.ID()
	}
	return out
}

// plannedRules returns the routing rules of all steps.
func plannedRules(rollout *v1alpha1.Rollout) []*v1alpha1.Extras {
	var out []*v1alpha1.Extras
	for i := range rollout.Spec.Steps {
		if e := &rollout.Spec.Steps[i].Extras; e.ID() != "" {
			out = append(out, e)
		}
	}
	return out
}

// plannedWeights returns the weights of all steps. With routes, weights do not depend on the number of pods.
func plannedWeights(rollout *v1alpha1.Rollout) []int32 {
	var out []int32
	for _, step := range decide.Exposures(&rollout.Spec, 1, rollout.Spec.Provider()) {
		out = append(out, step.Weight)
	}
	return out
}

// routes returns the routes in the spec and, unless the Rollout is idle, the routes in the status. A
// split route must be restored even if it was removed from the spec.
func routes(rollout *v1alpha1.Rollout) []v1alpha1.RouteReference {
	var refs []v1alpha1.RouteReference
	if t := rollout.Spec.Traffic; t != nil {
		refs = slices.Clone(t.RouteRefs)
	}
	if stage := rollout.Status.Release.Stage; stage == "" || stage == v1alpha1.StageIdle {
		return refs
	}
	for _, name := range rollout.Status.Traffic.Routes {
		kind, name, ok := strings.Cut(name, "/")
		if ok && !slices.ContainsFunc(refs, func(ref v1alpha1.RouteReference) bool { return ref.Kind == kind && ref.Name == name }) {
			refs = append(refs, v1alpha1.RouteReference{Kind: kind, Name: name})
		}
	}
	return refs
}

// pairs pairs each of the user's Services with its canary Service, sorted by name.
func pairs(services []string) []providers.Pair {
	var out []providers.Pair
	for _, name := range slices.Sorted(slices.Values(services)) {
		out = append(out, providers.Pair{Stable: name, Canary: workload.CanaryServiceName(name)})
	}
	return out
}

// approvals returns a Rollout's Approvals, oldest first. It reads them live only in stages where an
// Approval can end or delay the release. In other stages a new Approval only starts something, which a
// later reconcile can do, so the cache is enough. If the live read fails, it returns the cached ones with the error.
func (r *Reconciler) approvals(ctx context.Context, rollout *v1alpha1.Rollout, live bool) ([]v1alpha1.Approval, error) {
	var liveErr error
	if live && measured(rollout) {
		var approvals []v1alpha1.Approval
		liveErr = optional.Read(ctx, func(ctx context.Context) (err error) {
			approvals, err = round.Approvals(ctx, r.Live, v1alpha1.KindRollout, rollout)
			return err
		})
		if liveErr == nil {
			return approvals, nil
		}
	}
	approvals, err := round.Approvals(ctx, r.Cached, v1alpha1.KindRollout, rollout)
	return approvals, errors.Join(liveErr, err)
}

// observeAnalysis resolves the templates and takes the newest verdict.
func (r *Reconciler) observeAnalysis(ctx context.Context, o *observation) error {
	if answer, ok := r.Analyses.Answer(key(o.rollout)); ok {
		o.setAnswer(answer)
	}
	templates, problems, err := r.Templates.Resolve(ctx, o.rollout)
	if err != nil {
		return fmt.Errorf("cannot read the analysis: %w", err)
	}
	o.templates, o.input.FindsLeaks = templates, analysis.FindsLeaks(templates)
	if err := r.observeGatewayCounters(ctx, o); err != nil {
		return err
	}
	problems = append(problems, o.signalProblems()...)
	switch {
	case len(problems) == 0:
	case o.rollout.Spec.Analysis.Reports():
		o.setNoData(problems[0])
	default:
		o.input.Problems = append(o.input.Problems, problems...)
	}
	if err := r.observeSources(ctx, o); err != nil {
		return err
	}
	return r.observeUnmeasurable(ctx, o)
}

// setAnswer adds the verdict and the measured traffic share to the input.
func (o *observation) setAnswer(answer analysis.Answer) {
	if answer.Verdict != nil {
		// The analysis triggers a reconcile when its answer changes. Estimates differ in every
		// evaluation, so they trigger none and package decide polls for them.
		verdict := *answer.Verdict
		verdict.StepStart = answer.StepStart
		o.input.Verdict = &verdict
	}
	if s := answer.Share; s != nil {
		o.input.Measured = &decide.Measured{
			Canary: int64(math.Round(s.Canary)), Total: int64(math.Round(s.Total)), Start: s.Start, End: s.End,
			IncludesUnrouted: s.IncludesUnrouted, ByPods: s.ByPods,
		}
	} else if answer.NotMeasured != "" {
		o.input.Measured = &decide.Measured{Start: answer.StepStart, Problem: answer.NotMeasured, Failed: answer.ShareFailed}
	}
}

// setNoData turns a problem of a report-only analysis into a NoData verdict, so that it does not block
// the release. A Fail verdict from the remaining metrics takes precedence.
func (o *observation) setNoData(problem decide.Problem) {
	status, v := &o.rollout.Status, gate.Verdict{}
	if o.input.Verdict != nil {
		v = *o.input.Verdict
	}
	if !measured(o.rollout) || v.Value == v1alpha1.VerdictFail {
		return
	}
	v.Release, v.Revision = status.Release.Number, status.Canary.Revision
	if since := status.Release.VerifiedAt; since != nil {
		v.StepStart = since.Time
	}
	v.Value, v.Step, v.Reason, v.Message = v1alpha1.VerdictNoData, v1alpha1.VerdictNoData, problem.Reason, problem.Message
	o.input.Verdict = &v
}
