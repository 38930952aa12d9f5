package kubelet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// As in the real kubelet, the first restart is immediate, the second waits firstBackoff, and the delay
// then doubles. It resets after a container has run for backoffReset.
const (
	firstBackoff = 10 * time.Second
	maxBackoff   = 5 * time.Minute
	backoffReset = 10 * time.Minute
)

const (
	// syncDelay is the delay between attempts to start a container.
	syncDelay = time.Second
	// crashLoopShown is how long CrashLoopBackOff is shown at the end of a back-off. The real kubelet
	// reports it only at the next pod sync, which is often that late.
	crashLoopShown = 3 * time.Second
)

// container runs one container over all its restarts.
type container struct {
	worker *worker
	spec   *corev1.Container
	init   bool
	// ended is the result of the latest run, until the next run begins. Only the run goroutine uses it.
	ended *corev1.ContainerStateTerminated

	mu             sync.Mutex
	state, last    corev1.ContainerState
	restarts       int32
	started, ready bool
	startedOnce    chan struct{} // closed when started for the first time
}

// newContainer returns a container that resumes from the status reported by a previous kubelet.
func newContainer(w *worker, spec *corev1.Container, init bool, reported []corev1.ContainerStatus) *container {
	c := &container{worker: w, spec: spec, init: init, startedOnce: make(chan struct{})}
	reason := "ContainerCreating"
	if len(w.pod.Spec.InitContainers) > 0 {
		reason = "PodInitializing"
	}
	c.state.Waiting = &corev1.ContainerStateWaiting{Reason: reason}
	for _, r := range reported {
		if r.Name == spec.Name {
			c.restore(r)
		}
	}
	return c
}

// restore loads a reported status. A container that was running died with the previous kubelet.
func (c *container) restore(r corev1.ContainerStatus) {
	c.restarts, c.last = r.RestartCount, r.LastTerminationState
	switch {
	case r.State.Running != nil:
		c.state = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ExitCode:   137,
			Reason:     "Error",
			Message:    "the kubelet was restarted",
			StartedAt:  r.State.Running.StartedAt,
			FinishedAt: metav1.Now(),
		}}
	case r.State.Terminated != nil:
		c.state = r.State
	case r.LastTerminationState.Terminated != nil:
		c.state = r.LastTerminationState
	}
	c.ended = c.state.Terminated
}

// sidecar reports whether c is an init container that keeps running with the main containers.
func (c *container) sidecar() bool {
	return c.init && isSidecar(c.spec)
}

func isSidecar(init *corev1.Container) bool {
	return init.RestartPolicy != nil && *init.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// shouldRestart reports whether to restart the container after it exits with code.
func (c *container) shouldRestart(code int32) bool {
	policy := c.worker.current().Spec.RestartPolicy
	switch {
	case c.sidecar():
		return true
	case policy == corev1.RestartPolicyNever:
		return false
	case policy == corev1.RestartPolicyOnFailure, c.init:
		return code != 0
	default:
		return true
	}
}

// run runs the container and restarts it according to its policy, until it finishes or stop is done.
func (c *container) run(stop context.Context) {
	defer c.finish()
	if c.ended != nil && !c.shouldRestart(c.ended.ExitCode) {
		return
	}
	clock, backoff := c.worker.kubelet.clock, time.Duration(0)
	for stop.Err() == nil {
		previous, began := c.ended, clock.Now()
		unhealthy, failure := c.runOnce(stop)
		if failure != nil && failure.reason != reasonRunError {
			c.retry(stop, failure)
			continue
		}
		if stop.Err() != nil || !c.shouldRestart(c.ended.ExitCode) {
			return
		}
		if clock.Since(began) > backoffReset {
			backoff = 0
		}
		// The real kubelet kills and restarts an unhealthy container in one sync, so no status shows it
		// as terminated. That sync measures the back-off from the end of the previous run.
		if unhealthy && previous == nil {
			continue
		}
		if !unhealthy || clock.Since(previous.FinishedAt.Time) < backoff {
			c.backOff(stop, backoff, failure)
		}
		backoff = min(max(2*backoff, firstBackoff), maxBackoff)
	}
}

// retry reports why the container could not be created, and waits for the next attempt. This does not
// count as a restart.
func (c *container) retry(stop context.Context, failure *startError) {
	if c.state.Waiting == nil || c.state.Waiting.Reason != failure.retryReason() {
		c.wait(stop, syncDelay, failure.reason, failure.Error())
	}
	c.wait(stop, syncDelay, failure.retryReason(), failure.Error())
}

// backOff reports the end of a run, and waits for the restart.
func (c *container) backOff(stop context.Context, backoff time.Duration, failure *startError) {
	c.setTerminated()
	if failure != nil {
		c.wait(stop, syncDelay, failure.reason, failure.Error())
	}
	if backoff == 0 {
		return
	}
	message := fmt.Sprintf("back-off %s restarting failed container=%s", backoff, c.spec.Name)
	c.event(corev1.EventTypeWarning, "BackOff", message)
	if c.pause(stop, backoff-crashLoopShown) {
		c.wait(stop, crashLoopShown, "CrashLoopBackOff", message)
	}
}

// wait sets the container's state to Waiting and sleeps for period.
func (c *container) wait(stop context.Context, period time.Duration, reason, message string) {
	c.set(func() {
		c.state, c.started, c.ready = waiting(reason, message), false, false
		if c.ended != nil {
			c.last = corev1.ContainerState{Terminated: c.ended}
		}
	})
	c.pause(stop, period)
}

// pause sleeps for period. It returns false if stop is done first.
func (c *container) pause(stop context.Context, period time.Duration) bool {
	timer := c.worker.kubelet.clock.NewTimer(period)
	defer timer.Stop()
	select {
	case <-timer.C():
		return true
	case <-stop.Done():
		return false
	}
}

// setTerminated sets the container's state to Terminated.
func (c *container) setTerminated() {
	c.set(func() { c.state, c.started, c.ready = corev1.ContainerState{Terminated: c.ended}, false, false })
}

// begin reports a new run, which is a restart unless it is the first.
func (c *container) begin(state corev1.ContainerState) {
	c.set(func() {
		if c.ended != nil {
			c.restarts++
			c.last, c.ended = corev1.ContainerState{Terminated: c.ended}, nil
		}
		c.state = state
		c.started = state.Running != nil && c.spec.StartupProbe == nil
		c.ready = c.started && c.spec.ReadinessProbe == nil
	})
}

// runOnce runs the container once, with its probes, and sets c.ended. It reports whether a failed probe
// killed the container, or why it could not start.
func (c *container) runOnce(stop context.Context) (killed bool, failure *startError) {
	log, err := c.openLog()
	if err != nil {
		return false, &startError{reason: "CreateContainerError", err: err}
	}
	defer func() { _ = log.Close() }()
	p, failure := c.worker.start(stop, c.spec, log)
	began := c.now()
	if failure != nil {
		c.event(corev1.EventTypeWarning, "Failed", failure.Error())
		if failure.reason == reasonRunError {
			// The runtime has created this container, so it counts as a run.
			end := &corev1.ContainerStateTerminated{ExitCode: 128, Reason: "StartError", Message: failure.Error(), FinishedAt: began}
			c.begin(corev1.ContainerState{Terminated: end})
			c.ended = end
		}
		return false, failure
	}
	c.begin(corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: began}})
	c.event(corev1.EventTypeNormal, "Started", "Started container "+c.spec.Name)

	// Readiness probes continue while the container terminates.
	life, endLife := context.WithCancel(context.Background())
	unhealthy := make(chan time.Duration, 1)
	var probes sync.WaitGroup
	probes.Go(func() { c.probe(life, stop, p, unhealthy) })
	select {
	case <-p.ended:
	case grace := <-unhealthy:
		killed = true
		c.terminate(p, grace)
	case <-stop.Done():
		c.event(corev1.EventTypeNormal, "Killing", "Stopping container "+c.spec.Name)
		c.terminate(p, c.worker.grace())
	case <-c.worker.kill.Done():
	}
	p.killAll()
	endLife()
	probes.Wait()
	c.ended = terminatedState(p.code, began, c.now())
	return killed, nil
}

func (c *container) now() metav1.Time { return metav1.NewTime(c.worker.kubelet.clock.Now()) }

// terminate runs the preStop hook, sends SIGTERM and waits, for at most grace in total. The caller kills
// any remaining processes.
func (c *container) terminate(p *process, grace time.Duration) {
	ctx, cancel := context.WithTimeout(c.worker.kill, grace)
	defer cancel()
	if c.spec.Lifecycle != nil && c.spec.Lifecycle.PreStop != nil {
		if err := c.runHook(ctx, c.spec.Lifecycle.PreStop, p); err != nil {
			c.event(corev1.EventTypeWarning, "FailedPreStopHook", err.Error())
		}
	}
	p.sendTerm()
	select {
	case <-p.ended:
	case <-ctx.Done():
	}
}

func (c *container) runHook(ctx context.Context, hook *corev1.LifecycleHandler, p *process) error {
	switch {
	case hook.Sleep != nil:
		select {
		case <-time.After(time.Duration(hook.Sleep.Seconds) * time.Second):
		case <-p.ended:
		case <-ctx.Done():
		}
		return nil
	case hook.Exec != nil:
		return p.exec(ctx, hook.Exec.Command)
	case hook.HTTPGet != nil:
		return c.httpGet(ctx, hook.HTTPGet)
	default:
		return errors.New("hooks of this kind are not supported")
	}
}

// openLog opens the log of the next run.
func (c *container) openLog() (*os.File, error) {
	path := c.logPath(c.restarts)
	if c.ended != nil {
		path = c.logPath(c.restarts + 1)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("cannot create log: %w", err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot create log: %w", err)
	}
	return f, nil
}

// logPath returns the log file of the run with the given restart count.
func (c *container) logPath(restarts int32) string {
	return filepath.Join(c.worker.podDir(), c.spec.Name, fmt.Sprintf("%d.log", restarts))
}

// set calls change under the lock and triggers a status update.
func (c *container) set(change func()) {
	c.mu.Lock()
	change()
	if c.started {
		select {
		case <-c.startedOnce:
		default:
			close(c.startedOnce)
		}
	}
	c.mu.Unlock()
	c.worker.notify()
}

// finish reports the last run of a container that will not run again.
func (c *container) finish() {
	if c.ended != nil {
		c.setTerminated()
	}
}

// succeeded reports whether the container is done with exit code 0.
func (c *container) succeeded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state.Terminated != nil && c.state.Terminated.ExitCode == 0
}

// waitStarted waits for the container's first start. It returns false if stop is done first.
func (c *container) waitStarted(stop context.Context) bool {
	select {
	case <-c.startedOnce:
		return true
	case <-stop.Done():
		return false
	}
}

func (c *container) event(kind, reason, message string) {
	c.worker.kubelet.events.Event(c.worker.current(), kind, reason, message)
}

func waiting(reason, message string) corev1.ContainerState {
	return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}
}

// terminatedState leaves Signal unset, because container runtimes report only the exit code.
func terminatedState(code int, began, ended metav1.Time) *corev1.ContainerStateTerminated {
	t := &corev1.ContainerStateTerminated{ExitCode: int32(code), Reason: "Error", StartedAt: began, FinishedAt: ended}
	if code == 0 {
		t.Reason = "Completed"
	}
	return t
}
