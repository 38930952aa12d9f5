// Package analysis evaluates the metrics of releases in the background.
//
// Queries can be slow, so the reconciler never runs them. It registers a release with a Runner and reads
// the latest verdict from memory. The Runner evaluates again when the verdict expects new data, and
// triggers a reconcile only if the result changes. Nothing is persisted: a restarted controller reads
// the same samples and reaches the same verdict. Only the measurements of an HTTP endpoint start over.
package analysis

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strconv"
	"sync"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/safe"
)

// The interval that an evaluator requests is clamped to minInterval and maxInterval. The default is maxInterval.
const (
	minInterval = time.Second
	maxInterval = time.Minute
	// retryInterval applies after an error, and at least shareInterval if only the traffic share is measured.
	retryInterval = 5 * time.Second
	shareInterval = 5 * time.Second
	// shareTime limits the period over which the traffic share is measured, because a new controller reads all of it.
	shareTime = time.Hour
	// evaluationTimeout limits one evaluation, including all its queries.
	evaluationTimeout = 30 * time.Second
)

// Evaluator turns metrics into a verdict. It keeps no state between calls.
type Evaluator interface {
	Evaluate(ctx context.Context, request metrics.Request) (metrics.Verdict, error)
}

// Pods lists the pods of each version of a release, including deleted pods. ok is false until they are known.
type Pods interface {
	Names(owner v1alpha1.Key) (stable, canary []string, ok bool)
}

// CallsFinder returns the counters of the mesh proxy in the pods of a release, or nil if they have none. ok is
// false until the pods are known.
type CallsFinder func(owner v1alpha1.Key) (counters *evidence.CallCounters, ok bool)

// Measurer counts the requests that each version's Services served between start and subject.Now, using
// the named MetricSource. ok is false if the source does not count requests.
type Measurer func(ctx context.Context, source string, subject metrics.Request, start time.Time) (share evaluate.Share, ok bool, err error)

// Observer records the result and duration of each evaluation.
type Observer interface {
	Look(verdict v1alpha1.VerdictValue, took time.Duration, err error)
}

// Answer is the latest analysis result for a release.
type Answer struct {
	// Verdict is nil without templates.
	Verdict *metrics.Verdict
	// Share is the canary's traffic share in this step, over at most an hour. It is nil if not measured.
	Share *Share
	// NotMeasured says why a route's Share is nil. ShareFailed is true if the step must wait for it.
	NotMeasured string
	ShareFailed bool
	// StepStart identifies the step that Verdict.Step and Share apply to. They are not valid for any other step.
	StepStart time.Time
}

// Share is a measured share of the traffic.
type Share struct {
	evaluate.Share
	Start, End time.Time
	// ByPods is true if the pods have counted the requests.
	ByPods bool
}

// Runner periodically evaluates the releases passed to Follow. It is safe for concurrent use.
type Runner struct {
	// Calls serves the signal Calls. It is optional, and must be set before Start.
	Calls CallsFinder
	// Probes returns the probes of a release's pods, or nil until it has any. It is optional, and must be
	// set before Start.
	Probes func(owner v1alpha1.Key) []metrics.Probe
	// Labels returns the labels of each version's pods. ok is false until they are known. It is optional, and
	// must be set before Start.
	Labels func(owner v1alpha1.Key) (stable, canary map[string]string, ok bool)

	evaluator Evaluator
	measure   Measurer
	pods      Pods
	observer  Observer
	changed   func(owner v1alpha1.Key)

	mutex    sync.Mutex
	ctx      context.Context
	followed map[v1alpha1.Key]*followed
}

// followed is the state of one release. It is guarded by the Runner's mutex.
type followed struct {
	subject metrics.Request
	answer  *Answer
	// again wakes the loop when the subject has changed, or a background read has a finding.
	again  chan struct{}
	cancel context.CancelFunc
	// measuring delivers the result of the share query in flight, if any. Only the loop uses it.
	measuring chan measurement
}

// New returns a Runner. It calls changed, which must not block, when a release's Answer changes.
func New(evaluator Evaluator, measure Measurer, pods Pods, observer Observer, changed func(owner v1alpha1.Key)) *Runner {
	return &Runner{
		evaluator: evaluator, measure: measure, pods: pods, observer: observer, changed: changed,
		followed: map[v1alpha1.Key]*followed{},
	}
}

// Start runs evaluations until ctx is done, including those of releases that were followed before Start.
func (r *Runner) Start(ctx context.Context) error {
	r.mutex.Lock()
	r.ctx = ctx
	for owner, f := range r.followed {
		r.run(owner, f)
	}
	r.mutex.Unlock()
	<-ctx.Done()
	return nil
}

// Follow starts or updates the evaluation of a release. The Runner fills in the time of subject, and the
// pods if it names none. A verdict requires templates, and a measured share requires Services. A changed subject
// is evaluated immediately, and an unchanged subject has no effect.
//
// If subject.Requests is nil, the release keeps its previous counters. The data plane may be unknown
// while a user edits a route's parents, but failures that it has already counted must still take effect.
// A rolling update keeps the first RollingSince that it was given.
func (r *Runner) Follow(owner v1alpha1.Key, subject metrics.Request) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	f, ok := r.followed[owner]
	if !ok {
		f = &followed{subject: subject, again: make(chan struct{}, 1)}
		r.followed[owner] = f
		if r.ctx != nil {
			r.run(owner, f)
		}
		return
	}
	same := !isDifferentRelease(f.subject, subject)
	if same && subject.Requests == nil {
		subject.Requests = f.subject.Requests
	}
	if same && !subject.RollingSince.IsZero() {
		subject.RollingSince = cmp.Or(f.subject.RollingSince, subject.RollingSince)
	}
	if reflect.DeepEqual(f.subject, subject) {
		return
	}
	if !same {
		f.answer = nil
	}
	f.subject = subject
	f.wake()
}

// wake asks for an immediate evaluation. It does not need the mutex.
func (f *followed) wake() {
	select {
	case f.again <- struct{}{}:
	default: // The loop has been woken already.
	}
}

// isDifferentRelease reports whether two requests belong to different releases, or to steps that are
// separate comparisons.
func isDifferentRelease(a, b metrics.Request) bool {
	return a.Release != b.Release || a.CanaryRevision != b.CanaryRevision || !b.UpdatedAfter.IsZero() && !a.Start.Equal(b.Start)
}

// Forget stops evaluating the owner's release.
func (r *Runner) Forget(owner v1alpha1.Key) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if f, ok := r.followed[owner]; ok {
		if f.cancel != nil {
			f.cancel()
		}
		delete(r.followed, owner)
	}
}

// Answer returns the latest result for the owner's release. ok is false if there is none yet.
func (r *Runner) Answer(owner v1alpha1.Key) (answer Answer, ok bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	f, found := r.followed[owner]
	if !found || f.answer == nil {
		return Answer{}, false
	}
	return *f.answer, true
}

// run starts the loop of one release. The caller holds the mutex.
func (r *Runner) run(owner v1alpha1.Key, f *followed) {
	ctx, cancel := context.WithCancel(r.ctx)
	f.cancel = cancel
	safe.Go(func() {
		defer cancel()
		timer := time.NewTimer(0)
		defer timer.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-f.again:
			case <-timer.C:
			}
			delay := retryInterval
			safe.Do(func() { delay = r.poll(ctx, owner, f) })
			timer.Reset(delay)
		}
	})
}

// poll evaluates a release once, stores the result, and returns the delay until the next evaluation.
func (r *Runner) poll(ctx context.Context, owner v1alpha1.Key, f *followed) time.Duration {
	r.mutex.Lock()
	subject := f.subject
	r.mutex.Unlock()
	ok := true
	if len(subject.CanaryPods) == 0 {
		subject.StablePods, subject.CanaryPods, ok = r.pods.Names(owner)
	}
	if ok && r.Probes != nil {
		subject.Probes = r.Probes(owner)
		ok = subject.Probes != nil || len(subject.CanaryPods) == 0
	}
	if ok && r.Labels != nil && len(evaluate.PodLabels(subject.Templates...)) > 0 {
		subject.StableLabels, subject.CanaryLabels, ok = r.Labels(owner)
	}
	if ok && r.Calls != nil && usesCalls(subject.Templates) {
		subject.Calls, ok = r.Calls(owner)
	}
	if !ok {
		return minInterval
	}
	subject.Now, subject.OnFinding = time.Now(), f.wake

	answer := Answer{StepStart: subject.StepStart}
	interval := min(max(subject.Now.Sub(subject.StepStart)/10, shareInterval), maxInterval)
	if len(subject.Templates) > 0 {
		answer.Verdict, interval = r.evaluate(ctx, subject)
	}
	publish := func(answer Answer) {
		// If the loop is stopping, the result is incomplete.
		if ctx.Err() == nil && r.store(f, subject, &answer) {
			r.changed(owner)
		}
	}
	if isSplit(subject) {
		// Only a verdict that could pass the step waits for the share.
		if v := answer.Verdict; v != nil && (v.Value == v1alpha1.VerdictFail || v.Doubt != "" || v.IsDeclining() || isNoData(v)) {
			early, _ := r.Answer(owner) // Keep the last share, which names its own start.
			early.Verdict, early.StepStart = v, subject.StepStart
			publish(early)
		}
		began := time.Now()
		m, ok := r.awaitShare(ctx, f, subject, interval)
		if !ok {
			return 0
		}
		answer.setShare(subject, m)
		interval -= time.Since(began)
	} else if len(subject.CanaryServices) == 0 {
		answer.Share = podShare(subject, answer.Verdict)
	}
	publish(answer)
	return interval
}

// evaluate calls the evaluator. An error becomes a NoData verdict, which halts the release without failing it.
func (r *Runner) evaluate(ctx context.Context, request metrics.Request) (*metrics.Verdict, time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, evaluationTimeout)
	defer cancel()
	var verdict metrics.Verdict
	var err error
	if panicked := safe.Call(func() error {
		verdict, err = r.evaluator.Evaluate(ctx, request)
		return nil
	}); panicked != nil {
		err = fmt.Errorf("cannot evaluate the analysis: %w", panicked)
	}
	r.observer.Look(verdict.Value, time.Since(request.Now), err)
	if err != nil {
		return &metrics.Verdict{
			Release: request.Release, Revision: request.CanaryRevision,
			Value: v1alpha1.VerdictNoData, Step: v1alpha1.VerdictNoData,
			Reason: "EvaluationFailed", Message: err.Error(),
			MissingSince: request.Now,
		}, retryInterval
	}
	interval := maxInterval
	if !verdict.NextLook.IsZero() {
		interval = min(max(verdict.NextLook.Sub(request.Now), minInterval), maxInterval)
	}
	return &verdict, interval
}

// store stores an answer and reports whether it changed in a way that can affect a decision. Newer data
// counts as a change once a minute, so that users see current numbers.
func (r *Runner) store(f *followed, subject metrics.Request, answer *Answer) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if isDifferentRelease(f.subject, subject) {
		return false // The release changed during the evaluation.
	}
	old := f.answer
	if old != nil && isNoData(old.Verdict) && isNoData(answer.Verdict) && old.Verdict.MissingSince.Before(answer.Verdict.MissingSince) {
		answer.Verdict.MissingSince = old.Verdict.MissingSince // The same data gap continues.
	}
	f.answer = answer
	return old == nil || changeKey(old) != changeKey(answer)
}

func isNoData(v *metrics.Verdict) bool { return v != nil && v.Value == v1alpha1.VerdictNoData }

// changeKey returns a comparable summary of the fields that can affect a decision.
func changeKey(a *Answer) [5]string {
	g := [5]string{3: a.StepStart.String()}
	if v := a.Verdict; v != nil {
		g[0], g[1], g[2] = string(v.Value), string(v.Step), v.Reason
		g[4] = fmt.Sprint(v.Lone, v.Doubt != "", v.LooksWorse, v.Counters, v.Samples, v.MissingUsers, v.IsFailing, v.IsStableFailing) + v.StableFails + v.Wait.For + v.WindowEnd.Truncate(time.Minute).String()
		for _, d := range v.Declines {
			g[4] += " " + d.Metric + " " + strconv.FormatBool(d.IsFailure)
		}
		for _, n := range v.Notices {
			g[4] += " " + n.Subject
		}
	}
	return g
}
