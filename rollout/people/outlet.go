package people

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// Outlet is a chat, as the sender knows it.
type Outlet interface {
	// Send posts a text. The error is a Refusal where people can do something about it.
	Send(ctx context.Context, text string) error
	// Fingerprint changes when messages go elsewhere. It tells nobody where.
	Fingerprint() string
}

// Board is a chat whose messages can be edited, and have buttons.
type Board interface {
	Outlet
	// Post posts a card and gives the name by which it is edited.
	Post(ctx context.Context, card Card) (name string, err error)
	Edit(ctx context.Context, name string, card Card) error
	// Reply posts a text below a card, and shows it in the channel.
	Reply(ctx context.Context, name, text string, to Audience) error
}

// Audience is whom a message mentions, as far as the chat knows them.
type Audience struct {
	// Asked are those who answer questions.
	Asked bool
	// Username of a person.
	Username string
}

// Refusal is why a message could not be sent, for the status of the Channel.
type Refusal struct {
	// Reason is a word, Message says what is wrong and what to do.
	Reason, Message string
	// RetryAfter is how long the chat asks to be left alone, if it does.
	RetryAfter time.Duration
}

// ReasonGone is the reason of a Refusal after which a receiver gets no more requests.
const ReasonGone = "Gone"

// maxRetryAfter bounds the pause that a receiver can ask for.
const maxRetryAfter = time.Hour

// pause returns how long to wait after the refusal, and at least backoff.
func (r *Refusal) pause(backoff time.Duration) time.Duration {
	return max(backoff, min(r.RetryAfter, maxRetryAfter))
}

// RetryAfter returns how long a response asks to wait, in seconds or until a date, or 0.
func RetryAfter(response *http.Response) time.Duration {
	header := response.Header.Get("Retry-After")
	if date, err := http.ParseTime(header); err == nil {
		return max(0, time.Until(date))
	}
	seconds, _ := strconv.ParseUint(header, 10, 32) // Zero if it is no number, and the maximum if it is too large.
	return time.Duration(seconds) * time.Second
}

// Error is the message.
func (r *Refusal) Error() string { return r.Message }
