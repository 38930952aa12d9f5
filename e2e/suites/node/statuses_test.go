package node

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/node"
	"github.com/weir-dev/weir/e2e/sandbox/kubelet/recorded"
)

var update = flag.Bool("update", false, "write the pod statuses to rollout/workload/testdata/kubelet")

// faultTimeout bounds the life of a faulty pod. The kubelet measures volumes only every minute or two.
const faultTimeout = 3 * time.Minute

// TestPodStatuses checks that the kubelet still reports the recorded statuses for each fault.
func TestPodStatuses(t *testing.T) {
	n := start(t)
	// All faults run at once, whatever -parallel says, because they only wait.
	var group sync.WaitGroup
	for name, f := range faults {
		group.Go(func() { t.Run(name, func(t *testing.T) { f.test(t, n, name) }) })
	}
	group.Wait()
}

func (f fault) test(t *testing.T, n *node.Node, name string) {
	got := &recorded.Pod{Spec: f.spec(t)}
	var want *recorded.Pod
	if !*update {
		var err error
		want, err = recorded.Read(repository, name)
		framework.Must(t, err)
		if diff := cmp.Diff(want.Spec, got.Spec); diff != "" || len(want.Statuses) != len(f.moments) {
			t.Fatalf("the fault has changed, so run the test with -update (-recorded +now):\n%s", diff)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), faultTimeout)
	defer cancel()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Spec: *got.Spec.DeepCopy()}
	w, err := framework.Watch[*corev1.Pod](ctx, n.Admin, &corev1.PodList{}, framework.Named(client.ObjectKeyFromObject(pod))...)
	framework.Must(t, err)
	framework.Must(t, n.Admin.Create(ctx, pod))
	defer func() {
		t.Logf("the pod's statuses:\n%s", history(w.Stop()))
		framework.Must(t, n.Admin.Delete(t.Context(), pod))
	}()

	for i, m := range f.moments {
		what, reached := m.name, m.reached
		if want != nil {
			summary := recorded.Summary(&want.Statuses[i].Status)
			what, reached = m.name+": "+summary, func(p *corev1.Pod) bool { return recorded.Summary(&p.Status) == summary }
		}
		p, err := w.Next(ctx, reached)
		if err != nil {
			framework.Must(t, fmt.Errorf("the pod did not get the status %s: %w", what, err))
		}
		got.Statuses = append(got.Statuses, recorded.Status{Name: m.name, Status: normalize(p)})
		if m.resizeTo != "" {
			patch := fmt.Appendf(nil, `{"spec": {"containers": [{"name": "web", "resources": {"limits": {"memory": %q}}}]}}`, m.resizeTo)
			framework.Must(t, n.Admin.SubResource("resize").Patch(ctx, pod, client.RawPatch(types.StrategicMergePatchType, patch)))
		}
	}
	if *update {
		writeFixture(t, name, got)
	}
}

// history returns one line for each change of a pod's status.
func history(versions []*corev1.Pod) string {
	var lines []string
	for _, p := range versions {
		lines = append(lines, recorded.Summary(&p.Status))
	}
	return strings.Join(slices.Compact(lines), "\n")
}
