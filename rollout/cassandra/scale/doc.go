// Package scale tests releases on rings of up to 300 simulated nodes, in simulated time. The
// reconciler and its CQL client are the real ones. The nodes speak the native protocol, gossip
// with one random peer a second, and answer at different moments.
//
// With WEIR_SIM_LARGE=1, the tests include the largest rings, and follow more restarts.
package scale
