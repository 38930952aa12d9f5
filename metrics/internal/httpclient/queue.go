package httpclient

import (
	"context"
	"slices"
	"sync"
)

// FairQueue limits the number of concurrent queries. It serves namespaces round-robin and each namespace in
// FIFO order, so a namespace with many releases delays only its own queries.
type FairQueue struct {
	mutex sync.Mutex
	free  int
	// waiting holds the queued queries by namespace. turns lists those namespaces in serving order.
	waiting map[string][]chan struct{}
	turns   []string
}

// NewFairQueue returns a queue with size slots.
func NewFairQueue(size int) *FairQueue {
	return &FairQueue{free: size, waiting: map[string][]chan struct{}{}}
}

// Enter waits for a free slot. If it returns nil, the caller must call Leave.
func (q *FairQueue) Enter(ctx context.Context, namespace string) error {
	q.mutex.Lock()
	if q.free > 0 {
		q.free--
		q.mutex.Unlock()
		return nil
	}
	turn := make(chan struct{})
	if len(q.waiting[namespace]) == 0 {
		q.turns = append(q.turns, namespace)
	}
	q.waiting[namespace] = append(q.waiting[namespace], turn)
	q.mutex.Unlock()

	select {
	case <-turn:
		return nil
	case <-ctx.Done():
	}
	if !q.abandon(namespace, turn) {
		q.Leave() // A slot was granted concurrently, so pass it on.
	}
	return ctx.Err() //nolint:wrapcheck // Callers compare it.
}

// TryEnter takes a slot if one is free, and reports whether it did.
func (q *FairQueue) TryEnter() bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	isFree := q.free > 0
	q.free = max(0, q.free-1)
	return isFree
}

// abandon removes a query from the queue and reports whether it was still queued.
func (q *FairQueue) abandon(namespace string, turn chan struct{}) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	i := slices.Index(q.waiting[namespace], turn)
	if i < 0 {
		return false
	}
	q.waiting[namespace] = slices.Delete(q.waiting[namespace], i, i+1)
	if len(q.waiting[namespace]) == 0 {
		delete(q.waiting, namespace)
		q.turns = slices.DeleteFunc(q.turns, func(other string) bool { return other == namespace })
	}
	return true
}

// Leave releases a slot to the next waiting query, if any.
func (q *FairQueue) Leave() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if len(q.turns) == 0 {
		q.free++
		return
	}
	namespace := q.turns[0]
	q.turns = q.turns[1:]
	queue := q.waiting[namespace]
	close(queue[0])
	if len(queue) == 1 {
		delete(q.waiting, namespace)
		return
	}
	q.waiting[namespace] = queue[1:]
	q.turns = append(q.turns, namespace)
}
