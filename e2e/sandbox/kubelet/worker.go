package kubelet

import (
	"context"
	"net/netip"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// worker manages one pod. It has a goroutine for the lifecycle (run), one for status updates (report),
// and one per container.
type worker struct {
	kubelet *kubelet
	node    *managedNode
	ip      netip.Addr
	ipErr   error
	started metav1.Time
	init    []*container
	main    []*container

	// stop is canceled to terminate the pod gracefully, and kill to terminate it immediately.
	stop, kill         context.Context
	stopNow, killNow   context.CancelFunc
	changed            chan struct{} // signals a status change
	done               chan struct{} // closed when no process is left
	mu                 sync.Mutex
	pod                *corev1.Pod
	initialized, ended bool
}

func newWorker(k *kubelet, n *managedNode, pod *corev1.Pod) *worker {
	w := &worker{
		kubelet: k,
		node:    n,
		started: metav1.Now(),
		pod:     pod,
		changed: make(chan struct{}, 1),
		done:    make(chan struct{}),
	}
	if pod.Status.StartTime != nil {
		w.started = *pod.Status.StartTime
	}
	w.stop, w.stopNow = context.WithCancel(context.Background())
	w.kill, w.killNow = context.WithCancel(context.Background())
	w.ip, w.ipErr = n.addresses.get(pod.UID)
	for i := range pod.Spec.InitContainers {
		w.init = append(w.init, newContainer(w, &pod.Spec.InitContainers[i], true, pod.Status.InitContainerStatuses))
	}
	for i := range pod.Spec.Containers {
		w.main = append(w.main, newContainer(w, &pod.Spec.Containers[i], false, pod.Status.ContainerStatuses))
	}
	if pod.DeletionTimestamp != nil {
		w.stopNow()
	}
	return w
}

// update handles a change to the pod, such as its deletion or a readiness gate's condition.
func (w *worker) update(pod *corev1.Pod) {
	w.mu.Lock()
	w.pod = pod
	w.mu.Unlock()
	if pod.DeletionTimestamp != nil {
		w.stopNow()
	}
	w.notify()
}

// forget kills a pod whose object is gone, without a status update.
func (w *worker) forget() {
	w.killNow()
	w.stopNow()
}

func (w *worker) current() *corev1.Pod {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pod
}

// notify requests a status update. Requests made during a write are coalesced.
func (w *worker) notify() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// grace returns the pod's termination grace period.
func (w *worker) grace() time.Duration {
	pod := w.current()
	seconds := int64(30)
	if pod.Spec.TerminationGracePeriodSeconds != nil {
		seconds = *pod.Spec.TerminationGracePeriodSeconds
	}
	if pod.DeletionGracePeriodSeconds != nil {
		seconds = *pod.DeletionGracePeriodSeconds
	}
	return time.Duration(seconds) * time.Second
}

// run drives the pod's lifecycle.
func (w *worker) run() {
	go w.report()
	w.notify()
	if terminal(w.current().Status.Phase) || w.ipErr != nil {
		w.restoreEnded()
	} else {
		w.runContainers()
	}
	w.mu.Lock()
	w.ended = true
	w.mu.Unlock()
	close(w.done)
	w.notify()
}

func terminal(phase corev1.PodPhase) bool {
	return phase == corev1.PodSucceeded || phase == corev1.PodFailed
}

// restoreEnded adopts a pod that finished before the kubelet started.
func (w *worker) restoreEnded() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.initialized = true
}

// runContainers runs the init containers in order, then the main containers concurrently. Sidecars keep
// running until the main containers exit.
func (w *worker) runContainers() {
	sidecarStop, stopSidecars := context.WithCancel(w.stop)
	var sidecars, main sync.WaitGroup
	ok := true
	for _, c := range w.init {
		if c.sidecar() {
			sidecars.Go(func() { c.run(sidecarStop) })
			ok = c.waitStarted(w.stop)
		} else {
			c.run(w.stop)
			ok = c.succeeded()
		}
		if !ok {
			break
		}
	}
	if ok && w.stop.Err() == nil {
		w.mu.Lock()
		w.initialized = true
		w.mu.Unlock()
		for _, c := range w.main {
			main.Go(func() { c.run(w.stop) })
		}
	}
	main.Wait()
	stopSidecars()
	sidecars.Wait()
}
