package testring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// waitTimeout bounds each wait of a Fixture. One wait may span the restart of a whole ring.
const waitTimeout = 8 * time.Minute

// A Fixture extends [framework.Fixture] to a ring and its CassandraRollout.
type Fixture struct {
	*framework.Fixture
	*Ring
	// Object is the CassandraRollout as the last wait saw it. A test may change it before ManageRing.
	Object *v1alpha1.CassandraRollout
	// Recorder is set by ManageRing.
	Recorder *Recorder
}

// NewFixture returns a fixture in the ring's namespace. The ring outlives the test.
func NewFixture(t testing.TB, r *Ring) *Fixture {
	shop := &framework.Shop{Environment: r.Environment, Namespace: Namespace}
	return &Fixture{Fixture: &framework.Fixture{Shop: shop, T: t, Timeout: waitTimeout}, Ring: r, Object: r.Rollout()}
}

// ManageRing creates the CassandraRollout and logs its progress. From now on, the test fails if a
// healthy node restarts while another is down.
func (f *Fixture) ManageRing() {
	f.T.Helper()
	var err error
	f.Recorder, err = f.Record(f.T.Context())
	f.Must(err)
	f.T.Cleanup(func() {
		for _, fault := range f.Recorder.Faults() {
			framework.Unsafe(f.T, "%v", fault)
		}
		f.Must(f.Recorder.Gap())
	})
	f.Create(f.Object)
	f.logProgress()
}

func (f *Fixture) logProgress() {
	f.T.Helper()
	w, done, last := f.WatchRing(), make(chan struct{}), ""
	f.T.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		// Next only returns when the test ends.
		_, _ = w.Next(f.T.Context(), func(r *v1alpha1.CassandraRollout) bool {
			if now := Describe(r); now != last {
				f.Logf("%s", now)
				last = now
			}
			return false
		})
	}()
}

// WatchRing records the versions of the CassandraRollout from now until the test ends.
func (f *Fixture) WatchRing() *framework.Watcher[*v1alpha1.CassandraRollout] {
	f.T.Helper()
	w, err := framework.Watch[*v1alpha1.CassandraRollout](f.T.Context(), f.Admin, &v1alpha1.CassandraRolloutList{}, framework.Named(f.Key(f.Object.Name))...)
	f.Must(err)
	return w
}

// LoadRing sends requests until the test ends. The test fails if one of them does.
func (f *Fixture) LoadRing() {
	f.T.Helper()
	load, err := f.StartLoad(f.T.Context())
	f.Must(err)
	f.T.Cleanup(func() {
		served, failed := load.Stop()
		f.Logf("%d requests served, %d failed", served, len(failed))
		if len(failed) > 0 {
			framework.Unsafe(f.T, "the first failed requests: %v", errors.Join(failed[:min(len(failed), 10)]...))
		} else if served == 0 {
			f.T.Error("no request was served")
		}
	})
}

// AwaitStatus waits for a version of the CassandraRollout whose status meets a condition, beginning
// with the current one, and stores it in Object.
func (f *Fixture) AwaitStatus(what string, ok func(*v1alpha1.CassandraRolloutStatus) bool) {
	f.T.Helper()
	f.AwaitRing(what, f.Timeout, func(r *v1alpha1.CassandraRollout) bool { return ok(&r.Status) })
}

// AwaitRing is like AwaitStatus, for the whole object and with its own timeout.
func (f *Fixture) AwaitRing(what string, timeout time.Duration, ok func(*v1alpha1.CassandraRollout) bool) {
	f.T.Helper()
	r, err := framework.Await(f.T.Context(), f.Admin, &v1alpha1.CassandraRolloutList{}, client.ObjectKeyFromObject(f.Object), timeout, ok)
	if r != nil {
		f.Object = r
	}
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for %s: %w; %s", what, err, Describe(f.Object)))
	}
}

// AwaitReason waits until the Ready condition has a reason.
func (f *Fixture) AwaitReason(reason string) {
	f.T.Helper()
	f.AwaitRing(reason, f.Timeout, func(r *v1alpha1.CassandraRollout) bool { return Ready(r).Reason == reason })
}

// AwaitEnd waits until a release has reached all nodes.
func (f *Fixture) AwaitEnd() {
	f.T.Helper()
	f.AwaitStatus("the release to end", func(s *v1alpha1.CassandraRolloutStatus) bool {
		return s.Release.Stage == v1alpha1.StageIdle && len(s.History) > 0 && s.History[0].Result == v1alpha1.ResultPromoted
	})
}

// AwaitNodes waits as [Recorder.Await] does.
func (f *Fixture) AwaitNodes(what string, ok func(map[string]Node) bool) {
	f.T.Helper()
	if err := f.Recorder.Await(f.T.Context(), f.Timeout, ok); err != nil {
		f.Must(fmt.Errorf("cannot wait for %s: %w; restarted so far: %v", what, err, f.Recorder.Restarts()))
	}
}

// AwaitRestart waits until a pod of a node has been deleted since ManageRing.
func (f *Fixture) AwaitRestart(id string) {
	f.T.Helper()
	f.AwaitNodes(id+" to restart", func(map[string]Node) bool { return slices.Contains(f.Recorder.Restarts(), id) })
	f.Logf("%s restarts", id)
}

// AwaitReady waits until a node has a ready pod.
func (f *Fixture) AwaitReady(id string) {
	f.T.Helper()
	f.AwaitNodes(id+" to be ready", func(nodes map[string]Node) bool { return nodes[id].IsReady() })
	f.Logf("%s is ready", id)
}

// ExpectRestarts ends the test unless these are all restarts so far, in order.
func (f *Fixture) ExpectRestarts(ids ...string) {
	f.T.Helper()
	f.Must(f.restarted(ids))
}

// ExpectRestartsFor is like ExpectRestarts, throughout a period.
func (f *Fixture) ExpectRestartsFor(period time.Duration, ids ...string) {
	f.T.Helper()
	f.ConsistentlyRing("no other node restarts", period, func() error { return f.restarted(ids) })
}

func (f *Fixture) restarted(want []string) error {
	got := f.Recorder.Restarts()
	return framework.Expect(slices.Equal(got, want), "restarted %v, want %v", got, want)
}

// ConsistentlyRing calls [framework.Consistently] with a check of the Recorder. The test also ends
// if the Recorder may have missed a change, or if the CassandraRollout cannot be read.
func (f *Fixture) ConsistentlyRing(what string, period time.Duration, check func() error) {
	f.T.Helper()
	framework.Consistently(f.T, period, what, func(ctx context.Context) error {
		return errors.Join(f.Admin.Get(ctx, client.ObjectKeyFromObject(f.Object), &v1alpha1.CassandraRollout{}), f.Recorder.Gap(), check())
	})
}

// DelayStart makes the next start of a node last until proceed is called.
func (f *Fixture) DelayStart(id string) (proceed func()) {
	f.T.Helper()
	file := filepath.Join(f.Data(), id, "wait")
	f.Must(os.WriteFile(file, nil, 0o600))
	return func() { f.Must(os.Remove(file)) }
}

// Logf logs a message with the time of day, as the nodes and the controller do.
func (f *Fixture) Logf(format string, args ...any) {
	f.T.Helper()
	f.T.Logf(time.Now().Format(time.TimeOnly)+" "+format, args...)
}

// SaveLogs copies the logs of the sandbox's processes and pods to the test's artifacts.
func (f *Fixture) SaveLogs() {
	for _, dir := range []string{"logs", "pods"} {
		if err := os.CopyFS(filepath.Join(f.T.ArtifactDir(), dir), os.DirFS(filepath.Join(f.Dir, dir))); err != nil {
			f.T.Log(err)
		}
	}
}
