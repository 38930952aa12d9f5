package prometheus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"k8s.io/utils/lru"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// DefaultTimeout applies separately to a query and to its wait in the queue.
	DefaultTimeout = 10 * time.Second
	// DefaultConcurrency is the default number of concurrent queries.
	DefaultConcurrency = 8
	// DefaultMaxBytes is the default size limit of a response.
	DefaultMaxBytes = 16 << 20

	// namesPerQuery and timePerQuery limit the owners and range of one query. Larger reads are split.
	namesPerQuery = 100
	timePerQuery  = 2 * time.Hour
	// maxSamples limits the samples of one read, across all its queries.
	maxSamples = 1_000_000
	// maxClassicOnly is the capacity of Source.classicOnly.
	maxClassicOnly = 16384
	// staleAfter is the maximum age of a namespace's newest sample at a query point.
	staleAfter = 2 * time.Minute

	// testQuery reads no series, and belongs to no namespace.
	testQuery = "1"
)

// Options configures a Source.
type Options struct {
	// Dial opens all connections, including those to an OAuth2 token server, and must check the address.
	// It is required unless Transport is set. It should time out before Timeout, so that errors name the
	// step that failed.
	Dial Dial
	// Transport, if set, is used instead of Dial and httpConfig, for example to go through the API
	// server's proxy.
	Transport http.RoundTripper
	// Timeout limits each query. Zero means DefaultTimeout.
	Timeout time.Duration
	// Concurrency limits the number of concurrent queries. Zero means DefaultConcurrency.
	Concurrency int
	// MaxBytes limits the size of a response. Zero means DefaultMaxBytes.
	MaxBytes int64
	// Authorizer is called before each query for a namespace. If it is nil, all namespaces are allowed.
	Authorizer Authorizer
}

// Authorizer decides which namespaces may use a source.
type Authorizer interface {
	// Authorize returns an error unless the namespace may use the source.
	Authorize(ctx context.Context, namespace string) error
}

// Source is a client for the Prometheus query API. It implements metrics.Source and is safe for concurrent use.
type Source struct {
	spec       v1alpha1.PrometheusSource
	timeout    time.Duration
	fairQueue  *httpclient.FairQueue
	api        promv1.API
	closer     http.RoundTripper
	authorizer Authorizer
	matchers   *promql.Matchers
	// large limits the answers of this source that have a slot of the allowance.
	large *httpclient.FairQueue
	// classicOnly holds the hashes of selectors and owners that had no native histogram.
	classicOnly *lru.Cache
	// unconfined is the same source without namespace isolation.
	unconfined *Source
}

var _ metrics.Source = &Source{}

// New returns a Source without contacting the server. httpConfig is the value of ConfigKey in the
// Secret, if there is one. Errors name the invalid field.
func New(spec v1alpha1.PrometheusSource, httpConfig []byte, options Options) (*Source, error) {
	if options.Dial == nil && options.Transport == nil {
		return nil, errors.New("cannot make a Prometheus source without a dialer that checks addresses")
	}
	if err := checkURL(spec.URL); err != nil {
		return nil, fmt.Errorf("spec.prometheus.url: %w", err)
	}
	if r := spec.RequestsByService; r != nil {
		if err := checkRequests(r); err != nil {
			return nil, fmt.Errorf("spec.prometheus.requestsByService.%w", err)
		}
	}
	if errs := Validate(&spec); len(errs) > 0 {
		return nil, errs[0]
	}
	matchers, _ := promql.ParseMatchers(spec.Matchers) // Validate has checked them.
	options.Timeout = cmp.Or(options.Timeout, DefaultTimeout)
	options.Concurrency = cmp.Or(options.Concurrency, DefaultConcurrency)
	options.MaxBytes = cmp.Or(options.MaxBytes, DefaultMaxBytes)
	transport := httpclient.Bounded(options.Transport, options.MaxBytes)
	if options.Transport == nil {
		var err error
		if transport, err = httpclient.NewTransport(httpConfig, options.Dial, options.Timeout, options.MaxBytes); err != nil {
			return nil, fmt.Errorf("spec.prometheus.httpConfigSecretRef: %w", err)
		}
	}
	httpClient := &http.Client{Transport: httpclient.Backoff(&inspector{next: transport})}
	client, err := api.NewClient(api.Config{Address: spec.URL, Client: httpClient})
	if err != nil {
		return nil, fmt.Errorf("spec.prometheus.url: %w", err)
	}
	spec.PodLabel, spec.NamespaceLabel = spec.Labels()
	s := &Source{
		spec: spec, timeout: options.Timeout, authorizer: options.Authorizer, matchers: &matchers,
		fairQueue: httpclient.NewFairQueue(options.Concurrency), api: promv1.NewAPI(matrixClient{client, httpClient}), closer: transport,
		classicOnly: lru.New(maxClassicOnly), large: httpclient.NewFairQueue(allowance.SlotsPerSource),
	}
	s.unconfined = new(*s)
	s.unconfined.spec.NamespaceIsolation = nil
	return s, nil
}

// checkURL refuses an address that is not a plain http or https URL.
func checkURL(raw string) error {
	parsed, err := httpclient.CheckURL(raw, "http://prometheus.monitoring:9090")
	switch {
	case err != nil:
		return err
	case parsed.RawQuery != "" || parsed.Fragment != "":
		return errors.New("it may have no query and no fragment")
	}
	return nil
}

// Delay returns how long samples take to arrive. See [metrics.CompleteUntil].
func (s *Source) Delay() time.Duration { return s.spec.Delay.Or(0) }

// Close closes the idle connections.
func (s *Source) Close() {
	httpclient.CloseIdle(s.closer)
}

// Check verifies that the server can evaluate a trivial query, and has series that the matchers select.
func (s *Source) Check(ctx context.Context) error {
	value, err := s.instant(ctx, "", testQuery, time.Time{})
	if err != nil {
		return err
	}
	if vector, ok := value.(model.Vector); ok && len(vector) == 1 && vector[0] != nil { // VictoriaMetrics has no scalars.
		value = &model.Scalar{Value: vector[0].Value}
	}
	if scalar, ok := value.(*model.Scalar); !ok || scalar.Value != 1 {
		return &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the source gives a wrong result for the test query 1"}
	}
	return s.checkMatchers(ctx, time.Time{})
}

// Values implements metrics.Source.
func (s *Source) Values(ctx context.Context, namespace, query string, points metrics.QueryRange) ([]metrics.Value, error) {
	points.Start = points.Start.Truncate(time.Millisecond)
	query, err := s.confine(namespace, query)
	if err != nil {
		return nil, err
	}
	// Query freshness first, so that the inspector has identified the server before the main query.
	newest, err := s.newest(ctx, namespace, points)
	if err != nil {
		return nil, err
	}
	if err := s.checkInputs(ctx, namespace, query, points); err != nil {
		return nil, err
	}
	matrix, err := s.matrix(ctx, namespace, query, points)
	if err != nil {
		return nil, err
	}
	answer := byTime(matrix)
	points.Start = answeredStart(points, answer)
	values := make([]metrics.Value, points.Count)
	for i := range values {
		at := points.Start.Add(time.Duration(i) * points.Step)
		values[i] = singleValue(answer[at.UnixMilli()])
		values[i].Time = at
		// Staleness cannot be determined if the namespace has no samples at all.
		if len(newest) > 0 && values[i].Missing == "" && !fresh(newest[at.UnixMilli()], at) {
			values[i] = metrics.Value{Time: at, Missing: metrics.StaleData}
		}
	}
	return values, nil
}

// newest returns the time of the namespace's newest scrape, or else push, at each point. It is needed
// because PromQL's lookback reuses the last sample for minutes, which hides that scraping has stopped.
func (s *Source) newest(ctx context.Context, namespace string, points metrics.QueryRange) (map[int64][]float64, error) {
	newest := map[int64][]float64{}
	for _, name := range targetMetrics {
		selector := promql.Selector{}.Named(name).With(s.spec.NamespaceLabel, namespace)
		matrix, err := s.matrix(ctx, namespace, fmt.Sprintf("max(timestamp(%s))", selector), points)
		if err != nil {
			return nil, err
		}
		found := byTime(matrix)
		maps.Copy(found, newest)
		if newest = found; len(newest) >= points.Count {
			break
		}
	}
	if len(newest) == 0 { // With mistyped matchers, a query that has a default value would pass.
		return nil, s.checkMatchers(ctx, points.Start.Add(time.Duration(points.Count-1)*points.Step))
	}
	return newest, nil
}

// fresh reports whether the newest scrape is recent enough at the given time.
func fresh(newest []float64, at time.Time) bool {
	v := singleValue(newest)
	return v.Missing == "" && float64(at.UnixMilli())/1000-v.Value <= staleAfter.Seconds()
}

// Counters implements metrics.Source. For owners without matching series, it falls back to the native
// histogram if the name ends in _count, and to target_info if the name is "up".
func (s *Source) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	parsed, owners, err := s.parse(selector, owners)
	if err != nil {
		return nil, err
	}
	over, budget := span{start, end, timePerQuery}, maxSamples
	all, err := s.owned(ctx, parsed, owners, over, &budget)
	name, isCount := strings.CutSuffix(parsed.Name(), countSuffix)
	switch {
	case err != nil:
		return nil, err
	case isCount && name != "":
		over.portion = timePerHistogramQuery
	case name == "up":
		name = metrics.TargetInfo
	default:
		return all, nil
	}
	others, err := s.owned(ctx, parsed.Named(name), without(owners, all, seriesOwner), over, &budget)
	if err != nil {
		return nil, err
	}
	for _, series := range others {
		if series.IsHistogram == isCount { // The quantiles of a summary have the same name.
			series.Labels[model.MetricNameLabel] = parsed.Name()
			all = append(all, series)
		}
	}
	return all, nil
}

// owned reads the samples of a selector for some owners.
func (s *Source) owned(ctx context.Context, selector promql.Selector, owners metrics.Owners, over span, budget *int) ([]metrics.Series, error) {
	return s.inParts(ctx, selector, owners, budget, func(part promql.Selector, budget *int) ([]metrics.Series, error) {
		return s.forOwners(owners).raw(ctx, owners.Namespace, part, over, budget)
	})
}

// inParts is like owned, but calls read for each part of the owners.
func (s *Source) inParts(ctx context.Context, selector promql.Selector, owners metrics.Owners, budget *int,
	read func(part promql.Selector, budget *int) ([]metrics.Series, error),
) ([]metrics.Series, error) {
	reader := splitReader[metrics.Series]{
		podLabel: s.spec.PodLabel, names: namesPerQuery, budget: budget, read: read,
		size: func(series metrics.Series) int { return labelCost(series.Labels) + len(series.Samples) },
	}
	all, err := reader.all(selector, owners)
	if err != nil {
		return nil, err
	}
	if err := s.checkMixture(ctx, owners.Namespace, selector.String(), originsOfSeries(all)); err != nil {
		return nil, err
	}
	ownerOf := ownerFunc(owners)
	for i := range all {
		all[i].Owner = ownerOf(all[i].Labels)
	}
	return all, nil
}

// without returns the owners that may have another kind of series. All pods of a workload or ReplicaSet have the same.
func without[T any](owners metrics.Owners, results []T, ownerOf func(T) string) metrics.Owners {
	found := map[string]bool{}
	for _, result := range results {
		if owner := ownerOf(result); !found[owner] {
			found[owner], found[replicaSetOf(owner)] = true, true
		}
	}
	owners.Names = slices.DeleteFunc(slices.Clone(owners.Names), func(name string) bool { return found[name] || found[replicaSetOf(name)] })
	if len(found) > 0 {
		owners.Workload = ""
	}
	return owners
}

func seriesOwner(s metrics.Series) string { return s.Owner }

// parts splits the owners over selectors that are each short enough for one query.
func parts(selector promql.Selector, owners metrics.Owners) []promql.Selector {
	if owners.Workload != "" {
		return []promql.Selector{selector.OfWorkloadKind(owners.Label, owners.WorkloadKind, owners.Workload)}
	}
	var list []promql.Selector
	for names := range slices.Chunk(owners.Names, namesPerQuery) {
		list = append(list, selector.OfOwners(owners.Label, owners.Pattern, owners.Namespace, names...))
	}
	return list
}

// parse parses a selector and restricts it to the owners' namespace. It also defaults the owners' labels.
func (s *Source) parse(selector v1alpha1.Selector, owners metrics.Owners) (promql.Selector, metrics.Owners, error) {
	if owners.Label == "" {
		owners.Label, owners.NamespaceLabel = s.spec.PodLabel, s.spec.NamespaceLabel
	}
	parsed, err := promql.ParseSelector(string(selector))
	if err != nil {
		return promql.Selector{}, owners, badQuery(err)
	}
	return parsed.With(owners.NamespaceLabel, owners.Namespace), owners, nil
}

// span is the interval (start, end]. Each query covers at most portion of it.
type span struct {
	start, end time.Time
	portion    time.Duration
}

// raw reads the samples of a selector and deducts them from the budget.
func (s *Source) raw(ctx context.Context, namespace string, selector promql.Selector, over span, budget *int) ([]metrics.Series, error) {
	var series collection
	err := s.read(ctx, namespace, selector, over, func(result rawResult, from, to time.Time) error {
		return spend(budget, series.add(result.series, from, to), selector)
	})
	return series.list, err
}

// read queries the raw samples of a selector in chunks, and calls add with each result and its range.
func (s *Source) read(ctx context.Context, namespace string, selector promql.Selector, over span, add func(result rawResult, from, to time.Time) error) error {
	// The API has millisecond resolution.
	start, end := over.start.Truncate(time.Millisecond), over.end.Truncate(time.Millisecond)
	for from := start; from.Before(end); {
		to := end
		if to.Sub(from) > over.portion {
			to = from.Add(over.portion)
		}
		var result rawResult
		matrix, err := resultAs[model.Matrix](s.instant(context.WithValue(ctx, matrixKey{}, &result.series), namespace, selector.Range(to.Sub(from)), to))
		if err != nil {
			return err
		}
		if result.series == nil {
			result = rawResult{series: seriesOf(matrix), matrix: matrix}
		}
		if err := add(result, from, to); err != nil {
			return err
		}
		from = to
	}
	return nil
}

// spend deducts samples from the budget and returns an error if the budget is exceeded.
func spend(budget *int, samples int, selector promql.Selector) error {
	if *budget -= samples; *budget < 0 {
		return tooLarge("%s has more than %d samples: select fewer series", selector, maxSamples)
	}
	return nil
}

// instant runs an instant query. A zero time means now.
func (s *Source) instant(ctx context.Context, namespace, query string, at time.Time) (model.Value, error) {
	query, err := s.match(query)
	if err != nil {
		return nil, err
	}
	return s.do(ctx, namespace, query, func(ctx context.Context) (model.Value, promv1.Warnings, error) {
		value, warnings, _, err := s.api.Query(ctx, query, at)
		return value, warnings, err //nolint:wrapcheck // The error is translated by do.
	})
}

// vector runs an instant query that must return an instant vector.
func (s *Source) vector(ctx context.Context, namespace, query string, at time.Time) (model.Vector, error) {
	return resultAs[model.Vector](s.instant(ctx, namespace, query, at))
}

// matrix runs a range query.
func (s *Source) matrix(ctx context.Context, namespace, query string, points metrics.QueryRange) (model.Matrix, error) {
	query, err := s.match(query)
	if err != nil {
		return nil, err
	}
	end := points.Start.Add(time.Duration(points.Count-1) * points.Step)
	value, err := s.do(ctx, namespace, query, func(ctx context.Context) (model.Value, promv1.Warnings, error) {
		value, warnings, _, err := s.api.QueryRange(ctx, query, promv1.Range{Start: points.Start, End: end, Step: points.Step})
		return value, warnings, err //nolint:wrapcheck // The error is translated by do.
	})
	return resultAs[model.Matrix](value, err)
}

// sendFunc sends one query.
type sendFunc func(context.Context) (model.Value, promv1.Warnings, error)

// do authorizes a query, and sends it within the allowance for answers.
func (s *Source) do(ctx context.Context, namespace, query string, send sendFunc) (value model.Value, err error) {
	if s.authorizer != nil && query != testQuery {
		if err := s.authorizer.Authorize(ctx, namespace); err != nil {
			return nil, &metrics.Error{Failure: metrics.SourceUnavailable, Message: err.Error()}
		}
	}
	if err := s.checkIsolation(namespace, query); err != nil {
		return nil, err
	}
	err = allowance.Query(ctx, s.large, namespace, func(ctx context.Context) (err error) {
		value, err = s.sendInTurn(ctx, namespace, send)
		return err
	})
	return value, err
}

// sendInTurn waits for a free slot, and sends a query with a timeout.
func (s *Source) sendInTurn(ctx context.Context, namespace string, send sendFunc) (model.Value, error) {
	wait, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if err := s.fairQueue.Enter(wait, namespace); err != nil {
		return nil, s.translate(ctx, err)
	}
	defer s.fairQueue.Leave()
	run, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	status := 0
	value, warnings, err := send(context.WithValue(httpclient.WithNamespace(run, namespace), statusKey{}, &status))
	if answer, ok := errors.AsType[*promv1.Error](err); ok {
		return nil, refusal(answer, status)
	}
	if err != nil {
		return nil, s.translate(ctx, err)
	}
	if err := partial(warnings); err != nil {
		return nil, err
	}
	return value, nil
}
