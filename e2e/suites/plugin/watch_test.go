package plugin

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// watchApproval matches the whole command that watch offers for the gate sre-leads.
const watchApproval = `^kubectl weir approve \w+ sre-leads -n \S+ --release 1 --uid [0-9a-f]{8}$`

// TestWatchTerminal checks that there is one picture, whatever happens to the terminal. It pauses the API server.
func TestWatchTerminal(t *testing.T) {
	f := newWorkstation(t, "watch")
	f.MustKubectl(framework.Admin, "", "apply", "-f", "testdata/watch.yaml")
	f.AwaitNamed("web", "the first version", framework.InState(v1alpha1.ReasonStable))
	author := strings.Repeat("山田太郎", 8)
	f.MustKubectl(framework.Admin, "", "annotate", "deploy/web", v1alpha1.ChangeAuthorAnnotation+"="+author)
	f.MustKubectl(framework.Admin, "", "set", "image", "deploy/web", "web=weir.dev/shop:v2")
	const title = `^watch/web +Needs approval`
	picture := []string{title, author, `^Steps +! 50%`, `^Traffic .*canary 50%`, `^Stable .*2/2 ready`, `^Canary .*ready`, watchApproval}

	p := openPane(f, 80, 24)
	p.enter("kubectl weir watch web")
	p.await(picture...)
	p.tmux("send-keys", "Enter", "Enter")
	framework.Consistently(t, 3*time.Second, "one picture", func(context.Context) error {
		text := p.text()
		return framework.Expect(strings.HasPrefix(text, "watch/web") && strings.Count(text, "watch/web") == 1, "got:\n%s", text)
	})
	if screen := p.screen(); !strings.Contains(screen, "\x1b[33m") {
		t.Errorf("the approval is not yellow: %q", screen)
	}
	for _, width := range []int{60, 200, 61, 80} {
		p.resize(40, 12)
		p.await(title, watchApproval, "enlarge the window")
		p.resize(width, 24)
		p.await(picture...)
	}

	p.tmux("send-keys", "C-z")
	p.awaitPrompt()
	p.enter("fg")
	p.await(picture...)

	resume := f.Suspend("pause", "resume", "kube-apiserver")
	p.await(`^✕ Not live: last read \d+s ago`, title)
	resume()
	p.await(picture...)

	p.tmux("send-keys", "C-c")
	p.awaitPrompt()
	p.await(picture...)

	for command, want := range map[string]string{
		"NO_COLOR=1 kubectl weir watch web": title,
		"TERM=dumb kubectl weir watch web":  `^[\d:]{8} watch/web`,
		"kubectl weir watch web | cat":      `^[\d:]{8} watch/web`,
	} {
		plain := openPane(f, 80, 24)
		plain.enter(command)
		plain.await(want, watchApproval)
		if screen := plain.screen(); strings.Contains(screen, "\x1b") {
			t.Errorf("%s has colors: %q", command, screen)
		}
	}

	p = openPane(f, 80, 24)
	f.Weir(0, framework.Admin, "abort", "web")
	p.enter("kubectl weir watch web --until-end; echo exit $?")
	f.AwaitNamed("web", "the drain and the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	t.Log(p.await(`^exit 0`, `^Steps +✕ 50%`, `kubectl weir retry web -n watch --release 1`))
}

// TestWatchRelease follows a release with an analysis at three widths, and approves it with the command
// on the screen. If WEIR_PICTURES is set, it saves a recording for the README.
func TestWatchRelease(t *testing.T) {
	f := newWorkstation(t, "production")
	f.Timeout = 6 * time.Minute
	f.Deploy(framework.ShopOptions{Replicas: 3})
	f.LoadGateway(200)
	approved := framework.Weight(50)
	approved.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "sre-leads"}}}
	last := framework.Hold(100, "3s")
	last.Gates.Analysis = &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}
	analysis, err := f.InitAnalysis(t.Context())
	f.Must(err)
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{framework.Hold(25, "5s"), approved, last}})
	f.Sample(15 * time.Second) // The analysis needs a history of the stable pods.
	panes := []pane{openPane(f, 60, 30), openPane(f, 80, 26), openPane(f, 200, 30)}
	f.MustKubectl(framework.Admin, "", "set", "image", "deploy/shop", "*=weir.dev/shop:v2")
	f.Await("the release", framework.InStage(v1alpha1.StageProgressing))
	for _, p := range panes {
		p.enter("kubectl weir watch shop --until-end")
	}
	const title = `^production/shop `
	recorded, movie := panes[1], recording{columns: 80}
	recorded.await(title)
	movie.captureUntil(recorded, watchApproval)

	r := f.Await("the approval", framework.InState(v1alpha1.ReasonWaitingForApproval))
	picture := []string{title, `^Steps +✓ 25% ─ ! 50% ─ ○ 100%`, `^Traffic +█{10}░{10} canary 50%`, `^ +errors +0% \(0/\d+\) +0% \(0/\d+\) +Pass`, watchApproval}
	for _, pod := range append(f.PodsOf(r.Status.Stable.Revision), f.PodsOf(r.Status.Canary.Revision)...) {
		picture = append(picture, fmt.Sprintf("✓ %s +%s +0 restarts", pod.Name, corev1.PodRunning))
	}
	for _, p := range panes {
		p.await(picture...)
	}
	movie.poster = movie.length
	movie.add(recorded.screen(), 4*time.Second)
	f.GrantApprove("sre-leads", "rollouts/sre-leads")
	command := regexp.MustCompile("(?m)" + watchApproval).FindString(panes[0].text())
	f.Weir(0, framework.Alice, strings.Fields(command)[2:]...)

	movie.captureUntil(recorded, `^\$\s*\z`)
	movie.add(recorded.screen(), 3*time.Second)
	for _, p := range panes {
		p.awaitPrompt()
		p.await(title, "Release 1 was promoted", `^Stable +v2 `+r.Status.Canary.Revision+` · 3/3 ready`)
		p.enter("echo exit $?")
		p.await(`^exit 0`)
	}
	if dir := os.Getenv("WEIR_PICTURES"); dir != "" {
		f.Must(os.MkdirAll(dir, 0o755))
		f.Must(os.WriteFile(filepath.Join(dir, "watch.svg"), movie.svg("kubectl weir watch shop --until-end (time-lapse)"), 0o644))
	}
}
