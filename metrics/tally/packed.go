package tally

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

// packedEvents holds events in a tenth of the memory, as varints. An even one is twice the count of an event. An odd one
// sets the distance between the windows of the following events, unless it is floatMark. A window may occur more than
// once, and in any order.
type packedEvents []byte

// floatMark precedes the bits of a count that is not a small whole number. It stands for a distance that cannot occur.
const floatMark = 1<<33 | 1

// all yields the events in the order in which they were packed.
func (p packedEvents) all(yield func(event) bool) {
	var window, distance int32
	for len(p) > 0 {
		bits, n := binary.Uvarint(p)
		count := float64(bits >> 1)
		if p = p[n:]; bits == floatMark {
			count, p = math.Float64frombits(binary.LittleEndian.Uint64(p)), p[8:]
		} else if bits&1 == 1 {
			distance = int32(bits >> 1)
			continue
		}
		if window += distance; !yield(event{window, count}) {
			return
		}
	}
}

func (p packedEvents) unpack() events { return p.addTo(make(events, 0, len(p))) }

func (p packedEvents) addTo(e events) events {
	for one := range p.all {
		e = e.plus(one)
	}
	return e
}

// eventLog collects events. It only appends to what seal has returned, so snapshots share its memory.
type eventLog struct {
	packed packedEvents
	// last is the window of the last packed event, and distance how far that is from the one before.
	last, distance int32
	pending        events
}

// seal packs the pending events, and returns all.
func (l *eventLog) seal() packedEvents {
	for _, e := range l.pending {
		if distance := e.window - l.last; distance != l.distance {
			l.packed, l.distance = binary.AppendUvarint(l.packed, uint64(uint32(distance))<<1|1), distance
		}
		if whole := uint32(e.count); float64(whole) == e.count {
			l.packed = binary.AppendUvarint(l.packed, uint64(whole)<<1)
		} else {
			l.packed = binary.LittleEndian.AppendUint64(binary.AppendUvarint(l.packed, floatMark), math.Float64bits(e.count))
		}
		l.last = e.window
	}
	l.pending = nil
	return l.packed
}

// keep drops the events that are more than period before the last. It waits until they are worth a copy.
func (l *eventLog) keep(period time.Duration) {
	var first event
	for first = range l.seal().all {
		break
	}
	if oldest := time.Duration(l.last)*judge.WindowStep - period; time.Duration(first.window)*judge.WindowStep < oldest-Settled {
		e := l.packed.unpack()
		e.take(oldest)
		*l = eventLog{pending: e}
	}
}

// eventLogs holds the events of several pods and kinds.
type eventLogs map[podKey]*eventLog

// add records increases in a release that began at start.
func (logs eventLogs) add(k podKey, start time.Time, increases []judge.Increase) {
	if len(increases) == 0 {
		return
	}
	l := logs[k]
	if l == nil {
		l = &eventLog{}
		logs[k] = l
	}
	if l.pending == nil {
		l.pending = make(events, 0, len(increases))
	}
	for _, i := range increases {
		l.pending = l.pending.plus(event{int32((i.Time.Sub(start) - 1) / judge.WindowStep), i.Count})
	}
}

// seal returns a snapshot that has at least the given period before the last event of each log.
func (logs eventLogs) seal(period time.Duration) map[podKey]packedEvents {
	all := make(map[podKey]packedEvents, len(logs))
	for k, l := range logs {
		l.keep(period)
		all[k] = l.seal()
	}
	return all
}

// forever is the period of logs that drop nothing.
const forever = 100 * 365 * 24 * time.Hour

// size returns the bytes that the logs hold.
func (logs eventLogs) size() (bytes int) {
	const logBytes, eventBytes = 120, 16
	for _, l := range logs {
		bytes += logBytes + cap(l.packed) + eventBytes*cap(l.pending)
	}
	return bytes
}

// windowsOf returns the windows that have bad or total events, in a release that began at start.
func windowsOf(start time.Time, bad, total events) judge.Windows {
	w := judge.Windows{Start: start, Windows: make([]judge.Window, 0, len(total))}
	for len(bad)+len(total) > 0 {
		var next int32
		if len(total) == 0 || len(bad) > 0 && bad[0].window < total[0].window {
			next = bad[0].window
		} else {
			next = total[0].window
		}
		end := time.Duration(next+1) * judge.WindowStep
		w.Windows = append(w.Windows, judge.Window{End: start.Add(end), Bad: bad.take(end), Total: total.take(end)})
	}
	return w
}
