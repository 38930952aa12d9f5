package ring

import (
	"fmt"

	"github.com/weir-dev/weir/rollout/words"
)

// minLoss is the least loss of data that counts, in bytes. The system tables alone vary by a part of that.
const minLoss = 1 << 20

// WhyLacksData returns an obstacle if a node that is up has not shown that it has its data. before is its load before
// the restart, or 0 if unknown.
//
// That load can be a minute old, and a compaction, cleanup or truncation may have followed. As a rule, those shrink the
// other nodes of the datacenter too, so a node needs no more than half the load of the largest.
func (r *Ring) WhyLacksData(datacenter, pod string, before int64) *Obstacle {
	f := r.Find(datacenter, pod)
	if !f.IsUp() {
		return nil
	}
	expected := before
	if largest, ok := r.largestPeer(f); ok {
		expected = min(before, largest)
	}
	switch {
	case expected-f.Load < minLoss || 2*f.Load >= expected:
		return nil
	case f.Load == 0:
		return &Obstacle{Kind: LoadUnknown, Node: f.reference(), Short: f.Name() + " to report its load", Message: f.Name() + " has not reported the size of its data yet."}
	}
	return &Obstacle{
		Kind: DataMissing, Node: f.reference(), Lasting: true, IsFault: true, Short: f.Name() + " to have its data",
		Message: fmt.Sprintf("%s has come back with a load of %s instead of %s, so reads from it may miss rows.", f.Name(), words.Bytes(f.Load), words.Bytes(before)),
		Remedy:  "Check its data directories, volumes and init containers, and that no compaction or cleanup has just freed that much.",
	}
}

// largestPeer returns the highest load among the other nodes in the datacenter of f. ok is false if there are none, or if
// that of one is unknown.
func (r *Ring) largestPeer(f *Fact) (load int64, ok bool) {
	for i := range r.facts {
		if peer := &r.facts[i]; peer != f && peer.Datacenter == f.Datacenter {
			if peer.Load == 0 {
				return 0, false
			}
			load, ok = max(load, peer.Load), true
		}
	}
	return load, ok
}

// Load returns the size of the data of a datacenter's nodes in bytes, or 0 unless all have reported theirs.
func (r *Ring) Load(datacenter string) (sum int64) {
	for _, i := range r.nodesOf(datacenter) {
		if r.facts[i].Load == 0 {
			return 0
		}
		sum += r.facts[i].Load
	}
	return sum
}

// HasShrunk reports whether the load of a datacenter has fallen by a fifth from before, beyond what that of another has
// fallen from otherBefore. Expired and deleted rows shrink both. It is false if the first load is unknown.
func (r *Ring) HasShrunk(datacenter string, before int64, other string, otherBefore int64) bool {
	const keptShare = 0.8

	load := r.Load(datacenter)
	if load == 0 || before-load < minLoss*int64(len(r.nodesOf(datacenter))) {
		return false
	}

	expected := float64(before)
	if otherLoad := r.Load(other); otherLoad > 0 && otherLoad < otherBefore {
		expected *= float64(otherLoad) / float64(otherBefore)
	}

	return float64(load) <= keptShare*expected
}

// HasLostData reports whether a node that is up has lost most of the load that it had before. If its peers have shrunk
// too, a compaction explains that, unless the node is nearly empty.
func (r *Ring) HasLostData(datacenter, pod string, before int64) bool {
	const emptyShare = 0.02

	f := r.Find(datacenter, pod)
	if !f.IsUp() || f.Load == 0 || before-f.Load < minLoss {
		return false
	}

	return float64(f.Load) < emptyShare*float64(before) || r.WhyLacksData(datacenter, pod, before) != nil
}
