package webhook

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/weir-dev/weir/rollout/people"
)

// Keys of the Secret, in addition to people.URLKey.
const (
	SecretKey         = "secret"
	PreviousSecretKey = "previousSecret"
	CAKey             = "ca.crt"
)

// minKey is the minimum key size in bytes, as Standard Webhooks requires.
const minKey = 24

// Hook sends requests to one system.
type Hook struct {
	client *http.Client
	url    *url.URL
	// keys sign each request. They are the current key and, during a rotation, the previous one.
	keys        []*standardwebhooks.Webhook
	fingerprint string
}

// New returns a Hook for the data of a Secret. clientFor must return a client that trusts roots, or the
// system roots if roots is nil.
func New(data map[string][]byte, clientFor func(roots *x509.CertPool) *http.Client) (*Hook, error) {
	address, err := people.ParseURL(string(data[people.URLKey]))
	if err != nil {
		return nil, err //nolint:wrapcheck // it says all there is to say
	}
	h := &Hook{url: address}
	sum := sha256.New()
	for _, key := range []string{people.URLKey, SecretKey, PreviousSecretKey, CAKey} {
		sum.Write(data[key])
		sum.Write([]byte{0})
	}
	h.fingerprint = hex.EncodeToString(sum.Sum(nil)[:8])
	for _, key := range []string{SecretKey, PreviousSecretKey} {
		if _, ok := data[key]; !ok && key == PreviousSecretKey {
			continue
		}
		signer, err := signerOf(string(data[key]))
		if err != nil {
			return nil, &people.Refusal{Reason: "InvalidSecret", Message: fmt.Sprintf("key %s of the Secret must be whsec_ followed by at least %d bytes in base64: generate one with 'echo whsec_$(openssl rand -base64 32)'", key, minKey)}
		}
		h.keys = append(h.keys, signer)
	}
	var roots *x509.CertPool
	if ca, ok := data[CAKey]; ok {
		roots = x509.NewCertPool()
		if !roots.AppendCertsFromPEM(ca) {
			return nil, &people.Refusal{Reason: "InvalidCA", Message: "key " + CAKey + " of the Secret has no certificate: it must begin with -----BEGIN CERTIFICATE-----"}
		}
	}
	h.client = clientFor(roots)
	return h, nil
}

// signerOf parses a signing key.
func signerOf(secret string) (*standardwebhooks.Webhook, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(strings.TrimSpace(secret), "whsec_"))
	if err == nil && len(key) < minKey {
		err = errors.New("the key is too short")
	}
	if err != nil {
		return nil, err
	}
	return standardwebhooks.NewWebhookRaw(key) //nolint:wrapcheck // the caller says what to do
}

// Fingerprint returns a hash of the Secret's data.
func (h *Hook) Fingerprint() string { return h.fingerprint }

// Send sends text as a ping event.
func (h *Hook) Send(ctx context.Context, text string) error {
	return h.deliver(ctx, uuid.NewString(), "ping", map[string]string{"message": text})
}

// Tell sends a release event.
func (h *Hook) Tell(ctx context.Context, event *people.Event) error {
	return h.deliver(ctx, event.ID, event.Type, event)
}

// deliver posts an event and ignores the response body.
func (h *Hook) deliver(ctx context.Context, id, kind string, data any) error {
	response, err := h.post(ctx, id, kind, data)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it is not read
	if response.StatusCode/100 != 2 {
		return h.refusal(response)
	}
	return nil
}

// Ask sends an approval request once. Each attempt has a unique webhook ID, because a receiver that
// drops duplicates would otherwise never answer.
func (h *Hook) Ask(ctx context.Context, request *people.ApprovalRequest) (people.Reply, error) {
	response, err := h.post(ctx, request.ID+"-"+uuid.NewString(), "approval.waiting", request)
	if err != nil {
		return people.Reply{}, err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	if response.StatusCode != http.StatusOK {
		return people.Reply{}, h.refusal(response)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	if err != nil {
		return people.Reply{}, h.unreachable(err)
	}
	return parseAnswer(body)
}

// post sends a signed request.
func (h *Hook) post(ctx context.Context, id, kind string, data any) (*http.Response, error) {
	now := time.Now()
	body, err := json.Marshal(map[string]any{"type": kind, "timestamp": now.UTC().Format(time.RFC3339), "data": data})
	if err != nil {
		return nil, fmt.Errorf("cannot write the request: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, h.url.String(), bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("cannot make the request to %s: %w", h.url.Hostname(), people.WithoutURL(err))
	}
	signatures := make([]string, len(h.keys))
	for i, key := range h.keys {
		if signatures[i], err = key.Sign(id, now, body); err != nil {
			return nil, fmt.Errorf("cannot sign the request: %w", err)
		}
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(standardwebhooks.HeaderWebhookID, id)
	request.Header.Set(standardwebhooks.HeaderWebhookTimestamp, fmt.Sprint(now.Unix()))
	request.Header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	response, err := h.client.Do(request)
	if err != nil {
		return nil, h.unreachable(err)
	}
	return response, nil
}

// unreachable converts a network error to a Refusal.
func (h *Hook) unreachable(err error) error {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && !lookup.IsNotFound {
		// The resolver's text is left out, because it names a local port that differs each time.
		return &people.Refusal{Reason: "Unreachable", Message: "cannot resolve " + lookup.Name + ": DNS fails or does not answer"}
	}
	if late, ok := errors.AsType[net.Error](err); ok && late.Timeout() {
		return &people.Refusal{Reason: "Unreachable", Message: h.url.Hostname() + " does not answer in time"}
	}
	return &people.Refusal{Reason: "Unreachable", Message: fmt.Sprintf("cannot reach %s: %s", h.url.Hostname(), people.WithoutURL(err))}
}

// refusal converts an unexpected HTTP status to a Refusal with a remedy.
func (h *Hook) refusal(response *http.Response) error {
	refusal := &people.Refusal{
		Reason: "Refused", RetryAfter: people.RetryAfter(response),
		Message: fmt.Sprintf("%s answers %d %s", h.url.Hostname(), response.StatusCode, http.StatusText(response.StatusCode)),
	}
	switch {
	case response.StatusCode/100 == 3:
		refusal.Message += ": Weir does not follow redirects: put the final URL into the Secret"
	case response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden:
		refusal.Message += ": check that the receiver has the same key as the Secret"
	case response.StatusCode == http.StatusTooManyRequests:
		refusal.Reason = "TooManyRequests"
	case response.StatusCode == http.StatusGone:
		refusal.Reason = people.ReasonGone
		refusal.Message += ": Weir has stopped sending to it: put another URL into the Secret, or make any change to the Secret to try again"
	}
	return refusal
}
