package prometheus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// DefaultTimeout of a query, and of the wait for its turn.
	DefaultTimeout = 10 * time.Second
	// DefaultConcurrency is how many queries run at a time.
	DefaultConcurrency = 8
	// DefaultMaxBytes of an answer.
	DefaultMaxBytes = 16 << 20

	// namesPerQuery, of pods or Services, and timePerQuery bound one query; more are asked in several.
	namesPerQuery = 100
	timePerQuery  = 2 * time.Hour
	// maxSamples bounds the samples of one question, in all its queries.
	maxSamples = 1_000_000
	// staleAfter is how old the newest sample of a namespace may be at a look.
	staleAfter = 2 * time.Minute

	// testQuery reads no series, and belongs to no namespace.
	testQuery = "1"
)

// Options of a Source.
type Options struct {
	// Dial opens every connection of the source, those to the token server of
	// OAuth2 among them. It must be set: it is where addresses are checked.
	// It should time out before Timeout, so that errors name the step that failed.
	Dial Dial
	// Transport carries the requests instead, such as one that is authenticated to the
	// proxy of an API server. Then there is nothing to dial, and no httpConfig.
	Transport http.RoundTripper
	// Timeout of a query. Zero means DefaultTimeout.
	Timeout time.Duration
	// Concurrency is how many queries run at a time. Zero means
	// DefaultConcurrency.
	Concurrency int
	// MaxBytes of an answer. Zero means DefaultMaxBytes.
	MaxBytes int64
	// Authorizer is asked before each query that is made for a namespace. If it is nil, all
	// namespaces are allowed.
	Authorizer Authorizer
}

// Authorizer decides which namespaces may use a source.
type Authorizer interface {
	// Authorize returns an error unless the namespace may use the source.
	Authorize(ctx context.Context, namespace string) error
}

// Source is a server with the query API of Prometheus. It implements
// metrics.Source and is safe for use by several goroutines.
type Source struct {
	spec       v1alpha1.PrometheusSource
	timeout    time.Duration
	gate       *gate
	api        promv1.API
	closer     http.RoundTripper
	authorizer Authorizer
	// unconfined is the same source without namespace isolation.
	unconfined *Source
}

var _ metrics.Source = &Source{}

// New makes a Source. httpConfig is the content of the Secret's ConfigKey,
// empty without a Secret. Nothing is asked yet. Errors name the field.
func New(spec v1alpha1.PrometheusSource, httpConfig []byte, options Options) (*Source, error) {
	if options.Dial == nil && options.Transport == nil {
		return nil, errors.New("cannot make a Prometheus source without a dialer that checks addresses")
	}
	if err := checkURL(spec.URL); err != nil {
		return nil, fmt.Errorf("spec.prometheus.url: %w", err)
	}
	if r := spec.RequestsByService; r != nil {
		if _, err := promql.ParseSelector(string(r.Total)); err != nil {
			return nil, fmt.Errorf("spec.prometheus.requestsByService.total: %w", err)
		}
	}
	cfg, err := parseHTTPConfig(httpConfig)
	if err != nil {
		return nil, fmt.Errorf("spec.prometheus.httpConfigSecretRef: %w", err)
	}
	options = withDefaults(options)
	transport := http.RoundTripper(bounded{next: options.Transport, maxBytes: options.MaxBytes})
	if options.Transport == nil {
		if transport, err = newTransport(cfg, options.Dial, options.Timeout, options.MaxBytes); err != nil {
			return nil, fmt.Errorf("spec.prometheus.httpConfigSecretRef: %w", err)
		}
	}
	client, err := api.NewClient(api.Config{Address: spec.URL, RoundTripper: &backoff{next: &victoria{next: transport}, pauses: map[string]pause{}}})
	if err != nil {
		return nil, fmt.Errorf("spec.prometheus.url: %w", err)
	}
	spec.PodLabel, spec.NamespaceLabel = spec.Labels()
	s := &Source{
		spec: spec, timeout: options.Timeout, authorizer: options.Authorizer,
		gate: newGate(options.Concurrency), api: promv1.NewAPI(client), closer: transport,
	}
	s.unconfined = new(*s)
	s.unconfined.spec.NamespaceIsolation = nil
	return s, nil
}

// withDefaults fills in what is zero.
func withDefaults(o Options) Options {
	if o.Timeout == 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Concurrency == 0 {
		o.Concurrency = DefaultConcurrency
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = DefaultMaxBytes
	}
	return o
}

// checkURL refuses an address that is not a plain http or https URL.
func checkURL(raw string) error {
	parsed, err := url.Parse(raw)
	switch {
	case err != nil || parsed.Host == "" || parsed.Scheme != "http" && parsed.Scheme != "https":
		return errors.New("it must be an http or https URL such as http://prometheus.monitoring:9090")
	case parsed.User != nil:
		return errors.New("credentials do not belong in the URL: put basic_auth into the Secret of httpConfigSecretRef")
	case parsed.RawQuery != "" || parsed.Fragment != "":
		return errors.New("it may have no query and no fragment")
	}
	return nil
}

// Close closes the idle connections.
func (s *Source) Close() {
	closeIdle(s.closer)
}

// Check asks the server the least that it must know: to compute one.
func (s *Source) Check(ctx context.Context) error {
	value, err := s.instant(ctx, "", testQuery, time.Time{})
	if err != nil {
		return err
	}
	if scalar, ok := value.(*model.Scalar); !ok || scalar.Value != 1 {
		return &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the source gives a wrong result for the test query 1"}
	}
	return nil
}

// Values implements metrics.Source.
func (s *Source) Values(ctx context.Context, namespace, query string, looks metrics.Looks) ([]metrics.Value, error) {
	looks.Start = looks.Start.Truncate(time.Millisecond)
	query, err := s.confine(namespace, query)
	if err != nil {
		return nil, err
	}
	// This comes first, so that the kind of server is known when the query is sent: see victoria.
	newest, err := s.newest(ctx, namespace, looks)
	if err != nil {
		return nil, err
	}
	answer, err := s.at(ctx, namespace, query, looks)
	if err != nil {
		return nil, err
	}
	looks.Start = answeredStart(looks, answer)
	values := make([]metrics.Value, looks.Count)
	for i := range values {
		at := looks.Start.Add(time.Duration(i) * looks.Step)
		values[i] = one(answer[at.UnixMilli()])
		values[i].Time = at
		// Without any sample of the namespace nobody can say how old they are.
		if len(newest) > 0 && values[i].Missing == "" && !fresh(newest[at.UnixMilli()], at) {
			values[i] = metrics.Value{Time: at, Missing: metrics.StaleData}
		}
	}
	return values, nil
}

// newest is, at each look, the time of the newest scrape in the namespace, or else of the
// newest push. An expression carries the last sample along for minutes, which hides that none
// has come since.
func (s *Source) newest(ctx context.Context, namespace string, looks metrics.Looks) (map[int64][]float64, error) {
	up, err := promql.ParseSelector("up")
	if err != nil {
		return nil, badQuery(err)
	}
	up = up.With(s.spec.NamespaceLabel, namespace)
	query := fmt.Sprintf("max(timestamp(%s)) or max(timestamp(%s))", up, up.Named(metrics.TargetInfo))
	return s.at(ctx, namespace, query, looks)
}

// fresh tells whether the newest scrape at a look is new enough.
func fresh(newest []float64, at time.Time) bool {
	v := one(newest)
	return v.Missing == "" && float64(at.UnixMilli())/1000-v.Value <= staleAfter.Seconds()
}

// Counters implements metrics.Source. Owners without any series of the selector are asked for its
// equivalent: the native histogram for a name that ends in _count, and target_info for up.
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
	found := map[string]bool{}
	for _, series := range all {
		found[series.Owner] = true
	}
	others, err := s.owned(ctx, parsed.Named(name), without(owners, found), over, &budget)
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
	var all []metrics.Series
	for _, part := range parts(selector, owners) {
		series, err := s.raw(ctx, owners.Namespace, part, over, budget)
		if err != nil {
			return nil, err
		}
		all = append(all, series...)
	}
	for i := range all {
		all[i].Owner = all[i].Labels[owners.Label]
	}
	return all, nil
}

// without returns the owners that were not found. A workload is found if any of its pods is.
func without(owners metrics.Owners, found map[string]bool) metrics.Owners {
	owners.Names = slices.DeleteFunc(slices.Clone(owners.Names), func(name string) bool { return found[name] })
	if len(found) > 0 {
		owners.Workload = ""
	}
	return owners
}

// parts are selectors of the owners' series, each short enough for one query.
func parts(selector promql.Selector, owners metrics.Owners) []promql.Selector {
	if owners.Workload != "" {
		return []promql.Selector{selector.OfWorkload(owners.Label, owners.Workload)}
	}
	var list []promql.Selector
	for names := range slices.Chunk(owners.Names, namesPerQuery) {
		list = append(list, selector.With(owners.Label, names...))
	}
	return list
}

// Names implements metrics.Speller.
func (s *Source) Names(ctx context.Context, owners metrics.Owners, at time.Time) ([]string, error) {
	all, owners, err := s.parse("all", owners) // Its name is left out below.
	if err != nil {
		return nil, err
	}
	var names []string
	for _, part := range parts(all, owners) {
		vector, err := s.vector(ctx, owners.Namespace, fmt.Sprintf("group by (%s) (%s)", model.MetricNameLabel, part.AnyName()), at)
		if err != nil {
			return nil, err
		}
		for _, sample := range vector {
			names = append(names, string(sample.Metric[model.MetricNameLabel]))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// parse reads a selector and narrows it to the namespace of the owners, whose labels
// are filled in.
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

// RequestsByService implements metrics.Source.
func (s *Source) RequestsByService(ctx context.Context, namespace string, services []string, start, end time.Time) ([]metrics.Series, bool, error) {
	requests := s.spec.RequestsByService
	if requests == nil || len(services) == 0 {
		return nil, false, nil
	}
	series, err := s.Counters(ctx, requests.Total, metrics.Owners{
		Namespace: namespace, Names: services, Label: requests.ServiceLabel, NamespaceLabel: requests.NamespaceLabel,
	}, start, end)
	return series, true, err
}

// span is the time after start up to end, of which one query asks for no more than
// portion.
type span struct {
	start, end time.Time
	portion    time.Duration
}

// raw reads the samples of a selector, and takes them from the budget.
func (s *Source) raw(ctx context.Context, namespace string, selector promql.Selector, over span, budget *int) ([]metrics.Series, error) {
	series := newCollection()
	err := s.read(ctx, namespace, selector, over, func(matrix model.Matrix, from, to time.Time) error {
		return spend(budget, series.add(matrix, from, to), selector)
	})
	return series.list, err
}

// read asks for the samples of a selector, in several queries when the time is long.
// Each answer is added with the time that it is for.
func (s *Source) read(ctx context.Context, namespace string, selector promql.Selector, over span, add func(matrix model.Matrix, from, to time.Time) error) error {
	// The API counts in milliseconds.
	start, end := over.start.Truncate(time.Millisecond), over.end.Truncate(time.Millisecond)
	for from := start; from.Before(end); {
		to := end
		if to.Sub(from) > over.portion {
			to = from.Add(over.portion)
		}
		value, err := s.instant(ctx, namespace, selector.Range(to.Sub(from)), to)
		if err != nil {
			return err
		}
		matrix, ok := value.(model.Matrix)
		if !ok {
			return misunderstood(value)
		}
		if err := add(matrix, from, to); err != nil {
			return err
		}
		from = to
	}
	return nil
}

// spend takes samples from a budget.
func spend(budget *int, samples int, selector promql.Selector) error {
	if *budget -= samples; *budget < 0 {
		return &metrics.Error{
			Failure: metrics.AnswerTooLarge,
			Message: fmt.Sprintf("%s has more than %d samples: select fewer series", selector, maxSamples),
		}
	}
	return nil
}

// instant asks for the value of a query at a time, now when it is zero.
func (s *Source) instant(ctx context.Context, namespace, query string, at time.Time) (model.Value, error) {
	return s.ask(ctx, namespace, query, func(ctx context.Context) (model.Value, promv1.Warnings, error) {
		value, warnings, _, err := s.api.Query(ctx, query, at)
		return value, warnings, err //nolint:wrapcheck // ask translates it.
	})
}

// vector is instant for a query that returns an instant vector.
func (s *Source) vector(ctx context.Context, namespace, query string, at time.Time) (model.Vector, error) {
	value, err := s.instant(ctx, namespace, query, at)
	if err != nil {
		return nil, err
	}
	vector, ok := value.(model.Vector)
	if !ok {
		return nil, misunderstood(value)
	}
	return vector, nil
}

// at asks for the values of a query at looks: all values of each, by the time in
// milliseconds.
func (s *Source) at(ctx context.Context, namespace, query string, looks metrics.Looks) (map[int64][]float64, error) {
	end := looks.Start.Add(time.Duration(looks.Count-1) * looks.Step)
	value, err := s.ask(ctx, namespace, query, func(ctx context.Context) (model.Value, promv1.Warnings, error) {
		value, warnings, _, err := s.api.QueryRange(ctx, query, promv1.Range{Start: looks.Start, End: end, Step: looks.Step})
		return value, warnings, err //nolint:wrapcheck // ask translates it.
	})
	if err != nil {
		return nil, err
	}
	matrix, ok := value.(model.Matrix)
	if !ok {
		return nil, misunderstood(value)
	}
	return byTime(matrix), nil
}

// ask sends a query if the namespace may make it, when its turn has come, in bounded time.
func (s *Source) ask(ctx context.Context, namespace, query string, send func(context.Context) (model.Value, promv1.Warnings, error)) (model.Value, error) {
	if s.authorizer != nil && query != testQuery {
		if err := s.authorizer.Authorize(ctx, namespace); err != nil {
			return nil, &metrics.Error{Failure: metrics.SourceUnavailable, Message: err.Error()}
		}
	}
	if err := s.checkIsolation(namespace, query); err != nil {
		return nil, err
	}
	wait, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if err := s.gate.enter(wait, namespace); err != nil {
		return nil, s.translate(ctx, err)
	}
	defer s.gate.leave()
	run, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	status := 0
	value, warnings, err := send(context.WithValue(context.WithValue(run, namespaceKey{}, namespace), statusKey{}, &status))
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
