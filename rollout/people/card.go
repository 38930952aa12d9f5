package people

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// Card is a message that is kept up to date, with buttons.
type Card struct {
	// Headline and Lines are plain text.
	Headline string
	Lines    []string
	// Commands replace the buttons in chats where buttons do not work.
	Commands []string
	Buttons  []Button
	// To is set if the card notifies people. It then shows its commands too, for those who cannot use buttons.
	To *Audience `json:",omitempty"`
}

// Button is an action that a user can take on a card.
type Button struct {
	Label string
	Press Press
	// Good and Bad select the primary and the danger style.
	Good, Bad bool
	// Confirm, if set, is the text of a confirmation dialog.
	Confirm string
	// AsksWhy is true if the user must give a reason.
	AsksWhy bool
}

// Press is the payload of a button. It names its release, so an old button cannot affect a newer one.
type Press struct {
	// Cluster and Channel identify the origin of the card.
	Cluster string `json:"c"`
	Channel string `json:"h"`
	// These fields are copied to the Approval. Action is empty for the test button.
	Namespace string                  `json:"n,omitempty"`
	Rollout   string                  `json:"r,omitempty"`
	UID       types.UID               `json:"u,omitempty"`
	Release   int64                   `json:"l,omitempty"`
	Revision  string                  `json:"v,omitempty"`
	Action    v1alpha1.ApprovalAction `json:"a,omitempty"`
	Gate      string                  `json:"g,omitempty"`
	// Kind is empty on buttons from versions that knew only Rollouts.
	Kind string `json:"k,omitempty"`
	// Occasion distinguishes repeated requests for a safety gate. See explain.Subject.Occasion.
	Occasion int64 `json:"o,omitempty"`
}

// pressOf returns the payload for an action on the latest release of r.
func pressOf(cluster, channel string, r *explain.Subject, action v1alpha1.ApprovalAction, gate string) Press {
	return Press{
		Cluster: cluster, Channel: channel, Kind: r.Kind, Namespace: r.Namespace, Rollout: r.Name, UID: r.UID,
		Release: r.Release.Number, Revision: r.Revision, Action: action, Gate: gate, Occasion: r.Occasion(gate),
	}
}

// key names the object that the press is about.
func (p *Press) key() v1alpha1.Key {
	return v1alpha1.Key{Kind: cmp.Or(p.Kind, v1alpha1.KindRollout), NamespacedName: types.NamespacedName{Namespace: p.Namespace, Name: p.Rollout}}
}

// fingerprint returns a hash of the card's content.
func (c *Card) fingerprint() string {
	text, _ := json.Marshal(c) // A Card always marshals.
	return digest(text, 8)
}

// digest returns the first n bytes of the SHA-256 hash of text, in hexadecimal.
func digest(text []byte, n int) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:n])
}

// cardOf returns the card for the latest release of r. It omits relative times, so that the card changes
// only when the release does.
func cardOf(cluster, channel string, r *explain.Subject) Card {
	return cardAbout(cluster, channel, r, shownOnCard(r))
}

// shownOnCard returns the most important notification about the latest release of r.
func shownOnCard(r *explain.Subject) notification {
	for _, n := range notificationsOf(r) {
		if !n.isBeforeRelease(r) {
			return n
		}
	}
	return notification{event: v1alpha1.EventRolledBack} // Only a withdrawn release has no notifications.
}

// cardAbout returns a card that shows n, with all buttons of the release.
func cardAbout(cluster, channel string, r *explain.Subject, n notification) Card {
	notice := noticeOf(r, n, time.Time{})
	card := Card{Headline: cluster + ": " + notice.Headline, Lines: notice.Details}
	for _, c := range notice.Commands {
		card.Commands = append(card.Commands, c.Purpose+": "+c.Line)
	}
	for _, d := range r.Decisions() {
		button := Button{Label: d.Label, Press: pressOf(cluster, channel, r, d.Action, d.Gate), Confirm: d.Consequence, AsksWhy: d.Action == v1alpha1.ActionReject}
		button.Good, button.Bad = d.Action == v1alpha1.ActionApprove, d.Action == v1alpha1.ActionReject || d.Action == v1alpha1.ActionAbort
		card.Buttons = append(card.Buttons, button)
	}
	return card
}

// replacedCard returns the final card for a superseded release.
func replacedCard(cluster string, r *explain.Subject, old int64) Card {
	return Card{Headline: fmt.Sprintf("%s: %s has replaced release %d with release %d", cluster, r.Title, old, r.Release.Number)}
}

// greetingCard returns a card with a button that lets users test their setup.
func greetingCard(cluster, channel, text string) Card {
	return Card{Headline: text, Buttons: []Button{{Label: "Test", Press: Press{Cluster: cluster, Channel: channel}}}}
}
