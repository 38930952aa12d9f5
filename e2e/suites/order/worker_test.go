package order

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// webAndWorker returns a worker that releases after web. The step of web lasts until the test ends it.
func webAndWorker(t *testing.T) (web, worker app) {
	t.Helper()
	f := newNamespace(t)
	return deploy(f, "web", 1).manage(framework.UntilEnded, ""), deploy(f, "worker", 1).manage("1s", "[{name: web}]")
}

// TestWebIsRolledBack checks that the worker of a failed push never begins, and follows the fix.
func TestWebIsRolledBack(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		refs [3]string
		// headStart is how long the worker's write precedes that of web. If it is 0, the write follows the rollback.
		headStart time.Duration
	}{
		"web first":             {},
		"worker first":          {headStart: 10 * time.Second},
		"web first with ref":    {refs: [3]string{"a", "b", "c"}},
		"worker first with ref": {refs: [3]string{"a", "b", "c"}, headStart: pastQuietTime},
	} {
		t.Run(name, func(t *testing.T) {
			web, worker := webAndWorker(t)
			web.push("v1", tc.refs[0])
			worker.push("v1", tc.refs[0])
			failedPods, fixedPods := worker.recordPods("v2"), worker.recordPods("v3")
			if tc.headStart > 0 {
				worker.push("v2", tc.refs[1])
				time.Sleep(tc.headStart)
			}
			web.push(crashing, tc.refs[1])
			web.await("the rollback", framework.RolledBack(1))
			worker.push("v2", tc.refs[1])
			time.Sleep(pastQuietTime)
			worker.awaitPredecessor(v1alpha1.PredecessorRolledBack, "Rollout web", "rolled back")

			web.setHold("1s")
			worker.push("v3", tc.refs[2])
			web.push("v3", tc.refs[2])
			fixedPods(web.awaitPromotion(2))
			failedPods(worker.awaitPromotion(1))
		})
	}
}

// TestOnlyWebIsReverted checks that a revert of the failed half of a push does not release the other half.
func TestOnlyWebIsReverted(t *testing.T) {
	web, worker := webAndWorker(t)
	noneBefore := worker.recordPods("v2")
	web.push(crashing, "b")
	worker.push("v2", "b")
	web.await("the rollback", framework.RolledBack(1))
	web.push("v1", "c")
	worker.push("v2", "c")
	time.Sleep(pastQuietTime)
	noneBefore(time.Now())
	worker.awaitPredecessor(v1alpha1.PredecessorAbandoned)
}

// TestLatePush checks that a release in progress goes no further once its predecessor gets a version.
func TestLatePush(t *testing.T) {
	web, worker := webAndWorker(t)
	worker.setHold(framework.UntilEnded)
	worker.push("v2", "")
	worker.await("the step", framework.AtStep(0))
	web.push("v2", "")
	web.await("the step", framework.AtStep(0))
	worker.setHold("1s")
	time.Sleep(10 * time.Second)
	worker.awaitPredecessor(v1alpha1.PredecessorReleasing, "Rollout web")
	web.setHold("1s")
	if first, second := web.awaitPromotion(1), worker.awaitPromotion(1); second.Before(first) {
		framework.Unsafe(t, "the worker was promoted at %s, and web only at %s", second, first)
	}
}

// TestExpediteAndRevert checks the two ways past a predecessor whose release never ends.
func TestExpediteAndRevert(t *testing.T) {
	web, worker := webAndWorker(t)
	web.push("v2", "")
	worker.push("v2", "")
	worker.awaitPredecessor(v1alpha1.PredecessorReleasing, "expedite")
	worker.Weir(0, framework.Admin, "expedite", worker.name, "--reason", "an urgent fix")
	if by := worker.await("the promotion", framework.Promoted(1)).Status.History[0].ExpeditedBy; by != string(framework.Admin) {
		t.Errorf("the history says that %q expedited the release", by)
	}
	worker.push("v1", "")
	worker.awaitPromotion(2)
	worker.push("v3", "")
	worker.awaitPredecessor(v1alpha1.PredecessorReleasing)
}

// TestLaterCommits checks that commits which change only the predecessor do not keep a version waiting.
func TestLaterCommits(t *testing.T) {
	web, worker := webAndWorker(t)
	commit := func(ref, webVersion, workerVersion string) {
		web.push(webVersion, ref)
		worker.push(workerVersion, ref)
		time.Sleep(2 * time.Second) // Pushes have their times in whole seconds.
	}
	commit("a", "v1", "v1")
	commit("b", "v2", "v1")
	web.await("the step", framework.AtStep(0))
	commit("c", "v2", "v2")
	worker.awaitPredecessor(v1alpha1.PredecessorReleasing)
	commit("d", "v1", "v2")
	worker.awaitPromotion(1)

	web.MustKubectl(framework.Admin, "", "patch", "rollout", web.name, "--type=merge", "-p", `{"spec": {"onNewVersion": "Queue"}}`)
	commit("e", "v3", "v3")
	web.await("the step", framework.ReleaseAtStep(2, 0))
	commit("f", "v4", "v3")
	web.Weir(0, framework.Admin, "promote", web.name, "--release", "2")
	worker.awaitPromotion(2)
	web.await("the next release", framework.ReleaseAtStep(3, 0))
}

// TestFrequentCommits checks that commits which change both workloads, faster than the first releases them, reach the second.
func TestFrequentCommits(t *testing.T) {
	web, worker := webAndWorker(t)
	web.MustKubectl(framework.Admin, "", "patch", "rollout", web.name, "--type=merge", "-p", `{"spec": {"onNewVersion": "Queue"}}`)
	commit := func(version string) {
		web.push(version, version)
		worker.push(version, version)
		time.Sleep(2 * time.Second) // Pushes have their times in whole seconds.
	}
	// endWeb ends a release of web once the worker waits, and after the next commit. It returns the time of its command.
	endWeb := func(release int64, next, command string) time.Time {
		web.await("the step", framework.ReleaseAtStep(release, 0))
		worker.awaitPredecessor(v1alpha1.PredecessorReleasing)
		time.Sleep(2 * time.Second)
		commit(next)
		at := time.Now().Truncate(time.Second)
		web.Weir(0, framework.Admin, command, web.name, "--yes", "--release", strconv.FormatInt(release, 10)) // Without it, promote means the new commit.
		return at
	}
	abortedPods, promotedPods := worker.recordPods("v3"), worker.recordPods("v4")
	commit("v1")
	commit("v2")
	endWeb(1, "v3", "promote")
	endWeb(2, "v4", "abort")
	promoted := endWeb(3, "v5", "promote")
	worker.await("the promotion of v4", func(r *v1alpha1.Rollout) bool {
		return slices.ContainsFunc(r.Status.History, func(h v1alpha1.HistoryEntry) bool { return h.Number == 2 && h.Result == v1alpha1.ResultPromoted })
	})
	promotedPods(promoted)
	abortedPods(time.Now())
}

// TestBothGoBack checks that a revert with a new stamp skips its soak time once the predecessor goes back too.
func TestBothGoBack(t *testing.T) {
	web, worker := webAndWorker(t)
	web.setHold("1s")
	web.push("v2", "")
	worker.push("v2", "")
	worker.awaitPromotion(1)
	web.setHold(framework.UntilEnded)
	worker.setHold(framework.UntilEnded)
	worker.stamp("v1", "c")
	worker.await("the step", framework.ReleaseAtStep(2, 0))
	web.push("v1", "")
	worker.awaitPromotion(2)
}
