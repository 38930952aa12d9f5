package exporters

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/rollout/words"
)

var (
	// ErrNoCounter means that no series counts served requests by status.
	ErrNoCounter = errors.New("no counter of requests has a status label")
	// ErrSeveralCounters means that the library is unknown, and that more than one counter fits.
	ErrSeveralCounters = errors.New("several counters of requests have a status label")
)

var (
	requestName = regexp.MustCompile(`request|response|http|rpc|_reqs?_`)
	// otherName matches the metrics of scrape handlers, sidecars, Kubernetes, outgoing calls and sizes.
	otherName = regexp.MustCompile(`^(promhttp|istio|envoy|inbound|control|route|kube|container)_|^(request_total$|response_total$|response_latency_ms)|` +
		`client|outbound|outgoing|upstream|_size|_bytes|_msg_`)
	activeName   = regexp.MustCompile(`(in_?flight|in_?progress|active)(_requests)?$`)
	durationName = regexp.MustCompile(`duration|latency|seconds`)
	statusName   = regexp.MustCompile(`(?i)status|code`)
	httpStatus   = regexp.MustCompile(`^[1-5](\d\d|xx|XX)$`)
)

// recognize returns the libraries of which s has series, with their names spelled as in s.
func (s Snapshot) recognize() ([]library, error) {
	var found []library
	names := s.names()
	for _, l := range libraries {
		l.counter = spelled(l.counter, names)
		labels := s.describe(l.counter)
		l.status = spelled(l.status, slices.Sorted(maps.Keys(labels)))
		has := func(label string) bool { return labels[label] != nil }
		lacks := func(label string) bool { return !has(label) }
		fits := l.isGRPC && has(l.status) || isHTTPStatus(labels[l.status])
		if fits && !slices.ContainsFunc(l.labels, lacks) && !slices.ContainsFunc(l.foreign, has) && (l.companion == "" || slices.Contains(names, l.companion)) {
			found = append(found, l)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	other, err := s.unknownLibrary()
	return []library{other}, err
}

// unknownLibrary describes the only counter with a status label. It considers the counts of histograms
// only if there is no plain counter, because they usually count the same requests.
func (s Snapshot) unknownLibrary() (library, error) {
	for _, suffix := range []string{"_total", "_count"} {
		var l library
		var fit []string
		for _, name := range s.names() {
			if status, isGRPC := statusLabel(s.describe(name)); status != "" && strings.HasSuffix(name, suffix) && isAboutRequests(name) {
				l, fit = library{counter: name, status: status, isGRPC: isGRPC}, append(fit, name)
				if name == "http_requests_total" { // By convention, it counts what the pod serves.
					fit = []string{name}
					break
				}
			}
		}
		if len(fit) > 1 {
			return library{}, fmt.Errorf("%w: %s", ErrSeveralCounters, words.Line(words.List(fit, 8)))
		}
		if len(fit) == 1 {
			l.histograms = related(l.counter, s.histogramNames(), durationName)
			return l, nil
		}
	}
	return library{}, ErrNoCounter
}

// related returns the names that match pattern and begin with the counter's first word.
func related(counter string, names []string, pattern *regexp.Regexp) []string {
	word, _, _ := strings.Cut(underscored(counter), "_")
	return slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, word) || !pattern.MatchString(name) || !isAboutRequests(name)
	})
}

// statusLabel returns the label that holds an HTTP or gRPC status, or "".
func statusLabel(labels promql.Metric) (name string, isGRPC bool) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		switch {
		case !statusName.MatchString(name):
		case isHTTPStatus(labels[name]):
			return name, false
		case strings.Contains(name, "rpc") && labels[name]["OK"]:
			return name, true
		}
	}
	return "", false
}

func isHTTPStatus(values map[string]bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(values)), httpStatus.MatchString)
}

func isAboutRequests(name string) bool {
	return requestName.MatchString(name) && !otherName.MatchString(underscored(name))
}

// spelled returns the one of names that equals name except for OpenTelemetry's dots, or "".
func spelled(name string, names []string) string {
	if i := slices.IndexFunc(names, func(n string) bool { return underscored(n) == underscored(name) }); i >= 0 {
		return names[i]
	}
	return ""
}

func underscored(name string) string { return strings.ReplaceAll(name, ".", "_") }
