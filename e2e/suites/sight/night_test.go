package sight

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// awaitsUsers is true for a release that waits for users below 100 percent.
func awaitsUsers(r *v1alpha1.Rollout) bool {
	lacksUsers := func(g v1alpha1.GateStatus) bool { return g.Reason == v1alpha1.GateNoUsers }

	return slices.ContainsFunc(r.Status.Release.Gates, lacksUsers) && r.Status.Record.DesiredWeight < v1alpha1.FullWeight &&
		framework.State(r) == v1alpha1.ReasonWaitingForEvidence
}

func TestPushAtNight(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		env map[string]string
		end framework.Condition
	}{
		"night-bad":  {env: map[string]string{"ERROR_RATE": "1"}, end: framework.RolledBack(1)},
		"night-good": {end: framework.Promoted(1)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := open(t, name)
			_, err := f.Loads[framework.ViaGateway].Stop(t.Context())
			f.Must(err)

			f.Push("v2", tc.env)
			f.Await("the wait for users", awaitsUsers)

			// A step with little traffic would end after five minutes.
			f.Consistently("the release waits for users", 6*time.Minute, awaitsUsers)
			t.Logf("why:\n%s", f.Weir(0, framework.Admin, "why", framework.Name))

			morning := time.Now()
			f.LoadPath("/", rate)
			r := f.Await("the end of the release", func(r *v1alpha1.Rollout) bool { return tc.end(r) || framework.State(r) == v1alpha1.ReasonHeld })
			if !tc.end(r) {
				t.Fatalf("the release needs a person: %s", framework.Describe(r))
			}
			t.Logf("the release ended %s after the users' return: %+v", time.Since(morning), r.Status.History[0])
		})
	}
}
