// Package slack is a stand-in for Slack. It refuses what Slack refuses, in Slack's words,
// and shares no code with Weir's client. It is reached by Slack's own names: package slack
// also answers for these as a DNS server, and signs their certificates.
package slack

import (
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/websocket"
)

const (
	// HooksHost is where incoming webhooks are.
	HooksHost = "hooks.slack.com"
	// maxText is where Slack cuts a message off. Whoever sends more loses the end of it.
	maxText = 40000
	// pace is how often a channel takes a message, with some leave for the network.
	pace = 900 * time.Millisecond
	// maxBody bounds what is read of a request.
	maxBody = 1 << 20
)

// Message is one that a channel shows.
type Message struct {
	Channel, Text string
	At            time.Time
	// TS names it, and Thread the message that it answers. Only is the member who alone
	// sees it, if it is not for all.
	TS, Thread, Only string
	buttons          []element
}

// Slack is a workspace. The zero value has no webhooks.
type Slack struct {
	mutex sync.Mutex
	// hooks are the channels of incoming webhooks by path.
	hooks    map[string]string
	messages []Message
	refused  []string
	// hanging is closed when Slack answers again; nil while it does.
	hanging chan struct{}

	// Of the app: where it may post, its connections, whose turn it is, the envelopes that
	// wait to be acknowledged, when presses may still open a dialog, and the newest dialog.
	invited     []string
	connections []*connection
	turn        int
	waiting     map[string]chan struct{}
	triggers    map[string]time.Time
	dialog      string
}

// AddWebhook makes an incoming webhook for a channel and gives its URL.
func (s *Slack) AddWebhook(channel string) string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.hooks == nil {
		s.hooks = map[string]string{}
	}
	path := "/services/T00000000/B00000000/" + channel
	s.hooks[path] = channel
	return "https://" + HooksHost + path
}

// Messages are what the channels show, the oldest first.
func (s *Slack) Messages() []Message {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.messages)
}

// Refused are the errors that were answered.
func (s *Slack) Refused() []string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.refused)
}

// Hang takes requests and answers none, until the function that it gives is called.
func (s *Slack) Hang() (end func()) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	hanging := make(chan struct{})
	s.hanging = hanging
	return sync.OnceFunc(func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.hanging = nil
		close(hanging)
	})
}

// ServeHTTP answers incoming webhooks, and the app.
func (s *Slack) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Host == socketHost {
		websocket.Handler(s.serveSocket).ServeHTTP(w, r)
		return
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	if err != nil {
		return
	}
	s.mutex.Lock()
	hanging := s.hanging
	s.mutex.Unlock()
	if hanging != nil {
		select {
		case <-hanging:
		case <-r.Context().Done():
		}
		panic(http.ErrAbortHandler) // The connection ends without an answer.
	}
	if method, ok := strings.CutPrefix(r.URL.Path, "/api/"); ok && r.Host == APIHost {
		s.answerApp(w, r, method, body)
		return
	}
	status, answer := s.post(r, body)
	if status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, answer) //nolint:gosec // words of this package, as plain text
}

// answerApp answers a method of the Web API, whose arguments are a form.
func (s *Slack) answerApp(w http.ResponseWriter, r *http.Request, method string, body []byte) {
	form, err := url.ParseQuery(string(body))
	if len(body) > 0 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") {
		var fields map[string]json.RawMessage
		err = json.Unmarshal(body, &fields)
		form = url.Values{}
		for name, value := range fields {
			text := string(value)
			_ = json.Unmarshal(value, &text) // What is no string stays as it is.
			form.Set(name, text)
		}
	}
	answer := failure("invalid_form_data")
	if err == nil {
		s.mutex.Lock()
		answer = s.api(r, method, form)
		if word, ok := answer["error"].(string); ok {
			s.refused = append(s.refused, method+" "+word)
		}
		s.mutex.Unlock()
	}
	if answer["error"] == "ratelimited" {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// post takes a message, or says why not.
func (s *Slack) post(r *http.Request, body []byte) (status int, answer string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	status, answer = s.take(r, body)
	if status != http.StatusOK {
		s.refused = append(s.refused, answer)
	}
	return status, answer
}

func (s *Slack) take(r *http.Request, body []byte) (status int, answer string) {
	channel, known := s.hooks[r.URL.Path]
	if r.Host != HooksHost || !known {
		return http.StatusNotFound, "no_service"
	}
	var message struct{ Text string }
	kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || kind != "application/json" || r.Method != http.MethodPost || json.Unmarshal(body, &message) != nil {
		return http.StatusBadRequest, "invalid_payload"
	}
	if message.Text == "" {
		return http.StatusBadRequest, "no_text"
	}
	now := time.Now()
	if slices.ContainsFunc(s.messages, func(m Message) bool { return m.Channel == channel && now.Sub(m.At) < pace }) {
		return http.StatusTooManyRequests, "rate_limited"
	}
	text := []rune(message.Text)
	s.messages = append(s.messages, Message{Channel: channel, Text: string(text[:min(len(text), maxText)]), At: now})
	return http.StatusOK, "ok"
}
