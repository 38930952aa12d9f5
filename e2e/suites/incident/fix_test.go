package incident

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestFixOfFailingStable checks that a fix gets all traffic as soon as the analysis shows that only stable fails.
func TestFixOfFailingStable(t *testing.T) {
	t.Parallel()
	// It is shorter than any soak time that init prints.
	const limit = 30 * time.Second
	a := open(t, "fix", options{})
	a.shipV2()
	a.fail("v2", 0.5, "60ms")

	next := a.Follow()
	began := time.Now()
	a.push("v3")
	next("the proof that only stable fails", func(r *v1alpha1.Rollout) bool { return r.Status.Release.StableFailing != "" })
	proven := time.Now()

	recovered := a.awaitLastAnswer("v2")
	t.Logf("the proof took %s, v2 answered for %s more, and %d requests failed", proven.Sub(began), recovered.Sub(proven), a.failedSince(began))
	if lasted := recovered.Sub(proven); lasted > limit {
		framework.Unsafe(t, "v2 kept traffic for %s after the proof, want at most %s", lasted, limit)
	}
	a.Consistently("the last step to keep its soak time", 30*time.Second, framework.InStage(v1alpha1.StageProgressing))
	a.NoneFailed("v2")
}

// TestHotfix checks that promote, right after a push during a release, promotes the pushed version.
func TestHotfix(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		// spec is a patch of the Rollout during the release of v2.
		spec string
		// then is the command that lets v3 begin, if it needs one.
		then string
		kind string
	}{
		"running":     {spec: `{}`},
		"statefulset": {spec: `{}`, kind: v1alpha1.KindStatefulSet},
		"paused":      {spec: `{"paused": true}`, then: "resume"},
		"queue":       {spec: `{"onNewVersion": "Queue"}`, then: "abort"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := open(t, "hotfix-"+name, options{kind: tc.kind})
			a.push("v2")
			a.Await("the first step of v2", framework.ReleaseAtStep(1, 0))
			a.MustKubectl(framework.Admin, "", "patch", "rollouts.weir.dev", framework.Name, "--type=merge", "--patch", `{"spec": `+tc.spec+`}`)

			a.push("v3")
			out := a.weir("promote")
			t.Log(out)
			if !strings.Contains(out, "release 2") || !strings.Contains(out, " is v3.") {
				t.Errorf("promote does not name release 2 of v3:\n%s", out)
			}
			if tc.then != "" {
				t.Log(a.weir(tc.then))
			}

			// The steps take longer than this.
			a.Timeout = 3 * time.Minute
			a.Await("the promotion of v3", framework.Promoted(2))
			from, to := a.Sample(5 * time.Second)
			a.ShareIs(framework.ViaGateway, "v3", 1, from, to)
		})
	}
}

// TestAbortAfterPush checks that abort, right after a push during a release, holds the pushed version.
func TestAbortAfterPush(t *testing.T) {
	t.Parallel()
	a := open(t, "abort", options{})
	a.push("v2")
	a.Await("the first step of v2", framework.ReleaseAtStep(1, 0))

	a.push("v3")
	if out := a.weir("abort"); !strings.Contains(out, "release 2") || !strings.Contains(out, " is v3.") {
		t.Errorf("abort does not name release 2 of v3:\n%s", out)
	}
	a.Await("v3 to be held", framework.InStage(v1alpha1.StageAborted))
	a.NoneFailed()
}
