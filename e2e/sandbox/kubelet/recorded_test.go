package kubelet

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/record"
	testingclock "k8s.io/utils/clock/testing"

	"github.com/weir-dev/weir/e2e/sandbox/kubelet/recorded"
)

// lifetime is how long the recorded containers ran before they failed.
const lifetime = 12 * time.Second

// TestRecordedFaults checks that pods recorded on a real node go through the same statuses here. It
// omits faults that need volumes, limits, sysctls or postStart hooks.
func TestRecordedFaults(t *testing.T) {
	for _, fault := range []string{"command", "crash-later", "image", "init", "liveness", "liveness-only", "secret-env", "sidecar"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			pod, err := recorded.Read("../../..", fault)
			if err != nil {
				t.Fatal(err)
			}
			p := startPod(t, pod.Spec)
			for _, s := range pod.Statuses {
				p.await(recorded.Summary(&s.Status))
			}
			// Without a readiness probe, the real pod never shows that it is being killed.
			if fault == "liveness-only" && slices.ContainsFunc(p.seen, func(s string) bool { return strings.Contains(s, "web: terminated") || strings.Contains(s, "BackOff") }) {
				t.Errorf("the kills show in the status:\n%s", strings.Join(p.seen, "\n"))
			}
		})
	}
}

// A steppedPod advances only after the test has observed its status, so that no status is missed.
type steppedPod struct {
	t      *testing.T
	worker *worker
	clock  *testingclock.FakeClock
	// dir is the containers' working directory. Creating the file "ready" there makes them ready, and
	// "fail" makes them fail.
	dir string
	// seen holds the summaries of the observed statuses.
	seen []string
	// failed is the number of runs that the test has made fail.
	failed int32
}

func startPod(t *testing.T, spec corev1.PodSpec) *steppedPod {
	t.Helper()
	p := &steppedPod{t: t, clock: testingclock.NewFakeClock(time.Now()), dir: t.TempDir()}
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			c := &containers[i]
			c.WorkingDir = p.dir
			for j := range c.Command {
				c.Command[j] = strings.Replace(c.Command[j], "sleep 12", "until rm fail; do sleep 0.05; done", 1)
			}
			if probe := c.ReadinessProbe; probe != nil {
				probe.Exec.Command = []string{"test", "-e", "ready"}
			}
			if probe := c.LivenessProbe; probe != nil {
				probe.Exec.Command, probe.InitialDelaySeconds = []string{"sh", "-c", "! rm fail"}, 0
			}
		}
	}
	nodes, err := makeNodes(0, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	k := newKubelet(fake.NewSimpleClientset(), nodes, programs{}, t.TempDir())
	k.events, k.clock = &record.FakeRecorder{}, p.clock
	p.worker = newWorker(k, k.nodes["node-1"], &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}, Spec: spec})
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.worker.runContainers()
	}()
	t.Cleanup(func() {
		p.worker.forget()
		<-done
	})
	return p
}

// await advances the pod until its status matches summary.
func (p *steppedPod) await(summary string) {
	p.t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline) && len(p.seen) < 30; time.Sleep(5 * time.Millisecond) {
		paused := p.clock.HasWaiters()
		status := p.worker.status(nil)
		p.seen = slices.Compact(append(p.seen, recorded.Summary(&status)))
		if p.seen[len(p.seen)-1] == summary {
			return
		}
		switch c := slices.Concat(status.InitContainerStatuses, status.ContainerStatuses)[0]; {
		case paused:
			p.clock.Step(syncDelay)
		case c.State.Running == nil || c.RestartCount < p.failed:
		case !c.Ready:
			p.create("ready")
		case strings.Contains(p.seen[len(p.seen)-1], " Ready=True"):
			p.failed++
			p.clock.Step(lifetime)
			_ = os.Remove(filepath.Join(p.dir, "ready"))
			p.create("fail")
		}
	}
	p.t.Fatalf("want the status\n%s\ngot\n%s", summary, strings.Join(p.seen, "\n"))
}

func (p *steppedPod) create(file string) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, file), nil, 0o600); err != nil {
		p.t.Fatal(err)
	}
}
