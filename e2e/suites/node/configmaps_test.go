package node

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestVersionedFile upgrades a chart to a mounted file with bad content, which the analysis rolls back. No
// stable container ever gets that file, so helm rollback has nothing to restart.
func TestVersionedFile(t *testing.T) {
	const (
		shopChart = " shop e2e/suites/node/testdata/shop --namespace shop"
		good, bad = "VERSION=good", "VERSION=bad ERROR_RATE=0.5"
	)
	n := start(t)
	term := install(t, n)
	for _, command := range commands(t, "charts/weir/README.md", "Switch from install.yaml") {
		term.run(command)
	}
	term.run("helm upgrade weir " + packedChart + " --namespace weir-system")
	f := environmentOf(n).NewFixture(t, "shop")
	f.Timeout = 3 * time.Minute // The kubelet may take a minute to refresh a volume.
	awaitController(f, "weir-dev/weir:"+version)
	createMetricSource(f)
	f.ErrorAnalysis()
	term.run("helm install" + shopChart + " --wait")
	f.LoadService(100)
	r := f.AwaitVersioned()
	number, revision := r.Status.Release.Number+1, r.Status.Stable.Revision
	stable := f.PodsOf(revision)

	// expectFiles makes the kubelet refresh the stable pods' volumes, and then reads the files.
	expectFiles := func(when string) {
		t.Helper()
		f.MustKubectl(framework.Admin, "", "annotate", "pods", "--overwrite", "-l", "pod-template-hash="+revision, "refresh="+when)
		for _, pod := range f.PodsOf(revision) {
			f.Eventually("the kubelet to refresh the volumes", func(ctx context.Context) error {
				content, err := f.Fetch(ctx, &pod, "8081", "/both/refresh")
				return framework.Expect(string(content) == when, "got %q, %v", content, err)
			})
			for _, path := range []string{"/both/settings", "/config/settings"} {
				if content, err := f.Fetch(t.Context(), &pod, "8081", path); string(content) != good {
					framework.Unsafe(t, "%s, stable pod %s has %q in %s: %v", when, pod.Name, content, path, err)
				}
			}
		}
	}
	term.run("helm upgrade" + shopChart + " --set-literal 'settings=" + bad + "'")
	expectFiles("after the push")
	if r = f.Await("the rollback", framework.RolledBack(number)); r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
		t.Errorf("the metrics did not roll it back: verdict %q, message %q", r.Status.Analysis.Verdict, r.Status.Release.Message)
	}
	f.Survived(stable, revision)
	f.NoneFailed("bad")
	expectFiles("after the rollback")

	f.Must(n.Kill(t.Context(), first(&stable[0]).ContainerID))
	_, err := framework.Await(t.Context(), f.Admin, &corev1.PodList{}, f.Key(stable[0].Name), f.Timeout, func(p *corev1.Pod) bool {
		return first(p).RestartCount == 1 && first(p).Ready
	})
	f.Must(err)
	f.Delete(&stable[1])
	f.AwaitVersions("good", "good")
	expectFiles("after the restarts")

	stable = f.PodsOf(revision)
	term.run("helm rollback shop --namespace shop --wait")
	f.Await("the return to stable", framework.InState(v1alpha1.ReasonStable))
	from := time.Now()
	f.Consistently("no release", 15*time.Second, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == number })
	f.Survived(stable, revision)
	f.NoneFailedSince(from)
}
