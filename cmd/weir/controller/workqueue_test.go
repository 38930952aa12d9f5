package controller

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// withQueue runs a test with a queue and a fake clock.
func withQueue(t *testing.T, workers int, test func(*testing.T, *fairQueue)) {
	synctest.Test(t, func(t *testing.T) {
		limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minBackoff, maxBackoff)
		q := newFairQueue(t.Name(), limiter, workers, func(_ reconcile.Request, priority int) int { return priority })
		defer q.ShutDown()
		test(t, q)
	})
}

// addAll adds requests whose namespace is the first letter of their name.
func addAll(q *fairQueue, priority int, names string) {
	for name := range strings.FieldsSeq(names) {
		enqueue(q, priority, named(name[:1], name)[0].NamespacedName)
	}
}

func TestQueueOrder(t *testing.T) {
	withQueue(t, 1, func(t *testing.T, q *fairQueue) {
		addAll(q, low, "d1")
		addAll(q, normal, "a1 a2 a3 a4 b1 b2 c1 a1")
		addAll(q, high, "e1")
		addAll(q, urgent, "a4")
		addAll(q, low, "a4")
		if got, want := strings.Join(order(q, q.Len()), " "), "a4 e1 a1 b1 c1 a2 b2 a3 d1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestQueueWithBusyWorkers(t *testing.T) {
	withQueue(t, 4, func(t *testing.T, q *fairQueue) {
		started := make(chan string, 20)
		go func() {
			for request, shutdown := q.Get(); !shutdown; request, shutdown = q.Get() {
				started <- request.Name
			}
		}()
		for _, step := range []struct {
			reason          string
			priority        int
			add, done, want string
		}{
			{reason: "a namespace leaves a worker to the others", add: "a1 a2 a3 a4 a5 a6", want: "a1 a2 a3"},
			{reason: "another namespace does not wait", add: "b1 b2", want: "b1"},
			{reason: "the namespace with fewer workers is next", done: "a1", want: "b2"},
			{reason: "a rollback does not wait for a worker", priority: urgent, add: "a6", want: "a6"},
			{reason: "other work slows down during a rollback", done: "a2 a3 b1"},
			{reason: "other work does not stop", done: "b2", want: "a4"},
			{reason: "other work speeds up again", done: "a6", want: "a5"},
			{reason: "a Rollout has one worker at a time", priority: urgent, add: "a5"},
			{reason: "a request during a reconcile is kept", done: "a5", want: "a5"},
			{reason: "that request is still urgent", add: "c1"},
		} {
			addAll(q, step.priority, step.add)
			for name := range strings.FieldsSeq(step.done) {
				q.Done(named(name[:1], name)[0])
			}
			var got []string
			for synctest.Wait(); len(started) > 0; {
				got = append(got, <-started)
			}
			if strings.Join(got, " ") != step.want {
				t.Fatalf("%s: started %q, want %q", step.reason, got, step.want)
			}
		}
	})
}

func TestOnlyRetriesStayUrgent(t *testing.T) {
	withQueue(t, 1, func(t *testing.T, q *fairQueue) {
		for _, tc := range []struct {
			opts     priorityqueue.AddOpts
			priority int
			delay    time.Duration
		}{
			{priorityqueue.AddOpts{RateLimited: true, Priority: new(urgent)}, urgent, minBackoff},
			{priorityqueue.AddOpts{After: time.Minute, Priority: new(urgent)}, normal, time.Minute},
		} {
			began := time.Now()
			q.AddWithOpts(tc.opts, named("shop", "web")...)
			request, priority, _ := q.GetWithPriority()
			if delay := time.Since(began); priority != tc.priority || delay != tc.delay {
				t.Errorf("got priority %d after %s, want %d after %s", priority, delay, tc.priority, tc.delay)
			}
			q.Done(request)
		}
	})
}

func TestQueueLosesAndKeepsNothing(t *testing.T) {
	withQueue(t, 4, func(t *testing.T, q *fairQueue) {
		var mutex sync.Mutex
		added, seen := map[string]int{}, map[string]int{}
		for range 4 * len(priorities) {
			go func() {
				for request, shutdown := q.Get(); !shutdown; request, shutdown = q.Get() {
					mutex.Lock()
					seen[request.Name] = added[request.Name]
					mutex.Unlock()
					time.Sleep(10 * time.Millisecond)
					q.Done(request)
				}
			}()
		}
		random := rand.New(rand.NewPCG(1, 2))
		for range 5000 {
			name := fmt.Sprint(random.IntN(200))
			mutex.Lock()
			added[name]++
			mutex.Unlock()
			addAll(q, priorities[random.IntN(len(priorities))], name)
			time.Sleep(time.Duration(random.IntN(3)) * time.Millisecond)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if !maps.Equal(added, seen) {
			t.Errorf("the workers saw %v, want %v", seen, added)
		}
		o := q.ready.order
		kept := len(o.wanted) + len(o.waiting) + len(o.running)
		for _, l := range o.levels {
			kept += len(l.flows) + l.turns.Len() + l.busyWorkers
		}
		if kept != 0 {
			t.Errorf("the empty queue keeps %d entries", kept)
		}
	})
}

// The chart's alert and dashboard use the depth, which must not count the requests of an earlier manager.
func TestQueueExportsDepth(t *testing.T) {
	withQueue(t, 1, func(_ *testing.T, stopped *fairQueue) { addAll(stopped, low, "c1") })
	if err := runOnce(t.Context(), &rest.Config{Host: "://"}, nil, nil, "", 2, Options{}); err == nil {
		t.Fatal("a manager has started without a cluster")
	}
	withQueue(t, 1, func(t *testing.T, q *fairQueue) {
		addAll(q, normal, "a1 a2 b1")
		addAll(q, urgent, "a2")
		defer order(q, 3)
		families, err := ctrlmetrics.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		depth := map[string]float64{}
		for _, family := range families {
			for _, series := range family.GetMetric() {
				if family.GetName() == "workqueue_depth" && series.GetLabel()[0].GetValue() == t.Name() {
					depth[series.GetLabel()[2].GetValue()] = series.GetGauge().GetValue()
				}
			}
		}
		if want := map[string]float64{"100": 1, "50": 0, "0": 2, "-100": 0}; !maps.Equal(depth, want) {
			t.Errorf("workqueue_depth by priority is %v, want %v", depth, want)
		}
	})
}
