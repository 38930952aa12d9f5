package prometheus

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

// ConfigKey is the key of the Secret that holds the HTTP client configuration.
const ConfigKey = httpclient.ConfigKey

// Dial opens a connection. It must reject addresses that are not allowed.
type Dial = httpclient.Dial

var errPartial = errors.New("a part of the server's cluster does not answer")

// statusKey is the context key of the *int in which inspector stores the HTTP status. The client
// library does not return it.
type statusKey struct{}

// inspector reads the parts of a response that the client library ignores.
//
// It also turns off the latency offset of VictoriaMetrics. The offset makes the last 30 seconds of a
// range repeat an older value, so one bad value would count several times. The parameter is sent only
// after a response has identified the server, because other servers may reject it.
type inspector struct {
	next       http.RoundTripper
	isVictoria atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (i *inspector) RoundTrip(request *http.Request) (*http.Response, error) {
	if i.isVictoria.Load() && strings.HasSuffix(request.URL.Path, "/query_range") {
		request = request.Clone(request.Context())
		query := request.URL.Query()
		query.Set("latency_offset", "1ms")
		request.URL.RawQuery = query.Encode()
	}
	response, err := i.next.RoundTrip(request)
	if err != nil {
		return nil, err //nolint:wrapcheck // http.Client adds the method and the URL.
	}
	if response.Header.Get("X-Server-Hostname") != "" {
		i.isVictoria.Store(true)
	}
	if status, ok := request.Context().Value(statusKey{}).(*int); ok {
		*status = response.StatusCode
	}
	response.Body = &partialDetector{ReadCloser: response.Body}
	return response, nil
}

// isPartial matches the field with which a VictoriaMetrics cluster marks a partial response. The client
// library ignores the field. The pattern cannot match inside a JSON string, where quotes are escaped.
var isPartial = regexp.MustCompile(`"isPartial"\s{0,4}:\s{0,4}true`)

// longestPartial is the length of the longest match.
const longestPartial = len(`"isPartial":true`) + 8

// partialDetector returns errPartial if the body is marked as a partial response.
type partialDetector struct {
	io.ReadCloser
	// end holds the last bytes read, to find matches that span two reads.
	end []byte
}

// Read implements io.Reader.
func (w *partialDetector) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	seam := append(w.end, p[:min(n, longestPartial)]...)
	if isPartial.Match(p[:n]) || isPartial.Match(seam) {
		return n, errPartial
	}
	if n >= longestPartial {
		seam = p[:n]
	}
	w.end = bytes.Clone(seam[max(0, len(seam)-longestPartial):])
	return n, err //nolint:wrapcheck // Callers compare the error with io.EOF.
}
