package order

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// stamp gives the workload a version, with the commit both as its change-ref and in its template.
func (a app) stamp(version, commit string) {
	a.T.Helper()
	a.MustKubectl(framework.GitOps, "", "patch", "deployment", a.name, "--patch", `{
		"metadata": {"annotations": {"`+v1alpha1.ChangeRefAnnotation+`": "`+commit+`"}},
		"spec": {"template": {"spec": {"containers": [
			{"name": "app", "image": "`+image+version+`", "env": [{"name": "COMMIT", "value": "`+commit+`"}]}
		]}}}}`)
}

// TestRevertToSkippedVersion checks that a joint revert skips the steps of a version that never ran here, and that
// the reverted change takes them in order when it lands again.
func TestRevertToSkippedVersion(t *testing.T) {
	t.Parallel()
	for name, push := range map[string]func(a app, version, commit string){
		"marked":  app.push,
		"plain":   func(a app, version, _ string) { a.push(version, "") },
		"stamped": app.stamp,
	} {
		t.Run(name, func(t *testing.T) {
			web, worker := webAndWorker(t)
			commit := func(version, ref string) {
				push(worker, version, ref)
				push(web, version, ref)
			}

			commit("v2", "b")
			web.await("the step", framework.ReleaseAtStep(1, 0))
			worker.awaitPredecessor(v1alpha1.PredecessorReleasing)
			commit("v3", "c")
			web.await("the step", framework.ReleaseAtStep(2, 0))
			web.Weir(0, framework.Admin, "promote", web.name)
			worker.awaitPromotion(1)

			// Neither step ends by itself, so the worker has to go first, and without its soak time.
			worker.setHold(framework.UntilEnded)
			commit("v2", "d")
			if r := worker.await("the promotion", framework.Promoted(2)); !r.Status.History[0].GoesBack {
				t.Errorf("the history does not say that the worker went back: %+v", r.Status.History[0])
			}

			web.await("the step", framework.ReleaseAtStep(3, 0))
			web.Weir(0, framework.Admin, "promote", web.name)
			web.awaitPromotion(3)

			noneBefore := worker.recordPods("v3")
			web.setHold("1s")
			commit("v3", "e")
			noneBefore(web.awaitPromotion(4))
			if r := worker.await("the step", framework.ReleaseAtStep(3, 0)); r.Status.Release.GoesBack {
				t.Error("the reverted change skips its steps when it lands again")
			}
		})
	}
}

// TestUnrelatedPush checks that a fix ends the wait for a predecessor that was reverted, and an edit of its resources does not.
func TestUnrelatedPush(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, change, fix, remedy string }{
		"marked": {"a", "b", "c", "the same new value of the annotation"},
		"plain":  {remedy: "a fix with a new image to Rollout web"},
	} {
		t.Run(name, func(t *testing.T) {
			web, worker := webAndWorker(t)
			noneBefore := worker.recordPods("v2")
			web.push("v1", c.before)
			worker.push("v1", c.before)
			time.Sleep(2 * time.Second) // Pushes have their times in whole seconds.

			web.push("v2", c.change)
			worker.push("v2", c.change)
			web.await("the step", framework.AtStep(0))
			worker.awaitPredecessor(v1alpha1.PredecessorReleasing)
			web.Weir(0, framework.Admin, "abort", web.name, "--revert", "--yes")
			worker.awaitPredecessor(v1alpha1.PredecessorAbandoned)

			web.setHold("1s")
			web.MustKubectl(framework.Admin, "", "set", "resources", "deploy/"+web.name, "--requests=memory=10Mi")
			web.awaitPromotion(2)
			time.Sleep(pastQuietTime)
			worker.awaitPredecessor(v1alpha1.PredecessorAbandoned, c.remedy, "expedite")

			web.push("v3", c.fix)
			worker.push("v2", c.fix)
			noneBefore(web.awaitPromotion(3))
			worker.awaitPromotion(1)
		})
	}
}
