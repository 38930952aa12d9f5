package ring

import "time"

// Link says whether messages from one node reach another.
type Link int8

// The states of a pair.
const (
	// Unproven: there is no evidence, or it is too old.
	Unproven Link = iota
	Connected
	Broken
)

// pair is what is known of the messages from one node to another.
type pair struct {
	link Link
	// since is the start of the two processes: with another one all counters begin anew.
	since [2]int64
	// heardAt is when the receiver had last counted more messages, and received how many. Before
	// it ever did, it is when it was first asked.
	heardAt  time.Time
	received int64
	// sent is what the sender said by then, and tried when it first said that there was more.
	sent  Outbound
	tried time.Time
	// askedAt is when the receiver has answered last.
	askedAt time.Time
	// unheard are the messages that the sender has sent since.
	unheard int64
	// last is what the sender said last, and flowing since when it has sent without any trouble,
	// all of which the receiver has not counted; zero if it has not.
	last    Outbound
	flowing time.Time
}

// connect compares what senders have sent with what receivers have counted.
func (r *Ring) connect() {
	n := len(r.facts)
	for i := range r.facts {
		for j := range r.facts {
			from, to := &r.facts[i], &r.facts[j]
			if i == j || from.Address == "" || from.State != Up || to.State != Up {
				continue // Who does not answer gives no evidence. What was known gets old.
			}
			r.pairs[i*n+j].compare(from, to, j, i, &r.timing, r.quiet)
		}
	}
}

// compare looks at the newest answers of a sender and a receiver. The hints are the places of
// their rows in each other's answers, where the rows are sorted as the nodes are. What has
// arrived in longer than quiet says nothing about now.
//
// A receiver does not always count. When it has taken a node out of its gossip for a moment, as it
// does with one that joins slowly, it forgets the counters of connections that stay open. Then the
// sender tells, only later: after a cut its messages are stuck within 40 s.
func (p *pair) compare(from, to *Fact, hintTo, hintFrom int, timing *Timing, quiet time.Duration) {
	received := to.Answer.received(from.Address, hintFrom)
	sent := from.Answer.sent(to.Address, hintTo)
	since := [2]int64{from.Answer.Generation, to.Answer.Generation}
	more := sent.Sent > p.last.Sent
	switch {
	case sent.Pending > 0 || sent.Attempts-p.last.Attempts > sent.Connects-p.last.Connects:
		p.flowing = time.Time{}
	case more && p.flowing.IsZero():
		p.flowing = from.AnsweredAt
	}
	switch {
	case p.since != since || received < p.received || to.AnsweredAt.Sub(p.askedAt) > quiet:
		*p = pair{since: since, heardAt: to.AnsweredAt, received: received, sent: sent}
	case received > p.received:
		*p = pair{link: Connected, since: since, heardAt: to.AnsweredAt, received: received, sent: sent}
	case more && !p.flowing.IsZero() && from.AnsweredAt.Sub(p.flowing) >= timing.Proof:
		p.link, p.heardAt, p.sent, p.tried = Connected, to.AnsweredAt, sent, time.Time{}
	case !p.tried.IsZero() && to.AnsweredAt.Sub(p.tried) >= timing.Gap:
		// What was sent has had time enough to arrive.
		p.link, p.unheard = Broken, sent.Sent-p.sent.Sent
	case p.tried.IsZero() && from.AnsweredAt.After(p.heardAt) && sent.triesMoreThan(&p.sent):
		// The receiver may have answered before the sender has sent this: its next answer tells.
		p.tried = from.AnsweredAt
	}
	p.askedAt, p.last = to.AnsweredAt, sent
}

// triesMoreThan reports whether a sender had anything to send since it said before.
func (o *Outbound) triesMoreThan(before *Outbound) bool {
	return o.Sent > before.Sent || o.Pending > 0 || o.Attempts-before.Attempts > o.Connects-before.Connects
}

// received is how many messages a node has counted from an address.
func (a *Answer) received(address string, hint int) int64 {
	if hint < len(a.Inbound) && a.Inbound[hint].Address == address {
		return a.Inbound[hint].Received
	}
	for i := range a.Inbound {
		if a.Inbound[i].Address == address {
			return a.Inbound[i].Received
		}
	}
	return 0
}

// sent is what a node says of its messages to an address.
func (a *Answer) sent(address string, hint int) Outbound {
	if hint < len(a.Outbound) && a.Outbound[hint].Address == address {
		return a.Outbound[hint]
	}
	for i := range a.Outbound {
		if a.Outbound[i].Address == address {
			return a.Outbound[i]
		}
	}
	return Outbound{}
}

// link is whether messages from node i reach node j.
func (r *Ring) link(i, j int) Link {
	p := &r.pairs[i*len(r.facts)+j]
	if p.heardAt.Before(r.outdated) && p.link != Broken {
		return Unproven
	}
	return p.link
}
