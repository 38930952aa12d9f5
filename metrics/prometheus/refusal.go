package prometheus

import (
	"net/http"
	"regexp"
	"strings"

	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

// sizeLimit matches the errors of queries that may succeed with fewer pods or a shorter range.
var sizeLimit = regexp.MustCompile(strings.Join([]string{
	`too many samples`, // Prometheus
	`err-mimir-max-(chunks|series|estimated)[a-z-]*-per-query|err-mimir-max-(total-)?query-length`,
	`-search\.max(Samples|Unique|Points|Memory|Response)|matching timeseries exceeds`, // VictoriaMetrics
	`query hit the (max number of|aggregated)|query time range exceeds the limit`,     // Cortex
	`exceeded (series|chunks|bytes) limit|limit \d+ violated`,                         // Thanos
}, "|"))

// refusal translates an error response. Servers agree on the HTTP status of a refused query, but
// not on its errorType. A body that is not an error of the query API is never shown.
func refusal(answer *promv1.Error, status int) error {
	isRefused := (status == http.StatusBadRequest || status == http.StatusUnprocessableEntity) && answer.Type != promv1.ErrBadResponse
	switch {
	case answer.Type == "cost_limit", isRefused && sizeLimit.MatchString(answer.Msg+answer.Detail):
		return tooLarge("the query exceeds a limit of the source: %s", rootCause(answer.Msg))
	case status == http.StatusInternalServerError && sizeLimit.MatchString(answer.Detail): // A limit of a store behind the server.
		return tooLarge("the query exceeds a limit of the source: %s", sizeLimit.FindString(answer.Detail))
	case isRefused && answer.Detail == "":
		return &metrics.Error{Failure: metrics.BadQuery, Message: "the source refuses the query: " + rootCause(answer.Msg)}
	case status == http.StatusForbidden:
		return httpclient.Unavailable(plaintext.Sanitize(answer.Msg, maxQuote) + " (check httpConfigSecretRef, and that the mesh admits Weir: the Prometheus of Linkerd Viz needs an AuthorizationPolicy)")
	case status == http.StatusGatewayTimeout:
		return httpclient.Unavailable(plaintext.Sanitize(answer.Msg, maxQuote) + " (if Weir is in a mesh, " + httpclient.CheckNetworkPolicy + ")")
	case answer.Type == promv1.ErrClient:
		return httpclient.Unavailable(plaintext.Sanitize(answer.Msg, maxQuote) + " (for 401 or 403, check httpConfigSecretRef; for 404, check url)")
	case answer.Type == promv1.ErrServer:
		return httpclient.Unavailable(plaintext.Sanitize(answer.Msg, maxQuote))
	default:
		return httpclient.Unavailable("the answer cannot be understood")
	}
}

// rootCause shortens a chain of wrapped errors from the front. VictoriaMetrics begins with the
// whole query, and names the cause last.
func rootCause(message string) string {
	for len(message) > maxText {
		first, rest, ok := strings.Cut(message, ": ")
		if !ok || sizeLimit.MatchString(first) || strings.Contains(first, "(limit") {
			break
		}
		message = rest
	}
	return plaintext.Sanitize(message, maxQuote)
}
