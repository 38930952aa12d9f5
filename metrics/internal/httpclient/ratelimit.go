package httpclient

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// Bounds of the backoff after a 429. longestPause also caps Retry-After, because analysis stops meanwhile.
const firstPause, longestPause = 5 * time.Second, 2 * time.Minute

var errRateLimited = errors.New("its rate limit was reached (429), so Weir pauses its queries: raise the limit, or use fewer metrics")

// namespaceKey is the context key for a query's namespace.
type namespaceKey struct{}

// WithNamespace marks the requests that use ctx as those of a namespace, for [Backoff].
func WithNamespace(ctx context.Context, namespace string) context.Context {
	return context.WithValue(ctx, namespaceKey{}, namespace)
}

// pause is the backoff state of one namespace.
type pause struct {
	length time.Duration
	until  time.Time
}

// Backoff pauses a namespace's requests after a 429 response. Other namespaces continue, so that one
// team's large query does not stop the analysis of all canaries.
func Backoff(next http.RoundTripper) http.RoundTripper {
	return &backoff{next: next, pauses: map[string]pause{}}
}

type backoff struct {
	next http.RoundTripper

	mutex  sync.Mutex
	pauses map[string]pause
}

// RoundTrip implements http.RoundTripper.
func (b *backoff) RoundTrip(request *http.Request) (*http.Response, error) {
	namespace, _ := request.Context().Value(namespaceKey{}).(string)
	if b.isPaused(namespace) {
		return nil, errRateLimited
	}
	response, err := b.next.RoundTrip(request)
	if err != nil {
		return nil, err //nolint:wrapcheck // http.Client adds the method and the URL.
	}
	b.note(namespace, response)
	if response.StatusCode == http.StatusTooManyRequests {
		_ = response.Body.Close()
		return nil, errRateLimited
	}
	return response, nil
}

func (b *backoff) isPaused(namespace string) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return time.Now().Before(b.pauses[namespace].until)
}

// note starts a pause after a 429 response, and resets the backoff after any other response.
func (b *backoff) note(namespace string, response *http.Response) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch now := time.Now(); {
	case now.Before(b.pauses[namespace].until): // The request was in flight when the pause began.
	case response.StatusCode == http.StatusTooManyRequests:
		length := min(max(2*b.pauses[namespace].length, firstPause), longestPause)
		b.pauses[namespace] = pause{length, now.Add(max(length, min(RetryAfter(response), longestPause)))}
	default:
		delete(b.pauses, namespace)
	}
}

// RetryAfter returns the delay in the Retry-After header, which is either seconds or a date.
func RetryAfter(response *http.Response) time.Duration {
	header := response.Header.Get("Retry-After")
	if date, err := http.ParseTime(header); err == nil {
		return time.Until(date)
	}
	seconds, _ := strconv.ParseInt(header, 10, 32) // Zero for anything else.
	return time.Duration(seconds) * time.Second
}
