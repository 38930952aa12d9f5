package cassandra

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// status is short for the argument of AwaitStatus.
type status = v1alpha1.CassandraRolloutStatus

// restartWindow is long enough for Weir to restart a node, if it were going to: the templates settle, and
// a few polls show that the nodes are connected.
var restartWindow = fastTiming.Waits.Settle + 4*fastTiming.Poll

func (f *fixture) awaitAborted() {
	f.T.Helper()
	f.AwaitStatus("the release to stop", func(now *status) bool { return now.Release.Stage == v1alpha1.StageAborted })
}

// awaitApprovalRequest waits until the release requests approval of a gate.
func (f *fixture) awaitApprovalRequest(gate string, phrases ...string) {
	f.T.Helper()
	f.AwaitStatus("the approval "+gate, func(now *status) bool { return strings.Contains(now.WaitingFor, "approval "+gate) })
	f.expectWhy(append(phrases, "kubectl weir approve", gate)...)
}

// expectWhy waits until "kubectl weir why" reports a cause that already exists. The timeout is shorter
// than the three minutes after which Weir reports any wait.
func (f *fixture) expectWhy(phrases ...string) {
	f.T.Helper()
	f.AwaitRing(fmt.Sprintf("kubectl weir why to print %q", phrases), framework.DefaultTimeout, func(*v1alpha1.CassandraRollout) bool {
		return hasAll(f.weir("why"), phrases)
	})
}

func (f *fixture) awaitEvent(phrases ...string) {
	f.T.Helper()
	ctx, cancel := context.WithTimeout(f.T.Context(), f.Timeout)
	defer cancel()
	events, err := framework.Watch[*corev1.Event](ctx, f.Admin, &corev1.EventList{}, client.MatchingFields{"involvedObject.uid": string(f.Object.UID)})
	f.Must(err)
	if _, err := events.Next(ctx, func(e *corev1.Event) bool { return hasAll(e.Reason+" "+e.Message, phrases) }); err != nil {
		f.Must(fmt.Errorf("cannot wait for an event with %q: %w", phrases, err))
	}
}

// pollNodes calls ok once a second until it returns true. It is for conditions that query the nodes,
// which offer no watch.
func (f *fixture) pollNodes(what string, ok func() bool) {
	f.T.Helper()
	if err := wait.PollUntilContextTimeout(f.T.Context(), time.Second, f.Timeout, true, func(context.Context) (bool, error) { return ok(), nil }); err != nil {
		f.Must(fmt.Errorf("cannot wait for %s: %w", what, err))
	}
}

// expectNoMoreRestarts checks that only the given nodes have restarted, and that no other restart follows.
func (f *fixture) expectNoMoreRestarts(ids ...string) {
	f.T.Helper()
	f.ExpectRestartsFor(restartWindow, ids...)
}

// expectOrder is like ExpectRestarts, where a node may need several pods to get its template.
func (f *fixture) expectOrder(ids ...string) {
	f.T.Helper()
	if got := f.Recorder.Restarts(); !slices.Equal(slices.Compact(slices.Clone(got)), ids) {
		f.T.Fatalf("restarted %v, want the order %v", got, ids)
	}
}

// expectOnly allows any number of restarts of one node up to a limit, and returns them.
func (f *fixture) expectOnly(id string, most int) []string {
	f.T.Helper()
	restarts := f.Recorder.Restarts()
	f.Must(only(restarts, id, most))
	return restarts
}

func only(restarts []string, id string, most int) error {
	want := slices.Repeat([]string{id}, max(1, min(most, len(restarts))))
	return framework.Expect(slices.Equal(restarts, want), "restarted %v, want only %s, at most %d times", restarts, id, most)
}

// expectVersion queries the nodes and checks their Cassandra version.
func (f *fixture) expectVersion(want string, ids ...string) {
	f.T.Helper()
	for _, id := range ids {
		if got := f.cql(id, "SELECT release_version FROM system.local")[0]["release_version"]; got != want {
			f.T.Errorf("%s runs %s, want %s", id, got, want)
		}
	}
}

func (f *fixture) expectText(text string, phrases ...string) {
	f.T.Helper()
	if !hasAll(text, phrases) {
		f.T.Errorf("want %q in: %s", phrases, text)
	}
}

func hasAll(text string, phrases []string) bool {
	return !slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(text, p) })
}

// title returns a node's name as it appears in messages.
func title(id string) string { return path.Base(id) + " (" + path.Dir(id) + ")" }
