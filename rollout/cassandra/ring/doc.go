// Package ring turns what Cassandra nodes say into facts: which of them are up, which pairs
// are connected, and whether one of them may restart now.
//
//	r := ring.New(ring.Normal)
//	r.Hear(poll)                                   // every few seconds
//	if why := r.Obstacle(node, terms); why != nil  // why it may not restart, in words
//
// It is pure: it has no client and no clock, and the same polls give the same facts.
//
// # What counts as evidence
//
// A node is up if its pod is ready and it has answered by itself. What other nodes think of it
// does not count, and neither does silence: a node of which nothing is known is Unknown, which
// is never as good as Up.
//
// Gossip reports a node as up to nodes that cannot reach it, since the news comes by way of
// others. So two nodes are connected if the receiver has counted messages that came from the
// sender. They are not if the sender has sent some, or tried to, and the receiver still counts
// none. Where nothing was sent, what was known before holds for a while.
//
// In a large ring, gossip takes minutes to pass between every two nodes. There, a restart needs
// proof only for the replicas that may have to form a quorum, and probes make those exchange
// messages. A cut between any two nodes stops it.
//
// # Files
//
//	poll.go      what the nodes said
//	ring.go      the facts, and how a poll changes them
//	pairs.go     which nodes are connected, and cut.go which of them have to be
//	probe.go     which quiet nodes must exchange a message before a restart
//	obstacle.go  why a node may not restart, and quorum.go which keyspaces would suffer
//	tokens.go    which nodes have the same data, and whether a whole rack may restart
//	back.go      whether a node that restarted is back
//	upgrade.go   major versions, tables and repairs
package ring
