// Package statefulset releases StatefulSets with Rollouts, against the real StatefulSet controller. The
// suite gitops has a release with Helm, during which Weir is killed.
package statefulset

import (
	"os"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// exitRolledBack is the exit code of "weir status --wait" after a rollback.
const exitRolledBack = 3

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "statefulset", framework.Options{}, "--no-gateway"))
}

// newSet returns a StatefulSet that is not applied yet, in a namespace named after the test.
func newSet(t *testing.T, replicas int32) *framework.StatefulSet {
	t.Helper()
	return environment.NewFixture(t, strings.ToLower(strings.ReplaceAll(t.Name(), "/", "-"))).NewStatefulSet(replicas)
}

// midRelease returns a StatefulSet of two pods, of which a release has updated one to v2.
func midRelease(t *testing.T) *framework.StatefulSet {
	t.Helper()
	s := newSet(t, 2)
	s.Start(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1", "100%")})
	s.Push("v2", nil)
	s.Await("the first step", framework.AtStep(0))
	s.ExpectCreated("shop-1 v2")
	return s
}

// weir runs a command on the Rollout as a developer, checks its exit code, and logs and returns its output.
func weir(s *framework.StatefulSet, code int, command string, flags ...string) string {
	s.T.Helper()
	out := s.Weir(code, framework.Carol, append([]string{command, framework.Name}, flags...)...)
	s.T.Logf("weir %s %v:\n%s", command, flags, out)
	return out
}

// awaitResult runs "weir status --wait", and checks its exit code.
func awaitResult(s *framework.StatefulSet, code int) {
	s.T.Helper()
	weir(s, code, "status", "--wait", "--timeout", s.Timeout.String())
}

// expectText checks that a text has all the parts.
func expectText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from: %s", part, text)
		}
	}
}
