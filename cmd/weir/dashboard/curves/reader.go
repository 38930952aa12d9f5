// Package curves reads the canary and stable metrics of a release for the dashboard's plots. It reads in
// the background, so the page never waits for it.
package curves

import (
	"context"
	"maps"
	"sync"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/dashboard/picture"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/analysis"
)

const (
	// refreshInterval is the usual time between two refreshes of a release. To spare an overloaded server, the
	// interval is at least backoffFactor times as long as the last refresh took.
	refreshInterval, backoffFactor = 10 * time.Second, 10
	// refreshTimeout bounds one refresh, including all its queries.
	refreshTimeout = 30 * time.Second
	// idleTTL is how long the plots of a release stay cached after the last request.
	idleTTL = 10 * time.Minute
)

// Options configures how a Reader reaches the metrics.
type Options struct {
	Client client.Client
	// Prometheus is the server that the user specified. If nil, the cluster's MetricSource is used.
	Prometheus *Prometheus
	// API configures access to the API server, which proxies queries to the MetricSource.
	API *rest.Config
	// May reports whether the user has a permission.
	May func(context.Context, authorizationv1.ResourceAttributes) (bool, error)
}

// Prometheus is a metrics source and the labels that identify pods in it.
type Prometheus struct {
	metrics.Source
	PodLabel, NamespaceLabel string
}

// Answer holds the cached plots of a release.
type Answer struct {
	Plots []picture.Plot
	// Problem explains why Plots is empty or stale. If both are empty, the first read is in progress.
	Problem string
	// ReadAt is when the read of Plots began.
	ReadAt time.Time
}

// Reader reads and caches the plots of the releases that users are viewing. It is safe for concurrent use.
type Reader struct {
	client    client.Client
	catalog   *analysis.Catalog
	sources   *sources
	evaluator *evaluate.Evaluator
	now       func() time.Time

	mu       sync.Mutex
	releases map[key]*release
}

// key identifies a release.
type key struct {
	rollout types.UID
	number  int64
}

// NewReader returns a Reader. It sends no queries until Of is called.
func NewReader(o Options) *Reader {
	s := &sources{Options: o, known: map[string]*known{}}
	return &Reader{
		client: o.Client, catalog: analysis.NewCatalog(o.Client), sources: s, now: time.Now, releases: map[key]*release{},
		evaluator: evaluate.New(func(ctx context.Context, name string) (metrics.Source, error) {
			p, err := s.find(ctx, name)
			return p.Source, err
		}),
	}
}

// Of returns the cached plots of a Rollout's latest release. ok is false if the release has no metrics.
// If the plots are stale, Of starts one background refresh for all callers.
func (r *Reader) Of(ctx context.Context, rollout *v1alpha1.Rollout) (answer Answer, ok bool) {
	if !isMeasured(rollout) {
		return Answer{}, false
	}
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.releases, func(_ key, other *release) bool { return now.Sub(other.used) > idleTTL })
	k := key{rollout: rollout.UID, number: rollout.Status.Release.Number}
	known, ok := r.releases[k]
	if !ok {
		known = &release{}
		r.releases[k] = known
	}
	known.used = now
	due, thresholds := known.next, evaluate.Thresholds(rollout.Status.Analysis.Metrics)
	if !maps.Equal(thresholds, known.thresholds) {
		due = known.earliest
	}
	if !known.refreshing && !now.Before(due) {
		known.refreshing, known.thresholds = true, thresholds
		safe.Go(func() { r.refresh(context.WithoutCancel(ctx), known, rollout) }) // The refresh outlives the request.
	}
	return known.answer, true
}

// refresh rereads the plots of a release. On failure it keeps the previous plots.
func (r *Reader) refresh(ctx context.Context, known *release, rollout *v1alpha1.Rollout) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	began := r.now()
	plots, err := safe.Value(func() (plots []picture.Plot, err error) {
		curves, err := r.read(ctx, known, rollout)
		for i := range curves {
			plots = append(plots, picture.Of(&curves[i], time.Local))
		}
		return plots, err
	})
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	backoff := backoffFactor * now.Sub(began)
	known.refreshing, known.earliest, known.next = false, now.Add(backoff), now.Add(max(refreshInterval, backoff))
	if err != nil {
		known.answer.Problem = err.Error()
		return
	}
	known.answer = Answer{Plots: plots, ReadAt: began.Round(0)} // The monotonic clock stands still while a machine sleeps.
}
