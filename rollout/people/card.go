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
	// Commands answer where there are no buttons.
	Commands []string
	Buttons  []Button
}

// Button is something that a person can decide.
type Button struct {
	Label string
	Press Press
	// Good and Bad set a button apart from others.
	Good, Bad bool
	// Confirm is asked before the press counts; empty for nothing.
	Confirm string
	// AsksWhy asks for a reason, without which the press does not count.
	AsksWhy bool
}

// Press is what a button says when it is pressed. An old button names an old release, and
// so cannot affect a newer one.
type Press struct {
	// Cluster and Channel that the card is of.
	Cluster string `json:"c"`
	Channel string `json:"h"`
	// The decision, as an Approval has it. Without an action the press is a test.
	Namespace string                  `json:"n,omitempty"`
	Rollout   string                  `json:"r,omitempty"`
	UID       types.UID               `json:"u,omitempty"`
	Release   int64                   `json:"l,omitempty"`
	Revision  string                  `json:"v,omitempty"`
	Action    v1alpha1.ApprovalAction `json:"a,omitempty"`
	Gate      string                  `json:"g,omitempty"`
	// Kind is empty on buttons from versions that knew only Rollouts.
	Kind string `json:"k,omitempty"`
	// Occasion is that of one of Weir's own gates: see explain.Subject.Occasion.
	Occasion int64 `json:"o,omitempty"`
}

// pressOf is a decision about the latest release of a subject.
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

// fingerprint changes with what people see of a card.
func (c *Card) fingerprint() string {
	text, err := json.Marshal(c)
	if err != nil {
		return "" // It has nothing that cannot be written.
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// cardOf is the card of the newest release of a Rollout. It has no times that go on by
// themselves, so that it is edited when something has happened.
func cardOf(cluster, channel string, r *explain.Subject) Card {
	current := news{event: v1alpha1.EventRolledBack} // Only a release that was withdrawn has no news.
	if all := newsOf(r); len(all) > 0 {
		current = all[0]
	}
	notice := r.Notice(current.event, current.about, time.Time{})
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

// replacedCard is what remains of the card of a release that a newer one has replaced.
func replacedCard(cluster string, r *explain.Subject, old int64) Card {
	return Card{Headline: fmt.Sprintf("%s: %s has replaced release %d with release %d", cluster, r.Title, old, r.Release.Number)}
}

// greetingCard has a button by which people see whether theirs will work.
func greetingCard(cluster, channel, text string) Card {
	return Card{Headline: text, Buttons: []Button{{Label: "Test", Press: Press{Cluster: cluster, Channel: channel}}}}
}
