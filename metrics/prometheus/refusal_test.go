package prometheus

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/metrics"
)

// TestRefusalsOfOtherServers checks that errors show their cause, and that size limits are recognized so
// that the caller can retry with a shorter range.
func TestRefusalsOfOtherServers(t *testing.T) {
	body := func(kind, text string) string {
		return fmt.Sprintf(`{"status":"error","errorType":%q,"error":%q}`, kind, text)
	}
	victoria := `error when executing query="` + strings.Repeat("web-1|", 40) + `" for (time=1, step=300000): cannot execute query: `
	advice := "; possible solutions: " + strings.Repeat("reduce the time range; ", 8)
	const unprocessable = http.StatusUnprocessableEntity
	for name, tc := range map[string]struct {
		status int
		body   string
		want   metrics.Failure
		text   string
	}{
		"VictoriaQuery":   {unprocessable, body("422", victoria+"duplicate time series on the left side"), metrics.BadQuery, "duplicate time series"},
		"VictoriaParam":   {http.StatusBadRequest, body("400", "missing `query` arg"), metrics.BadQuery, "missing `query` arg"},
		"VictoriaSamples": {unprocessable, body("422", victoria+"cannot select more than -search.maxSamplesPerQuery=1000 samples"+advice), metrics.AnswerTooLarge, "maxSamplesPerQuery=1000"},
		"VictoriaSeries":  {unprocessable, body("422", victoria+"the number of matching timeseries exceeds 300000"+advice), metrics.AnswerTooLarge, "exceeds 300000"},
		"MimirChunks":     {unprocessable, body("execution", "the query exceeded the maximum number of chunks (limit: 11 chunks) (err-mimir-max-chunks-per-query)"+advice), metrics.AnswerTooLarge, "number of chunks (limit: 11"},
		"MimirBytes":      {unprocessable, body("execution", "the query exceeded the aggregated chunks size limit (limit: 9 bytes) (err-mimir-max-chunks-bytes-per-query)"), metrics.AnswerTooLarge, "chunks size limit"},
		"MimirLength":     {http.StatusBadRequest, body("bad_data", "the time range is too long (err-mimir-max-total-query-length)"), metrics.AnswerTooLarge, "time range"},
		"MimirBlocked":    {http.StatusBadRequest, body("bad_data", "the request has been blocked (err-mimir-query-blocked)"), metrics.BadQuery, "blocked"},
		"NoType":          {http.StatusBadRequest, body("", "unknown tenant"), metrics.BadQuery, "unknown tenant"},
		"PageOfAProxy":    {http.StatusBadRequest, "<html>s3cr3t", metrics.SourceUnavailable, "400"},
		"SidecarTimeout":  {http.StatusGatewayTimeout, "", metrics.SourceUnavailable, "Weir's NetworkPolicy"},
		"LinkerdViz":      {http.StatusForbidden, "", metrics.SourceUnavailable, "Linkerd Viz needs an AuthorizationPolicy"},
	} {
		_, err := serve(t, respond(tc.status, tc.body)).Counters(t.Context(), "r", shopOwners([]string{"web-1"}), noon, noon.Add(time.Hour))
		got, ok := errors.AsType[*metrics.Error](err)
		if !ok || got.Failure != tc.want || !strings.Contains(got.Message, tc.text) || strings.Contains(got.Message, "s3cr3t") {
			t.Errorf("%s: got %#v, want %s with %q", name, err, tc.want, tc.text)
		}
	}
}
