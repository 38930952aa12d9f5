package prometheus

import (
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// The pauses after a 429. The longest also limits Retry-After, because no canary is judged meanwhile.
const firstPause, longestPause = 5 * time.Second, 2 * time.Minute

var errRateLimited = errors.New("its rate limit was reached (429), so Weir pauses its queries: raise the limit, or use fewer metrics")

// namespaceKey is the key under which the context of a query has its namespace.
type namespaceKey struct{}

// pause is a time without requests.
type pause struct {
	length time.Duration
	until  time.Time
}

// backoff sends no requests of a namespace for a while after a server has answered one with 429.
// Other namespaces go on, so that one team's large query does not leave all canaries unjudged.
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
		_ = response.Body.Close() // Nothing of it is wanted.
		return nil, errRateLimited
	}
	return response, nil
}

func (b *backoff) isPaused(namespace string) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return time.Now().Before(b.pauses[namespace].until)
}

// note begins a pause after a refusal, and forgets earlier ones after any other answer.
func (b *backoff) note(namespace string, response *http.Response) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch now := time.Now(); {
	case now.Before(b.pauses[namespace].until): // The request was in flight when the pause began.
	case response.StatusCode == http.StatusTooManyRequests:
		length := min(max(2*b.pauses[namespace].length, firstPause), longestPause)
		b.pauses[namespace] = pause{length, now.Add(max(length, min(retryAfter(response), longestPause)))}
	default:
		delete(b.pauses, namespace)
	}
}

// retryAfter is how long a server asks to wait, in seconds or until a date.
func retryAfter(response *http.Response) time.Duration {
	header := response.Header.Get("Retry-After")
	if date, err := http.ParseTime(header); err == nil {
		return time.Until(date)
	}
	seconds, _ := strconv.ParseInt(header, 10, 32) // Zero for anything else.
	return time.Duration(seconds) * time.Second
}
