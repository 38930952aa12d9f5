package tally

import (
	"encoding/binary"
	"math"
)

// packedEvents holds events that no longer change, in a third of the memory. Each is two varints: the
// distance from the last window, and the count. The lowest bit of the count marks the bits of a float.
type packedEvents []byte

func (e events) pack() packedEvents {
	packed, last := make(packedEvents, 0, 2*len(e)), int32(0)
	for _, one := range e {
		count := uint64(math.Float32bits(one.count))<<1 | 1
		if whole := uint32(one.count); float32(whole) == one.count {
			count = uint64(whole) << 1
		}
		packed = binary.AppendUvarint(binary.AppendVarint(packed, int64(one.window-last)), count)
		last = one.window
	}
	return packed
}

func (p packedEvents) unpack() events {
	e, one := make(events, 0, len(p)/2), event{}
	for len(p) > 0 {
		distance, n := binary.Varint(p)
		count, m := binary.Uvarint(p[n:])
		if one = (event{one.window + int32(distance), float32(count >> 1)}); count&1 == 1 {
			one.count = math.Float32frombits(uint32(count >> 1))
		}
		e, p = append(e, one), p[n+m:]
	}
	return e
}
