package queue

import (
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	// offerTimeout is how long a Rollout has to reserve the slot that it was offered.
	offerTimeout = time.Minute
	// writeTimeout is how much longer a reservation lasts. A status update may succeed although its
	// request failed, so only a newer Rollout or this time shows that no release has begun.
	writeTimeout = 2 * time.Minute
	// retryAfter is how long after an unused offer a Rollout gets no other, unless it asks.
	retryAfter = 10 * time.Minute
)

// Queue hands out the slots of all classes. It must observe every Rollout before the first call to
// Reserve. It is safe for concurrent use.
type Queue struct {
	// Wake requests a reconcile of a Rollout that is offered a slot. It must not block or call the Queue.
	Wake func(types.NamespacedName)
	// Now is the clock.
	Now func() time.Time

	mu      sync.Mutex
	entries map[types.NamespacedName]*entry
	classes map[string]*class
}

// entry is a Rollout that has a class, or once had one.
type entry struct {
	state
	offer           offerState
	offeredAt       time.Time
	name            types.NamespacedName
	resourceVersion string
	// stored is the state in the stored Rollout. It differs from state only during a reservation.
	stored state
}

type offerState uint8

const (
	notOffered offerState = iota
	offered
	reserved
	expired
)

// class has the Rollouts of one RolloutClass.
type class struct {
	limit   int
	entries []*entry
	// newestNext is true if the next ordinary slot goes to the newest version.
	newestNext bool
}

// SetLimit sets the maxConcurrentReleases of a class. It is 0 if the class has none or is deleted.
func (q *Queue) SetLimit(className string, limit int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if c := q.class(className); c.limit != int(limit) {
		c.limit = int(limit)
		q.dispatch(c)
	}
}

// Observe takes note of a stored Rollout, unless the Queue has seen a newer copy.
func (q *Queue) Observe(r *v1alpha1.Rollout) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if r.Status.Class.Name != "" || q.entries[nameOf(r)] != nil {
		q.observe(r)
	}
}

// Forget removes a deleted Rollout.
func (q *Queue) Forget(name types.NamespacedName) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if e := q.entries[name]; e != nil {
		q.set(e, state{})
		delete(q.entries, name)
	}
}

// Reserve reports whether the stored Rollout r may begin or continue a release. If not, the caller stores the status
// queued, and the Queue wakes r in its turn. A reservation ends when the Queue observes that r no longer waits.
func (q *Queue) Reserve(r *v1alpha1.Rollout, queued *v1alpha1.RolloutStatus) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.observe(r)
	if e == nil {
		return false
	}
	asked := stateOf(queued)
	isLate := q.Now().Sub(e.offeredAt) >= offerTimeout
	if e.offer == reserved { // An earlier write may still use the slot.
		return !isLate && e.class == asked.class && e.waits == asked.waits
	}
	s := e.stored
	s.class, s.waits, s.since = asked.class, asked.waits, asked.since
	if e.offer != notOffered && isLate {
		e.offer, e.waits = notOffered, noSlot // It has answered after all, and joins the queue again.
	}
	if q.set(e, s); e.offer != offered {
		q.set(e, e.stored)
		return false
	}
	e.offer = reserved
	return true
}

// Cancel ends the reservation of r, for which the caller writes no status.
func (q *Queue) Cancel(r *v1alpha1.Rollout) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if e := q.entries[nameOf(r)]; e != nil {
		q.set(e, e.stored)
	}
}

// IsFull reports whether Rollouts other than r use or wait for all ordinary slots of its class.
func (q *Queue) IsFull(r *v1alpha1.Rollout) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.class(r.Status.Class.Name)
	u := c.usage()
	taken := u.Used + u.Waiting
	if e := q.entries[nameOf(r)]; e != nil && (e.uses == ordinarySlot || e.waits == ordinarySlot) {
		taken--
	}
	return c.limit > 0 && taken >= u.Slots
}

// Tick offers the slots that time alone has freed. Call it every few seconds.
func (q *Queue) Tick() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for name, c := range q.classes {
		q.expire(c)
		if q.dispatch(c); c.limit == 0 && len(c.entries) == 0 {
			delete(q.classes, name)
		}
	}
}

// Usage returns the usage of each class that has a limit.
func (q *Queue) Usage() map[string]Usage {
	q.mu.Lock()
	defer q.mu.Unlock()
	out := map[string]Usage{}
	for name, c := range q.classes {
		if c.limit > 0 {
			out[name] = c.usage()
		}
	}
	return out
}

// class returns the named class, and adds it if necessary.
func (q *Queue) class(name string) *class {
	if q.classes == nil {
		q.classes = map[string]*class{}
	}
	if q.classes[name] == nil {
		q.classes[name] = &class{}
	}
	return q.classes[name]
}

// observe updates the entry of r and returns it. It returns nil if the entry is newer than r.
func (q *Queue) observe(r *v1alpha1.Rollout) *entry {
	if q.entries == nil {
		q.entries = map[types.NamespacedName]*entry{}
	}
	e := q.entries[nameOf(r)]
	if e == nil {
		e = &entry{name: nameOf(r)}
		q.entries[e.name] = e
	}
	switch order, err := resourceversion.CompareResourceVersion(e.resourceVersion, r.ResourceVersion); {
	case err != nil, order < 0:
		e.resourceVersion, e.stored = r.ResourceVersion, stateOf(&r.Status)
		q.set(e, e.stored)
	case order > 0:
		return nil
	}
	return e
}

// set changes the state of an entry, and offers the slots that are then free.
func (q *Queue) set(e *entry, s state) {
	old := e.state
	if !e.affectsOffers(s) {
		e.state = s
		return
	}
	if e.state = s; s.waits != old.waits || s.class != old.class {
		e.offer = notOffered
	}
	if old.class != s.class && old.class != "" {
		c := q.class(old.class)
		c.entries = slices.DeleteFunc(c.entries, func(other *entry) bool { return other == e })
		q.dispatch(c)
	}
	if s.class != "" {
		c := q.class(s.class)
		if old.class != s.class {
			c.entries = append(c.entries, e)
		}
		q.dispatch(c)
	}
}

// affectsOffers reports whether a change to state s can add or withdraw an offer. It cannot if the Rollout
// only moves within the queue, or leaves it without an offer.
func (e *entry) affectsOffers(s state) bool {
	if s.waits == noSlot && e.offer == notOffered {
		s.waits = e.waits
	}
	s.since = e.since
	return s != e.state
}

// dispatch offers the free slots of a class.
func (q *Queue) dispatch(c *class) {
	if c.limit == 0 || !slices.ContainsFunc(c.entries, func(e *entry) bool { return e.waits != noSlot }) {
		return
	}
	now := q.Now()
	u := c.usage()
	q.offer(c, ordinarySlot, u.Slots-u.Used, now)
	q.offer(c, revertSlot, c.limit-u.RevertsUsed, now)
}

// offer makes or withdraws offers of one kind until they match the number of unused slots.
func (q *Queue) offer(c *class, kind slotKind, unused int, now time.Time) {
	var offers []*entry
	for _, e := range c.entries {
		switch {
		case e.waits != kind:
		case e.offer == reserved:
			unused--
		case e.offer == offered:
			offers = append(offers, e)
		}
	}
	if keep := max(unused, 0); len(offers) > keep {
		slices.SortFunc(offers, byAge)
		for _, e := range offers[keep:] {
			e.offer = notOffered
		}
		c.newestNext = false // The oldest version must not lose its turn.
	}
	for range unused - len(offers) {
		e := c.next(kind)
		if e == nil {
			return
		}
		e.offer, e.offeredAt = offered, now
		q.Wake(e.name)
	}
}

// expire ends the offers and reservations of a class that were not used in time.
func (q *Queue) expire(c *class) {
	var ended []*entry
	now := q.Now()
	for _, e := range c.entries {
		if e.offer == notOffered {
			continue
		}
		switch age := now.Sub(e.offeredAt); {
		case age >= retryAfter:
			e.offer, ended = notOffered, append(ended, e)
		case age >= offerTimeout+writeTimeout, age >= offerTimeout && e.offer == offered:
			e.offer, ended = expired, append(ended, e)
		}
	}
	for _, e := range ended {
		q.set(e, e.stored)
	}
}

// next returns the Rollout whose turn it is, or nil if none waits for an offer.
func (c *class) next(kind slotKind) *entry {
	var best *entry
	newest := kind == ordinarySlot && c.newestNext
	for _, e := range c.entries {
		if e.waits == kind && e.offer == notOffered && (best == nil || (byAge(e, best) > 0) == newest) {
			best = e
		}
	}
	if best != nil && kind == ordinarySlot {
		c.newestNext = !newest
	}
	return best
}
