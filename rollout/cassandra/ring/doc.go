// Package ring derives the state of a Cassandra ring from polls of its nodes: which nodes are up, which
// pairs are connected, and whether a node may restart.
//
//	r := ring.New(ring.Normal)
//	r.Update(poll)                                 // every few seconds
//	if why := r.Obstacle(node, terms); why != nil  // why it may not restart, in words
//
// It is pure: it has no client and no clock, and the same polls give the same facts.
//
// # What counts as evidence
//
// A node is up if its pod is ready and it has answered a query. Reports from other nodes do not count. A
// node without evidence is Unknown, which is never treated as Up.
//
// Gossip is relayed, so it reports a node as up even to peers that cannot reach it. Two nodes therefore
// count as connected if the receiver has counted messages from the sender. They are cut off if the
// sender has sent messages, or tried to, and the receiver counts none. If nothing was sent, the previous
// state stays valid for a while.
//
// In a large ring, gossip takes minutes to pass between every two nodes. There, a restart needs
// proof only for the replicas that may have to form a quorum, and probes make those exchange
// messages. A cut between any two nodes stops it.
//
// # Files
//
//	poll.go      the input types
//	ring.go      node state
//	pairs.go     connection state
//	cut.go       the connections that a restart needs
//	probe.go     probes for idle connections
//	obstacle.go  reasons not to restart a node
//	quorum.go    keyspaces that would lose their quorum
//	tokens.go    replica placement and rack restarts
//	back.go      whether a restarted node has rejoined
//	load.go      whether it has its data
//	upgrade.go   major versions, schemas and repairs
package ring
