package ring

import "time"

// Link is the state of the connection from one node to another.
type Link int8

// The states of a pair.
const (
	// Unproven means that there is no recent evidence.
	Unproven Link = iota
	Connected
	Broken
)

// manyMessages exceeds the number of messages in one gossip exchange.
const manyMessages = 8

// pair tracks the messages from one node to another.
//
// The two nodes answer at different times, so the order of queries matters. The sender's baseline must
// come from a query that began after the receiver had answered. A message counts as lost only if the
// receiver lacks it in a query that began after the sender had reported it.
type pair struct {
	link Link
	// isWatched is true if a cut would have been detected by now, provided that the sender had anything to send.
	isWatched bool
	// generations identifies the two processes. A new process resets the counters.
	generations [2]int64
	// received is the receiver's count, reported at receivedAt in the poll that ended at countedAt.
	received              int64
	receivedAt, countedAt time.Time
	// sent is the sender's first answer after countedAt. It is valid if hasSent is true.
	sent    Outbound
	hasSent bool
	// triedAt and busyAt are the ends of the first and last polls in which the sender showed new activity.
	triedAt, busyAt time.Time
	// lost is the number of lost messages.
	lost int64
	// polledAt is the time of the receiver's latest answer. last holds the sender's counters from that poll.
	polledAt time.Time
	last     Outbound
	// flowing is when the sender began to send successfully without the receiver counting anything, or zero.
	flowing time.Time
	// probedAt is when a probe of the pair was last served or refused.
	probedAt time.Time
}

// counters holds the message counts of a pair in one poll.
type counters struct {
	sent     Outbound
	received int64
}

// updateLinks compares the counters of all senders and receivers. It skips nodes that are not up, so
// their evidence expires.
func (r *Ring) updateLinks() {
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

// compare updates p from the latest answers of a sender and a receiver.
func (r *Ring) compare(p *pair, from, to *Fact, now *counters) {
	generations := [2]int64{from.Answer.Generation, to.Answer.Generation}
	// Messages received during a long gap between polls do not prove a current connection.
	isNew := p.generations != generations || now.received < p.received || to.AnsweredAt.Sub(p.polledAt) > r.timing.Quiet
	if isNew || now.received > p.received {
		*p = pair{generations: generations, received: now.received, receivedAt: to.AnsweredAt, countedAt: r.at, busyAt: r.at}
		if !isNew {
			p.link, p.isWatched = Connected, true
		} else if start := startProof(generations, now); r.isLarge() && start.After(r.outdated) && start.Before(r.at) {
			p.link, p.receivedAt = Connected, start
		}
	} else {
		r.compareSent(p, from, to, &now.sent)
	}
	p.polledAt, p.last = to.AnsweredAt, now.sent
}

// startProof returns the start time of the newer process if a message has arrived since, or else zero.
// That process counts from zero, and a starting node exchanges an echo with every peer. A successful
// connection is also proof, because the receiver has answered the handshake.
func startProof(generations [2]int64, now *counters) time.Time {
	sender, receiver := generations[0], generations[1]
	if receiver >= sender && now.received > 0 || sender >= receiver && now.sent.Connects > 0 {
		return time.Unix(max(sender, receiver), 0)
	}
	return time.Time{}
}

// compareSent updates p from the sender's counters when the receiver's count is unchanged.
//
// A receiver that briefly drops a peer from gossip, such as one that joins slowly, stops counting on the
// connections that stay open. The sender's counters then give slower evidence: its messages back up
// within 40 seconds of a cut.
func (r *Ring) compareSent(p *pair, from, to *Fact, sent *Outbound) {
	more := sent.Sent - p.last.Sent
	switch {
	case sent.isStuck(&p.last):
		p.flowing, p.busyAt = time.Time{}, r.at
	case more > 0:
		if p.busyAt = r.at; p.hasSent && p.flowing.IsZero() {
			p.flowing = from.AnsweredAt
		}
	case sent.Attempts > 0 && sent.Connects == 0: // The sender has never connected.
	case r.isLarge() && p.triedAt.IsZero() && from.AnsweredAt.Sub(p.busyAt) >= r.timing.Gap:
		p.isWatched = true
	}
	if (more >= manyMessages || sent.isStuck(&p.last)) && to.AnsweredAt.After(p.polledAt) {
		p.isWatched = false // This may be a cut, so wait for the next poll.
	}
	switch {
	case !p.hasSent:
		p.sent, p.hasSent = *sent, from.AnsweredAt.After(p.countedAt)
	case more > 0 && !p.flowing.IsZero() && from.AnsweredAt.Sub(p.flowing) >= r.timing.Proof:
		p.link, p.isWatched, p.receivedAt, p.sent, p.triedAt = Connected, true, to.AnsweredAt, *sent, time.Time{}
	case !p.triedAt.IsZero() && to.AnsweredAt.Sub(p.triedAt) >= r.timing.Gap:
		p.link, p.lost = Broken, sent.Sent-p.sent.Sent
	case p.triedAt.IsZero() && (sent.Sent > p.sent.Sent || sent.isStuck(&p.sent)):
		p.triedAt = r.at
	}
}

// isStuck reports whether a sender has messages that wait, or has failed to connect since an earlier answer.
func (o *Outbound) isStuck(before *Outbound) bool {
	return o.Pending > 0 || o.Attempts-before.Attempts > o.Connects-before.Connects
}

// link returns the state of the connection from node i to node j.
func (r *Ring) link(i, j int) Link {
	p := &r.pairs[i*len(r.facts)+j]
	if p.receivedAt.Before(r.outdated) && p.link != Broken {
		return Unproven
	}
	return p.link
}

// isClear reports whether a pair allows restarts that do not depend on it. In a large ring, an idle pair
// needs no proof.
func (r *Ring) isClear(i, j int) bool {
	link := r.link(i, j)
	return r.pairs[i*len(r.facts)+j].isWatched && (link == Connected || link == Unproven && r.isLarge())
}
