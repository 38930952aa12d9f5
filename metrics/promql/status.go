package promql

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
)

// OpenTelemetry's labels for the outcome of a request, which servers with UTF-8 names store with dots.
const (
	ErrorTypeLabel  = "error.type"
	StatusCodeLabel = "http.response.status_code"
)

var statusLabels = []string{"code", "status", "status_code", "response_code", "http_status", "http_status_code", "http_response_status_code", StatusCodeLabel}

// Status returns the HTTP status of a series, such as 503 or 5xx, or "".
func Status(series map[string]string) string {
	for _, label := range statusLabels {
		if httpStatus.MatchString(series[label]) {
			return series[label]
		}
	}
	return ""
}

// HasHTTPStatus reports whether any of a label's values is an HTTP status.
func HasHTTPStatus(values map[string]bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(values)), httpStatus.MatchString)
}

// StatusClass returns the first digit of a series' HTTP status, or 0 if it has none.
func StatusClass(series map[string]string) int { return int(cmp.Or(Status(series), "0")[0] - '0') }

// WithImpliedStatus returns the labels of a series with the status of a failure that its library records in another
// way, or nil. Spring WebFlux has UNKNOWN for 499. OpenTelemetry sets error.type, even if the status is 200 or missing.
func WithImpliedStatus(series map[string]string) map[string]string {
	with := func(label, status string) map[string]string {
		implied := maps.Clone(series)
		implied[label] = status
		return implied
	}
	switch strings.ReplaceAll(series[model.MetricNameLabel], ".", "_") {
	case "http_server_requests_seconds_count":
		if strings.EqualFold(series["status"], "UNKNOWN") {
			return with("status", "499")
		}
	case "http_server_request_duration_seconds_count", "http_server_request_duration_count":
		for label, status := range map[string]string{"error_type": "http_response_status_code", ErrorTypeLabel: StatusCodeLabel} {
			if value := series[label]; value != "" && !strings.EqualFold(value, "none") && StatusClass(series) < 4 {
				return with(status, "500")
			}
		}
	}
	return nil
}

// Outdated explains how a metric has changed so that s, which selects failures, may miss them. It returns ""
// if s fits the metric as well as before.
func (s Selector) Outdated(before, now Metric) string {
	if len(before) == 0 || len(now) == 0 {
		return ""
	}
	for _, c := range s.matchers {
		if c.Matches("") {
			continue // It selects unknown values too.
		}
		values := now[c.Name]
		if len(values) == 0 {
			if i := slices.IndexFunc(added(before, now), failureLabel.MatchString); i >= 0 {
				return fmt.Sprintf("it has the new label %s, but not %s", added(before, now)[i], c.Name)
			}
			continue
		}
		if slices.ContainsFunc(slices.Collect(maps.Keys(values)), c.Matches) {
			continue
		}
		news := added(before[c.Name], values)
		isKnown := len(news) > 0 && len(vocabulary(values)) > 0
		for _, value := range news {
			isRespelled := slices.Contains(strings.Split(fold(c.Value), "|"), fold(value))
			isReplaced := len(news) == len(values) && len(before[c.Name]) > 0
			if isRespelled || !canMatch(c, values) || !isKnown && (isReplaced || failureValue.MatchString(value)) {
				return fmt.Sprintf("it has the new value %s=%q, which %s does not expect", c.Name, value, print(c))
			}
		}
	}
	return ""
}

var failureValue = regexp.MustCompile(`(?i)^err$|error|exception|fail|panic|time_?out`)

// added returns the sorted keys of now that before lacks.
func added[V any](before, now map[string]V) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(now)), func(key string) bool { _, ok := before[key]; return ok })
}

// fold returns the same text for DeadlineExceeded and DEADLINE_EXCEEDED.
func fold(value string) string { return strings.ToLower(strings.ReplaceAll(value, "_", "")) }
