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

// manyMessages is more than an exchange of gossip has.
const manyMessages = 8

// pair is what is known of the messages from one node to another.
//
// The two nodes answer at different moments. So a message counts as sent only if it is missing from
// an answer of the sender that began after the receiver's had arrived. It counts as lost only if it
// is missing from an answer of the receiver that began after the sender's had arrived.
type pair struct {
	link Link
	// isWatched says that a cut would have shown by now, if the sender had anything to send.
	isWatched bool
	// generations are those of the two processes: with another one all counters begin anew.
	generations [2]int64
	// received is the receiver's count. It reported that at heardAt, in the poll that ended at countedAt.
	received           int64
	heardAt, countedAt time.Time
	// sent is the sender's first answer since then, if hasSent is true.
	sent    Outbound
	hasSent bool
	// triedAt is the end of the first poll in which the sender had more, and busyAt that of the last.
	triedAt, busyAt time.Time
	// unheard are the messages that are lost.
	unheard int64
	// askedAt is when the receiver has answered last, and last what the sender said then.
	askedAt time.Time
	last    Outbound
	// flowing is since when the sender has sent without any trouble, although the receiver has counted
	// nothing; zero if it has not.
	flowing time.Time
	// probedAt is when a probe of the pair was last served or refused.
	probedAt time.Time
}

// counters are what the two nodes of a pair say in one poll.
type counters struct {
	sent     Outbound
	received int64
}

// connect compares what senders have sent with what receivers have counted. A node that does not
// answer gives no evidence, and what was known of it gets old.
func (r *Ring) connect() {
	n := len(r.facts)
	clear(r.counters)
	for i := range r.facts {
		if !r.facts[i].IsUp() {
			continue
		}
		answer := r.facts[i].Answer
		for k := range answer.Outbound {
			if to := r.byAddress(answer.Outbound[k].Address, k); to >= 0 {
				r.counters[i*n+to].sent = answer.Outbound[k]
			}
		}
		for k := range answer.Inbound {
			if from := r.byAddress(answer.Inbound[k].Address, k); from >= 0 {
				r.counters[from*n+i].received = answer.Inbound[k].Received
			}
		}
	}
	for i := range r.facts {
		for j := range r.facts {
			if from, to := &r.facts[i], &r.facts[j]; i != j && from.Address != "" && from.IsUp() && to.IsUp() {
				r.compare(&r.pairs[i*n+j], from, to, &r.counters[i*n+j])
			}
		}
	}
}

// compare looks at the newest answers of a sender and a receiver.
func (r *Ring) compare(p *pair, from, to *Fact, now *counters) {
	generations := [2]int64{from.Answer.Generation, to.Answer.Generation}
	// What has arrived during a long gap between polls says nothing about now.
	isNew := p.generations != generations || now.received < p.received || to.AnsweredAt.Sub(p.askedAt) > r.timing.Quiet
	if isNew || now.received > p.received {
		*p = pair{generations: generations, received: now.received, heardAt: to.AnsweredAt, countedAt: r.at, busyAt: r.at}
		if !isNew {
			p.link, p.isWatched = Connected, true
		} else if start := startProof(generations, now); r.isLarge() && start.After(r.outdated) && start.Before(r.at) {
			p.link, p.heardAt = Connected, start
		}
	} else {
		r.compareSent(p, from, to, &now.sent)
	}
	p.askedAt, p.last = to.AnsweredAt, now.sent
}

// startProof returns a time since which a message has passed, or the zero time. The younger process
// has counted from zero, and a node that starts exchanges an echo with every other. A connection
// counts as successful when the receiver has answered its handshake.
func startProof(generations [2]int64, now *counters) time.Time {
	sender, receiver := generations[0], generations[1]
	if receiver >= sender && now.received > 0 || sender >= receiver && now.sent.Connects > 0 {
		return time.Unix(max(sender, receiver), 0)
	}
	return time.Time{}
}

// compareSent looks at the sender while the receiver counts nothing new.
//
// A receiver does not always count. When it has taken a node out of its gossip for a moment, as it
// does with one that joins slowly, it forgets the counters of connections that stay open. Then the
// sender tells, only later: after a cut its messages are stuck within 40 s.
func (r *Ring) compareSent(p *pair, from, to *Fact, sent *Outbound) {
	more := sent.Sent - p.last.Sent
	switch {
	case sent.isStuck(&p.last):
		p.flowing, p.busyAt = time.Time{}, r.at
	case more > 0:
		if p.busyAt = r.at; p.hasSent && p.flowing.IsZero() {
			p.flowing = from.AnsweredAt
		}
	case sent.Attempts > 0 && sent.Connects == 0: // It has never got through.
	case r.isLarge() && p.triedAt.IsZero() && from.AnsweredAt.Sub(p.busyAt) >= r.timing.Gap:
		p.isWatched = true
	}
	if (more >= manyMessages || sent.isStuck(&p.last)) && to.AnsweredAt.After(p.askedAt) {
		p.isWatched = false // That is no proof of a cut yet, but reason enough to wait for the next poll.
	}
	switch {
	case !p.hasSent:
		p.sent, p.hasSent = *sent, from.AnsweredAt.After(p.countedAt)
	case more > 0 && !p.flowing.IsZero() && from.AnsweredAt.Sub(p.flowing) >= r.timing.Proof:
		p.link, p.isWatched, p.heardAt, p.sent, p.triedAt = Connected, true, to.AnsweredAt, *sent, time.Time{}
	case !p.triedAt.IsZero() && to.AnsweredAt.Sub(p.triedAt) >= r.timing.Gap:
		p.link, p.unheard = Broken, sent.Sent-p.sent.Sent
	case p.triedAt.IsZero() && (sent.Sent > p.sent.Sent || sent.isStuck(&p.sent)):
		p.triedAt = r.at
	}
}

// isStuck reports whether a sender has messages that wait, or has failed to connect since an earlier answer.
func (o *Outbound) isStuck(before *Outbound) bool {
	return o.Pending > 0 || o.Attempts-before.Attempts > o.Connects-before.Connects
}

// link is whether messages from node i reach node j.
func (r *Ring) link(i, j int) Link {
	p := &r.pairs[i*len(r.facts)+j]
	if p.heardAt.Before(r.outdated) && p.link != Broken {
		return Unproven
	}
	return p.link
}

// isClear reports whether a pair lets nodes restart that do not depend on it. In a large ring, it
// may have had nothing to say.
func (r *Ring) isClear(i, j int) bool {
	link := r.link(i, j)
	return r.pairs[i*len(r.facts)+j].isWatched && (link == Connected || link == Unproven && r.isLarge())
}
