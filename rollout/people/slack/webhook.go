// Package slack sends messages to Slack, Slack-compatible chats and Microsoft Teams.
package slack

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/people"
)

// maxAnswer is the maximum number of response bytes to read.
const maxAnswer = 64 << 10

// maxMerged limits the bytes of a merged message. Slack advises at most 4,000 characters.
const maxMerged = 4000

// errorCode matches Slack's error codes. Other response bodies are untrusted and never quoted.
var errorCode = regexp.MustCompile(`^[a-z_]{3,64}$`)

// remedies maps the errors of incoming webhooks to advice for users.
var remedies = map[string]string{ //nolint:gosec // words of Slack, and no tokens
	"no_service":          "the webhook was removed or disabled: create another, and put its URL into the Secret",
	"no_team":             "the workspace does not exist: create a webhook in one that does, and put its URL into the Secret",
	"invalid_token":       "the webhook URL is not valid: copy it into the Secret again",
	"channel_not_found":   "the channel of the webhook was deleted: create a webhook for another channel, and put its URL into the Secret",
	"channel_is_archived": "the channel of the webhook is archived: unarchive it, or create a webhook for another channel",
	"action_prohibited":   "the workspace does not allow this webhook to post: ask its administrators",
}

// Webhook is an incoming webhook: one URL that posts to one channel.
type Webhook struct {
	// Format is that of the messages. If it is empty, the URL decides.
	Format v1alpha1.MessageFormat

	client *http.Client
	url    *url.URL
}

// NewWebhook returns a client for a webhook URL. The URL is a secret, so errors include only its host.
func NewWebhook(client *http.Client, address string) (*Webhook, error) {
	parsed, err := people.ParseURL(address)
	if err != nil {
		return nil, err //nolint:wrapcheck // it says all there is to say
	}
	return &Webhook{client: client, url: parsed}, nil
}

// Fingerprint returns a hash of the URL and the format.
func (w *Webhook) Fingerprint() string {
	destination := w.url.String()
	if w.isTeams() {
		destination += " Teams"
	}
	sum := sha256.Sum256([]byte(destination))
	return hex.EncodeToString(sum[:8])
}

// isTeams reports whether messages need a card. A workflow accepts one without, and then posts nothing.
func (w *Webhook) isTeams() bool {
	return w.Format == v1alpha1.FormatTeams || w.Format == "" && workflowHost.MatchString(w.url.Hostname())
}

// Budget returns the limits of the format.
func (w *Webhook) Budget() people.Budget {
	if w.isTeams() {
		return people.Budget{Interval: cardInterval, Fits: fitsCard, Caveat: "Teams does not confirm that it posts a message: if one is missing, check the workflow's run history."}
	}
	return people.Budget{Interval: time.Second, Fits: func(text string) bool { return len(text) <= maxMerged }}
}

// message returns the body of a request. All Slack-compatible chats support the field "text". Without a
// format, a workflow gets it too, because its author may have built on it.
func (w *Webhook) message(text string) map[string]any {
	message := map[string]any{}
	if w.isTeams() {
		message = teamsMessage(text)
	}
	if w.Format != v1alpha1.FormatTeams {
		message["text"] = text
	}
	return message
}

// Send posts a text.
func (w *Webhook) Send(ctx context.Context, text string) error {
	body, _ := json.Marshal(w.message(text)) // Strings always have an encoding.
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url.String(), bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("cannot make the request to %s: %w", w.url.Hostname(), people.WithoutURL(err))
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := w.client.Do(request)
	if err != nil {
		return &people.Refusal{Reason: people.ReasonUnreachable, Message: fmt.Sprintf("cannot reach %s: %s", w.url.Hostname(), people.WithoutURL(err))}
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	answer, _ := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if m := connectorError.FindSubmatch(answer); m != nil {
		response.StatusCode, _ = strconv.Atoi(string(m[1])) // It has three digits.
	}
	if response.StatusCode/100 == 2 {
		return nil
	}
	return w.refusal(response, strings.TrimSpace(string(answer)))
}

// refusal converts an error response to a Refusal with a remedy.
func (w *Webhook) refusal(response *http.Response, answer string) error {
	detail := http.StatusText(response.StatusCode)
	if errorCode.MatchString(answer) {
		detail = answer
	}
	refusal := &people.Refusal{Reason: "Refused", Message: fmt.Sprintf("%s answers %d %s", w.url.Hostname(), response.StatusCode, detail), RetryAfter: people.RetryAfter(response)}
	switch {
	case response.StatusCode == http.StatusTooManyRequests:
		refusal.Reason = "TooManyRequests"
	case response.StatusCode/100 == 3:
		refusal.Message += ": Weir does not follow redirects: put the final URL into the Secret"
	case response.StatusCode/100 == 4 && w.isTeams():
		refusal.Message += ": check that the workflow is turned on, that anyone may trigger it, and that the Secret has its whole URL"
	case response.StatusCode/100 == 4:
		refusal.Message += ": " + cmp.Or(remedies[answer], "check that the URL in the Secret is an incoming webhook that accepts {\"text\": ...}")
	}
	return refusal
}
