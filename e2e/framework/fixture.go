package framework

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// exitNotDone is the exit code of "weir status --wait" when its timeout passes.
const exitNotDone = 4

// A Fixture is a Shop that belongs to a test. Its methods fail the test instead of returning errors, and
// everything they start stops when the test ends.
type Fixture struct {
	*Shop
	T testing.TB
	// Timeout bounds each wait. It is DefaultTimeout at first.
	Timeout time.Duration
	// Loads are the running loads by name.
	Loads map[string]*Load
	// faulty are the versions that were pushed with an error rate. Subtests share the list.
	faulty *[]string
}

// NewFixture creates an empty namespace for a test. When the test ends, the fixture logs the state of
// the namespace if the test has failed, and deletes the Deployments to free the machine.
func (e *Environment) NewFixture(t testing.TB, namespace string) *Fixture {
	t.Helper()
	_, err := e.NewNamespace(t.Context(), namespace)
	Must(t, err)
	return e.FixtureIn(t, namespace)
}

// FixtureIn is like NewFixture, for a namespace that exists.
func (e *Environment) FixtureIn(t testing.TB, namespace string) *Fixture {
	s := &Shop{Environment: e, Namespace: namespace}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if t.Failed() {
			t.Log(s.Diagnostics(ctx))
		}
		if err := s.Admin.DeleteAllOf(ctx, &appsv1.Deployment{}, client.InNamespace(s.Namespace)); err != nil {
			t.Errorf("cannot delete the Deployments of %s: %v", s.Namespace, err)
		}
	})
	return &Fixture{Shop: s, T: t, Timeout: DefaultTimeout, Loads: map[string]*Load{}, faulty: new([]string)}
}

// For returns the same fixture for a subtest.
func (f *Fixture) For(t testing.TB) *Fixture {
	sub := *f
	sub.T = t
	return &sub
}

// Must ends the test if err is not nil.
func (f *Fixture) Must(err error) {
	f.T.Helper()
	Must(f.T, err)
}

// Deploy creates the shop at version v1 and waits until it serves.
func (f *Fixture) Deploy(opts ShopOptions) {
	f.T.Helper()
	f.Must(f.CreateShop(f.T.Context(), opts))
}

// Manage creates the Rollout, and waits until it is stable and has seen the Deployment's generation.
func (f *Fixture) Manage(spec v1alpha1.RolloutSpec) {
	f.T.Helper()
	f.Must(f.CreateRollout(f.T.Context(), spec))
	f.AwaitObserved()
}

// AwaitObserved waits until the Rollout's status covers the Deployment's current generation.
func (f *Fixture) AwaitObserved() *v1alpha1.Rollout {
	f.T.Helper()
	var d appsv1.Deployment
	f.Get(Name, &d)
	return f.Await("the Deployment's generation to be observed", func(r *v1alpha1.Rollout) bool {
		return r.Status.Workload.ObservedGeneration >= d.Generation
	})
}

// Push writes a new version into the Deployment.
func (f *Fixture) Push(version string, env map[string]string) {
	f.T.Helper()
	if env["ERROR_RATE"] != "" {
		f.MarkFaulty(version)
	}
	f.Must(f.Release(f.T.Context(), version, env))
}

// MarkFaulty records that a version is meant to return errors, so that these do not prevent a rerun.
func (f *Fixture) MarkFaulty(version string) { *f.faulty = append(*f.faulty, version) }

// Await waits for a version of the Rollout that meets a condition, beginning with the current one.
// The condition must depend only on the Rollout. For a state that may be over already, use Follow.
func (f *Fixture) Await(what string, ok Condition) *v1alpha1.Rollout {
	f.T.Helper()
	r, err := f.AwaitRollout(f.T.Context(), what, f.Timeout, ok)
	f.Must(err)
	return r
}

// WatchRollout records the versions of the Rollout from now until the test ends.
func (f *Fixture) WatchRollout() *Watcher[*v1alpha1.Rollout] {
	f.T.Helper()
	w, err := Watch[*v1alpha1.Rollout](f.T.Context(), f.Admin, &v1alpha1.RolloutList{}, Named(f.Key(Name))...)
	f.Must(err)
	return w
}

// Follow returns a function like Await that goes through all versions of the Rollout from now on.
// Each call continues after the version that the previous call returned.
func (f *Fixture) Follow() (next func(what string, ok Condition) *v1alpha1.Rollout) {
	f.T.Helper()
	w := f.WatchRollout()
	return func(what string, ok Condition) *v1alpha1.Rollout {
		f.T.Helper()
		ctx, cancel := context.WithTimeout(f.T.Context(), f.Timeout)
		defer cancel()
		r, err := w.Next(ctx, ok)
		if err != nil {
			f.Must(fmt.Errorf("cannot wait for %s: %w; %s", what, err, Describe(r)))
		}
		return r
	}
}

// Consistently ends the test unless every version of the Rollout meets a condition for a period.
// It also does so if it cannot tell, because the Rollout is gone or the API server fails.
func (f *Fixture) Consistently(what string, period time.Duration, ok Condition) {
	f.T.Helper()
	w := f.WatchRollout()
	defer w.Stop()
	ctx, cancel := context.WithTimeout(f.T.Context(), period)
	defer cancel()
	r, err := w.Next(ctx, func(r *v1alpha1.Rollout) bool { return !ok(r) })
	if err != nil { // The period is over, but the watch may lag behind.
		f.Must(w.Gap())
		r, err = f.Rollout(f.T.Context())
		f.Must(err)
	}
	if !ok(r) {
		f.T.Fatalf("%s: not for %s: %s", what, period, Describe(r))
	}
}

// PodsOf returns the pods of a revision that are not being deleted.
func (f *Fixture) PodsOf(revision string) []corev1.Pod {
	f.T.Helper()
	pods, err := f.Pods(f.T.Context(), revision)
	f.Must(err)
	return pods
}

// Weir runs the command line as a user, checks its exit code, and returns its output.
func (f *Fixture) Weir(wantCode int, user User, args ...string) string {
	f.T.Helper()
	out, code, err := f.CLI(f.T.Context(), user, args...)
	f.Must(err)
	if code == wantCode {
		return out
	}
	err = fmt.Errorf("weir %v exited with %d, want %d: %s", args, code, wantCode, out)
	if code == exitNotDone && slices.Contains(args, "--wait") {
		err = errors.Join(err, context.DeadlineExceeded)
	}
	f.Must(err)
	return out
}

// Control runs a command of the sandbox, such as "stop prometheus".
func (f *Fixture) Control(args ...string) {
	f.T.Helper()
	_, err := f.Run(f.T.Context(), args...)
	f.Must(err)
}

// Suspend runs a sandbox command such as "stop" on a process, and returns a function that runs the
// opposite command, such as "start". Cleanup also resumes the process, because other tests need it. A
// test that calls Suspend must not be parallel.
func (f *Fixture) Suspend(command, opposite, process string) (resume func()) {
	f.T.Helper()
	f.Control(command, process)
	resume = sync.OnceFunc(func() {
		if _, err := f.Run(context.WithoutCancel(f.T.Context()), opposite, process); err != nil {
			f.T.Error(err)
		}
	})
	f.T.Cleanup(resume)
	return resume
}
