package people

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// candidate is a rollout that may need a message in a Channel.
type candidate struct {
	*explain.Subject
	cluster, channel string
	// before lists the notifications sent so far.
	before *entry
	review
}

// known returns the history entry for the latest release, without the pending notification.
func (c *candidate) known() entry {
	if c.entry != nil {
		return *c.entry
	}
	return c.before.of(c.Release.Number)
}

// isReplaced reports whether the card of an older release may still have buttons.
func (c *candidate) isReplaced() bool {
	return c.before != nil && c.before.Card != "" && c.before.Release != c.Release.Number &&
		!slices.Contains(c.before.Sent, string(v1alpha1.EventPromoted)) && !slices.Contains(c.before.Sent, bypassed.key())
}

// isDue reports whether there is a message or an edit to send.
func (c *candidate) isDue(outlet Outlet) bool {
	if c.pending != nil {
		return true
	}
	if _, ok := outlet.(Board); !ok {
		return false
	}
	if c.isReplaced() {
		return true
	}
	known := c.known()
	return known.Card != "" && known.Shows != c.card().fingerprint()
}

func (c *candidate) card() *Card {
	card := cardOf(c.cluster, c.channel, c.Subject)
	return &card
}

// compare orders candidates by urgency. Edits come last, because they notify no one.
func (c *candidate) compare(other *candidate) int {
	order := []v1alpha1.ReleaseEvent{v1alpha1.EventWaiting, v1alpha1.EventHeld, v1alpha1.EventRolledBack, v1alpha1.EventPromoted}
	rank := func(c *candidate) int {
		if c.pending == nil {
			return len(order) + 1
		}
		if i := slices.Index(order, c.pending.event); i >= 0 {
			return i
		}
		return len(order)
	}
	return cmp.Or(cmp.Compare(rank(c), rank(other)), cmp.Compare(c.Namespace, other.Namespace), cmp.Compare(c.Name, other.Name))
}

// send sends one message or edit. It returns the new history entry, or nil to delete the entry.
func (c *candidate) send(ctx context.Context, outlet Outlet, now time.Time) (*entry, error) {
	if feed, ok := outlet.(Feed); ok {
		return c.after(c.known()), feed.Tell(ctx, eventOf(c.cluster, c.Subject, *c.pending, now))
	}
	board, ok := outlet.(Board)
	if !ok {
		return c.after(c.known()), outlet.Send(ctx, message(c.cluster, c.Subject, *c.pending, now))
	}
	known, card := c.known(), c.card()
	switch {
	case c.isReplaced():
		return &known, board.Edit(ctx, c.before.Card, replacedCard(c.cluster, c.Subject, c.before.Release)) //nolint:wrapcheck // a refusal says what could not be done
	case known.Card == "":
		name, err := board.Post(ctx, *card)
		known.Card, known.Shows = name, card.fingerprint()
		if c.isMessage() {
			return &known, err //nolint:wrapcheck // The reply follows, with the mentions and the command.
		}
		return c.after(known), err
	case known.Shows != card.fingerprint():
		// Update the card first, so that notified users find its buttons.
		known.Shows = card.fingerprint()
		return c.edited(known), board.Edit(ctx, known.Card, *card)
	case c.isMessage():
		return c.after(known), board.Reply(ctx, known.Card, message(c.cluster, c.Subject, *c.pending, now), c.audience())
	}
	return c.after(known), nil
}

// isMessage reports whether the notification needs its own message, because an edit alerts no one.
func (c *candidate) isMessage() bool {
	return c.pending != nil && (c.pending.needsAction() || c.pending.event == v1alpha1.EventRolledBack || c.pending.isUnchecked)
}

// edited returns the history entry to store after the card is edited.
func (c *candidate) edited(known entry) *entry {
	switch {
	case c.isMessage():
		return &known
	case c.entry == nil: // The rollout is stable, and this was the last edit.
		return nil
	}
	return c.after(known)
}

// audience returns whom to mention: the author after a rollback, or the approvers if the release needs
// attention.
func (c *candidate) audience() Audience {
	if c.pending.event == v1alpha1.EventRolledBack {
		return Audience{Username: c.Author()}
	}
	return Audience{Asked: c.pending.needsAction() || c.pending.isUnchecked}
}

// after returns known with the pending notification marked as sent.
func (c *candidate) after(known entry) *entry {
	if c.pending != nil {
		known.Sent = append(known.Sent, c.pending.key())
	}
	return &known
}

// greet sends the first message of a Channel.
func greet(ctx context.Context, outlet Outlet, cluster, channel string, rollouts []reported) error {
	text := greeting(cluster, rollouts)
	if board, ok := outlet.(Board); ok {
		_, err := board.Post(ctx, greetingCard(cluster, channel, text))
		return err //nolint:wrapcheck // a refusal says what could not be done
	}
	return outlet.Send(ctx, Plain(text)) //nolint:wrapcheck // a refusal says what could not be done
}
