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

// backoff sends no requests for a while after a server has answered 429.
type backoff struct {
	next http.RoundTripper

	mutex sync.Mutex
	pause time.Duration
	until time.Time
}

// RoundTrip implements http.RoundTripper.
func (b *backoff) RoundTrip(request *http.Request) (*http.Response, error) {
	if b.isPaused() {
		return nil, errRateLimited
	}
	response, err := b.next.RoundTrip(request)
	if err != nil {
		return nil, err //nolint:wrapcheck // http.Client adds the method and the URL.
	}
	b.note(response)
	if response.StatusCode == http.StatusTooManyRequests {
		_ = response.Body.Close() // Nothing of it is wanted.
		return nil, errRateLimited
	}
	return response, nil
}

func (b *backoff) isPaused() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return time.Now().Before(b.until)
}

// note begins a pause after a refusal, and forgets earlier ones after any other answer.
func (b *backoff) note(response *http.Response) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch now := time.Now(); {
	case now.Before(b.until): // The request was in flight when the pause began.
	case response.StatusCode == http.StatusTooManyRequests:
		b.pause = min(max(2*b.pause, firstPause), longestPause)
		b.until = now.Add(max(b.pause, min(retryAfter(response), longestPause)))
	default:
		b.pause = 0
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
