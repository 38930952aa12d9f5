package cassandra

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

const (
	// patience is how long a scenario waits for the next node to restart.
	patience = 8 * time.Minute
	// explainWithin is the time in which Weir has to explain a wait.
	explainWithin = 30 * time.Second
	// aWhile is enough polls for Weir to restart a node, if it were going to.
	aWhile       = 12 * time.Second
	lookInterval = time.Second
)

// await reads the CassandraRollout until a condition holds, and logs what it says meanwhile.
func (s *scene) await(what string, holds func() bool) {
	s.t.Helper()
	for began, restarted := time.Now(), 0; ; time.Sleep(lookInterval) {
		before, now := s.summary(), &v1alpha1.CassandraRollout{}
		s.must(s.Admin.Get(s.t.Context(), client.ObjectKeyFromObject(s.rollout), now))
		if s.rollout = now; s.summary() != before {
			s.log("%s", s.summary())
		}
		if holds() {
			return
		}
		if n := len(slices.Compact(s.witness.Restarts())); n > restarted {
			began, restarted = time.Now(), n
		}
		if time.Since(began) > patience {
			s.t.Fatalf("waited %s for %s: %s", patience, what, s.summary())
		}
	}
}

func (s *scene) summary() string {
	ready := testring.Ready(s.rollout)
	return fmt.Sprintf("%s %s: %s", ready.Reason, s.rollout.Status.Updated, ready.Message)
}

func (s *scene) awaitReason(reason string) {
	s.t.Helper()
	s.await(reason, func() bool { return testring.Ready(s.rollout).Reason == reason })
}

// awaitEnd waits until a release has reached all nodes.
func (s *scene) awaitEnd() {
	s.t.Helper()
	s.await("the release to end", func() bool {
		status := &s.rollout.Status
		return status.Release.Stage == v1alpha1.StageIdle && len(status.History) > 0 && status.History[0].Result == v1alpha1.ResultPromoted
	})
}

func (s *scene) awaitAborted() {
	s.t.Helper()
	s.await("the release to stop", func() bool { return s.rollout.Status.Release.Stage == v1alpha1.StageAborted })
}

// awaitQuestion waits until people are asked to approve a gate.
func (s *scene) awaitQuestion(gate string, phrases ...string) {
	s.t.Helper()
	s.await("the approval "+gate, func() bool { return strings.Contains(s.rollout.Status.WaitingFor, "approval "+gate) })
	s.expectWhy(append(phrases, "kubectl weir approve", gate)...)
}

// expectWhy expects that kubectl weir why soon names a reason that is true already.
func (s *scene) expectWhy(phrases ...string) {
	s.t.Helper()
	began := time.Now()
	s.await("the reason", func() bool { return hasAll(s.summary(), phrases) || time.Since(began) > explainWithin })
	s.log("asking why after %s", time.Since(began).Round(time.Second))
	s.expectText(s.weir("why"), phrases...)
}

func (s *scene) awaitEvent(phrases ...string) {
	s.t.Helper()
	s.await(fmt.Sprintf("an event with %q", phrases), func() bool {
		events := &corev1.EventList{}
		s.must(s.Admin.List(s.t.Context(), events, client.MatchingFields{"involvedObject.uid": string(s.rollout.UID)}))
		return slices.ContainsFunc(events.Items, func(e corev1.Event) bool { return hasAll(e.Reason+" "+e.Message, phrases) })
	})
}

// awaitRestart waits until a node has been taken down.
func (s *scene) awaitRestart(id string) {
	s.t.Helper()
	s.await(id+" to restart", func() bool { return slices.Contains(s.witness.Restarts(), id) })
}

func (s *scene) awaitReady(id string) {
	s.t.Helper()
	s.await(id+" to be ready", func() bool { return slices.ContainsFunc(s.nodes(id), testring.Node.IsReady) })
}

// expectRestarts names all restarts so far, in order.
func (s *scene) expectRestarts(ids ...string) {
	s.t.Helper()
	if got := s.witness.Restarts(); !slices.Equal(got, ids) {
		s.t.Fatalf("restarted %v, want %v", got, ids)
	}
}

// expectStandstill is expectRestarts after Weir has had the time to restart another node.
func (s *scene) expectStandstill(ids ...string) {
	s.t.Helper()
	time.Sleep(aWhile)
	s.expectRestarts(ids...)
}

// expectOrder is expectRestarts where a node may need several pods to get its template.
func (s *scene) expectOrder(ids ...string) {
	s.t.Helper()
	if got := s.witness.Restarts(); !slices.Equal(slices.Compact(slices.Clone(got)), ids) {
		s.t.Fatalf("restarted %v, want the order %v", got, ids)
	}
}

// expectOnly allows any number of restarts of one node up to a limit, and returns them.
func (s *scene) expectOnly(id string, most int) []string {
	s.t.Helper()
	want := slices.Repeat([]string{id}, max(1, min(most, len(s.witness.Restarts()))))
	s.expectRestarts(want...)
	return want
}

// expectVersion asks the nodes themselves.
func (s *scene) expectVersion(want string, ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		if got := s.cql(id, "SELECT release_version FROM system.local")[0]["release_version"]; got != want {
			s.t.Errorf("%s runs %s, want %s", id, got, want)
		}
	}
}

func (s *scene) expectText(text string, phrases ...string) {
	s.t.Helper()
	if !hasAll(text, phrases) {
		s.t.Errorf("want %q in: %s", phrases, text)
	}
}

func hasAll(text string, phrases []string) bool {
	return !slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(text, p) })
}

// title is how messages name a node.
func title(id string) string { return path.Base(id) + " (" + path.Dir(id) + ")" }
