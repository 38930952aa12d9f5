package people

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// candidate is a Rollout of which there may be something to tell in a Channel.
type candidate struct {
	*explain.Subject
	cluster, channel string
	// before is what was told so far.
	before *told
	review
}

// known is what is to be remembered of the newest release, whatever is sent.
func (c *candidate) known() told {
	if c.told != nil {
		return *c.told
	}
	return c.before.of(c.Release.Number)
}

// isReplaced reports whether the card of an older release may still have buttons.
func (c *candidate) isReplaced() bool {
	return c.before != nil && c.before.Card != "" && c.before.Release != c.Release.Number &&
		!slices.Contains(c.before.Told, string(v1alpha1.EventPromoted)) && !slices.Contains(c.before.Told, bypassed.key())
}

// isDue says whether there is something to send.
func (c *candidate) isDue(outlet Outlet) bool {
	if c.tell != nil {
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

// compare orders candidates by how much it matters that people read them soon. An edit
// tells nobody anything.
func (c *candidate) compare(other *candidate) int {
	order := []v1alpha1.ReleaseEvent{v1alpha1.EventWaiting, v1alpha1.EventHeld, v1alpha1.EventRolledBack, v1alpha1.EventPromoted}
	rank := func(c *candidate) int {
		if c.tell == nil {
			return len(order) + 1
		}
		if i := slices.Index(order, c.tell.event); i >= 0 {
			return i
		}
		return len(order)
	}
	return cmp.Or(cmp.Compare(rank(c), rank(other)), cmp.Compare(c.Namespace, other.Namespace), cmp.Compare(c.Name, other.Name))
}

// send sends one message or edit, and gives what is to be remembered; nil for nothing.
func (c *candidate) send(ctx context.Context, outlet Outlet, now time.Time) (*told, error) {
	if feed, ok := outlet.(Feed); ok {
		return c.after(c.known()), feed.Tell(ctx, eventOf(c.cluster, c.Subject, *c.tell, now))
	}
	board, ok := outlet.(Board)
	if !ok {
		return c.after(c.known()), outlet.Send(ctx, message(c.cluster, c.Subject, *c.tell, now))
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
		// Before people are told: they find the buttons there.
		known.Shows = card.fingerprint()
		return c.edited(known), board.Edit(ctx, known.Card, *card)
	case c.isMessage():
		return c.after(known), board.Reply(ctx, known.Card, message(c.cluster, c.Subject, *c.tell, now), c.audience())
	}
	return c.after(known), nil
}

// isMessage says whether the news is worth a message of its own: nobody is told of an edit.
func (c *candidate) isMessage() bool {
	return c.tell != nil && (c.tell.asks() || c.tell.event == v1alpha1.EventRolledBack || c.tell.isUnchecked)
}

// edited is what is to be remembered after an edit of the card.
func (c *candidate) edited(known told) *told {
	switch {
	case c.isMessage():
		return &known
	case c.told == nil: // It is stable, and this was the last edit.
		return nil
	}
	return c.after(known)
}

// audience of the news: who answers questions, and who made the change that has failed.
func (c *candidate) audience() Audience {
	if c.tell.event == v1alpha1.EventRolledBack {
		return Audience{Username: c.Author()}
	}
	return Audience{Asked: c.tell.asks() || c.tell.isUnchecked}
}

// after is what was told when the news is, too.
func (c *candidate) after(known told) *told {
	if c.tell != nil {
		known.Told = append(known.Told, c.tell.key())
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
