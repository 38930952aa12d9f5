package promql

import (
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
)

// The names of the metrics that count events. The exceptions are amounts, recording rules, and the metrics that
// Istio's proxy merges with the application's.
var (
	counterNames = labels.MustNewMatcher(labels.MatchRegexp, model.MetricNameLabel, ".+_(total|count)")
	otherNames   = labels.MustNewMatcher(labels.MatchNotRegexp, model.MetricNameLabel, ".+(bytes|seconds|_ms)(_(sent|received|read|written|in|out))?_total|.*:.*|(istio|envoy)_.*")
)

// IsCounter reports whether a Counters metric compares the metric with the given name.
func IsCounter(name string) bool { return counterNames.Matches(name) && otherNames.Matches(name) }

// AnyCounter formats the selector for all names that satisfy [IsCounter].
func (s Selector) AnyCounter() string {
	return s.and(counterNames, otherNames).AnyName()
}

// WithoutProxy returns the selector without the series of Linkerd's proxy, whose names an application may use too.
// Depending on the scrape configuration, the container, the job or the port identifies them.
func (s Selector) WithoutProxy() Selector {
	s = s.and(
		labels.MustNewMatcher(labels.MatchNotRegexp, model.JobLabel, "(.*/)?linkerd-proxy"),
		labels.MustNewMatcher(labels.MatchNotRegexp, model.InstanceLabel, ".*:4191"))
	return s.Without("container", "linkerd-proxy")
}

// OutcomeLabels returns the labels that say how an event ended, in sorted order.
func OutcomeLabels() []string {
	return []string{
		"code", "error", "error_type", "exception", "grpc_code", "http_response_status_code", "http_status", "http_status_code",
		"level", "outcome", "rcode", "reason", "response_code", "result", "severity", "status", "status_code",
	}
}

// OfOutcome returns the selector with only its matchers on [OutcomeLabels], and the labels of the other matchers.
// It spells error.type and the like with underscores.
func (s Selector) OfOutcome() (outcome Selector, others []string) {
	outcome.name = s.name
	for _, m := range s.matchers {
		if label := strings.ReplaceAll(m.Name, ".", "_"); slices.Contains(OutcomeLabels(), label) {
			outcome.matchers = append(outcome.matchers, labels.MustNewMatcher(m.Type, label, m.Value))
		} else {
			others = append(others, m.Name)
		}
	}
	return outcome, others
}

var (
	// troubleWords are parts of a text that has an underscore added at each end.
	troubleWords = []string{
		"error", "_err_", "_errs_", "fail", "exception", "panic", "fatal", "_critical_", "_severe_", "timeout", "timedout", "timed_out",
		"retry", "retries", "retried", "reject", "refused", "denied", "drop", "warn",
	}
	// harmlessWords removes the words that merely contain one of troubleWords.
	harmlessWords = strings.NewReplacer("_noerror", "", "_no_error", "", "_without_retry", "", "dropwizard", "", "failsafe", "")
	// noException lists how libraries fill the label for an exception if there is none.
	noException = []string{"", "none", "null", "nil", "<nil>", "false", "0", "ok", "success", "no", "noerror", "no_error"}
)

func saysTrouble(text string) bool {
	text = harmlessWords.Replace("_" + strings.ToLower(text) + "_")
	return slices.ContainsFunc(troubleWords, func(word string) bool { return strings.Contains(text, word) })
}

// IsTrouble reports whether the name or the outcome of a counter's series says that something went wrong.
func IsTrouble(series map[string]string) bool {
	hasException := func(label string) bool { return !slices.Contains(noException, strings.ToLower(series[label])) }
	if StatusClass(series) >= 3 && Status(series) != "304" ||
		slices.ContainsFunc([]string{"error", "error_type", "exception", "grpc_code"}, hasException) {
		return true
	}
	return slices.ContainsFunc(append(OutcomeLabels(), model.MetricNameLabel), func(label string) bool {
		return series[label] != "" && saysTrouble(series[label])
	})
}
