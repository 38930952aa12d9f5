package controller

import (
	"container/list"
	"errors"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// fairQueue is a work queue with priorities, in which namespaces take turns.
//
// Each priority has workers of its own, so a request never waits for one of a lower priority. While a
// higher priority has work, the lower ones use a quarter of their workers. That leaves most of the API
// server and of the client's rate limit to the higher one, and starves nobody. One namespace never gets
// the last quarter of the workers, because its requests may be slow, for example due to a webhook.
//
// The queues of client-go provide deduplication, delays, backoff and metrics.
type fairQueue struct {
	workqueue.TypedRateLimitingInterface[reconcile.Request]
	ready *readyQueue
}

// newFairQueue returns a queue that hands out up to workers requests of each priority at a time. adjust
// returns the priority of a request that is added with the given one.
func newFairQueue(name string, limiter workqueue.TypedRateLimiter[reconcile.Request], workers int, adjust func(reconcile.Request, int) int) *fairQueue {
	depth := depthMetric()
	order := newFairOrder(workers, func(priority int) workqueue.GaugeMetric {
		return depth.WithLabelValues(name, name, strconv.Itoa(priority))
	})
	ready := &readyQueue{
		TypedInterface: workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[reconcile.Request]{Name: name, Queue: order}),
		adjust:         adjust, order: order,
	}
	depth.DeleteLabelValues(name, name, "") // client-go would count every request again, without its priority.
	ready.changed.L = &ready.mutex
	delaying := workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[reconcile.Request]{Name: name, Queue: ready})
	limited := workqueue.NewTypedRateLimitingQueueWithConfig(limiter, workqueue.TypedRateLimitingQueueConfig[reconcile.Request]{DelayingQueue: delaying})
	return &fairQueue{TypedRateLimitingInterface: limited, ready: ready}
}

// depthMetric returns the metric workqueue_depth, which controller-runtime registers but does not export.
func depthMetric() *prometheus.GaugeVec {
	depth := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "workqueue_depth", Help: "Current depth of workqueue by workqueue and priority",
	}, []string{"name", "controller", "priority"})
	if taken, ok := errors.AsType[prometheus.AlreadyRegisteredError](ctrlmetrics.Registry.Register(depth)); ok {
		return taken.ExistingCollector.(*prometheus.GaugeVec)
	}
	return depth
}

// AddWithOpts implements priorityqueue.PriorityQueue. A retry keeps its priority. A delayed request does
// not, because the controller passes on the priority of the last reconcile, whose cause has been handled.
func (q *fairQueue) AddWithOpts(opts priorityqueue.AddOpts, requests ...reconcile.Request) {
	priority := ptr.Deref(opts.Priority, normal)
	for _, request := range requests {
		switch {
		case opts.RateLimited:
			q.ready.mutex.Lock()
			q.ready.order.raise(request, priority)
			q.ready.mutex.Unlock()
			q.AddRateLimited(request)
		case opts.After > 0:
			q.AddAfter(request, opts.After)
		default:
			q.ready.add(request, priority)
		}
	}
}

// GetWithPriority implements priorityqueue.PriorityQueue.
func (q *fairQueue) GetWithPriority() (request reconcile.Request, priority int, shutdown bool) {
	if request, shutdown = q.Get(); shutdown {
		return request, normal, true
	}
	return request, q.priorityOf(request), false
}

// priorityOf returns the priority of a request that a worker has taken and not finished.
func (q *fairQueue) priorityOf(request reconcile.Request) int {
	q.ready.mutex.Lock()
	defer q.ready.mutex.Unlock()
	return q.ready.order.running[request].priority
}

// readyQueue holds the requests that are due. It blocks Get until order allows one of them to run.
type readyQueue struct {
	workqueue.TypedInterface[reconcile.Request]
	adjust func(reconcile.Request, int) int

	// mutex guards order, also while the embedded queue calls it.
	mutex   sync.Mutex
	changed sync.Cond
	order   *fairOrder
}

// Add implements workqueue.TypedInterface.
func (q *readyQueue) Add(request reconcile.Request) { q.add(request, normal) }

func (q *readyQueue) add(request reconcile.Request, priority int) {
	priority = q.adjust(request, priority)
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.order.raise(request, priority)
	q.TypedInterface.Add(request)
	q.wakeWorker()
}

// Get implements workqueue.TypedInterface. It drops the waiting requests after a shutdown.
func (q *readyQueue) Get() (request reconcile.Request, shutdown bool) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	for !q.ShuttingDown() {
		if q.order.next() != nil {
			request, shutdown = q.TypedInterface.Get()
			q.wakeWorker()
			return request, shutdown
		}
		q.changed.Wait()
	}
	return request, true
}

// Done implements workqueue.TypedInterface.
func (q *readyQueue) Done(request reconcile.Request) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.order.done(request)
	q.TypedInterface.Done(request)
	q.wakeWorker()
}

// ShutDown implements workqueue.TypedInterface.
func (q *readyQueue) ShutDown() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.TypedInterface.ShutDown()
	q.changed.Broadcast()
}

// ShutDownWithDrain is the same as ShutDown, as in controller-runtime's queue.
func (q *readyQueue) ShutDownWithDrain() { q.ShutDown() }

// wakeWorker wakes a worker if a request may run. That worker wakes the next.
func (q *readyQueue) wakeWorker() {
	if q.order.next() != nil {
		q.changed.Signal()
	}
}

// fairOrder is the workqueue.Queue that decides which request of a fairQueue runs next.
type fairOrder struct {
	workers int
	// levels has an entry for each priority, highest first.
	levels []*level
	// wanted is the highest priority that each request was added with since it last began to run.
	wanted  map[reconcile.Request]int
	waiting map[reconcile.Request]position
	running map[reconcile.Request]*flow
}

// level holds the requests of one priority.
type level struct {
	priority int
	depth    workqueue.GaugeMetric
	// flows has the namespaces with waiting or running requests. turns lists the same flows, beginning
	// with the one that has waited longest for a worker.
	flows       map[string]*flow
	turns       list.List
	busyWorkers int
}

// flow holds the requests of one namespace and priority.
type flow struct {
	*level
	turn     *list.Element
	requests list.List
	running  int
}

// position locates a waiting request.
type position struct {
	flow    *flow
	element *list.Element
}

func newFairOrder(workers int, depthOf func(priority int) workqueue.GaugeMetric) *fairOrder {
	o := &fairOrder{
		workers: workers,
		wanted:  map[reconcile.Request]int{}, waiting: map[reconcile.Request]position{}, running: map[reconcile.Request]*flow{},
	}
	for _, priority := range priorities {
		o.levels = append(o.levels, &level{priority: priority, depth: depthOf(priority), flows: map[string]*flow{}})
	}
	return o
}

// raise sets the priority for the next Push or Touch of a request, unless it has a higher one.
func (o *fairOrder) raise(request reconcile.Request, priority int) {
	if old, ok := o.wanted[request]; !ok || priority > old {
		o.wanted[request] = priority
	}
}

// levelOf returns the level for the priority of a request, rounded down.
func (o *fairOrder) levelOf(request reconcile.Request) *level {
	for _, l := range o.levels {
		if o.wanted[request] >= l.priority {
			return l
		}
	}
	return o.levels[len(o.levels)-1]
}

// Len implements workqueue.Queue.
func (o *fairOrder) Len() int { return len(o.waiting) }

// Push implements workqueue.Queue.
func (o *fairOrder) Push(request reconcile.Request) {
	l := o.levelOf(request)
	f := l.flows[request.Namespace]
	if f == nil {
		f = &flow{level: l}
		f.turn, l.flows[request.Namespace] = l.turns.PushBack(f), f
	}
	o.waiting[request] = position{f, f.requests.PushBack(request)}
	l.depth.Inc()
}

// Touch implements workqueue.Queue. It moves a waiting request whose priority was raised.
func (o *fairOrder) Touch(request reconcile.Request) {
	if at := o.waiting[request]; at.flow.level != o.levelOf(request) {
		at.flow.requests.Remove(at.element)
		at.flow.depth.Dec()
		at.flow.prune(request.Namespace)
		o.Push(request)
	}
}

// Pop implements workqueue.Queue. It must be called only if next returns a flow.
func (o *fairOrder) Pop() reconcile.Request {
	f := o.next()
	request := f.requests.Remove(f.requests.Front()).(reconcile.Request)
	f.depth.Dec()
	f.turns.MoveToBack(f.turn)
	f.running++
	f.busyWorkers++
	o.running[request] = f
	delete(o.waiting, request)
	delete(o.wanted, request)
	return request
}

// done frees the worker of a request.
func (o *fairOrder) done(request reconcile.Request) {
	f := o.running[request]
	delete(o.running, request)
	f.running--
	f.busyWorkers--
	f.prune(request.Namespace)
}

// next returns the flow whose first request may run now, or nil.
func (o *fairOrder) next() *flow {
	workers := o.workers
	for _, l := range o.levels {
		if f := l.next(workers); f != nil {
			return f
		}
		if len(l.flows) > 0 {
			workers = max(1, o.workers/4)
		}
	}
	return nil
}

// next returns the waiting flow with the fewest running requests, or nil if there is no worker for it.
func (l *level) next(workers int) (best *flow) {
	if l.busyWorkers >= workers {
		return nil
	}
	fewest := workers - workers/4
	for turn := l.turns.Front(); turn != nil && fewest > 0; turn = turn.Next() {
		if f := turn.Value.(*flow); f.requests.Len() > 0 && f.running < fewest {
			best, fewest = f, f.running
		}
	}
	return best
}

// prune removes the flow of a namespace if it has no requests.
func (l *level) prune(namespace string) {
	if f := l.flows[namespace]; f.running == 0 && f.requests.Len() == 0 {
		l.turns.Remove(f.turn)
		delete(l.flows, namespace)
	}
}
