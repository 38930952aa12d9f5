package ringsets

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/explain"
)

// TestUndoAdvice runs the command that takes back a datacenter of an earlier release. It must skip a template that
// was pushed in between, keep the hold, and use the datacenter's context instead of the user's.
func TestUndoAdvice(t *testing.T) {
	w := newRing(t, appsv1.OrderedReadyPodManagement)
	w.apply(t, hold)
	previous := w.observe(t).UpdateRevision
	w.push(t, "failed")
	w.push(t, "v2")

	r := w.owner.DeepCopy()
	r.Spec.Datacenters[0].ClusterRef = &v1alpha1.ClusterReference{Name: strings.TrimSpace(w.MustKubectl(framework.Admin, "", "config", "current-context"))}
	r.Spec.Datacenters = append(r.Spec.Datacenters, v1alpha1.CassandraDatacenter{Name: "us-1"})
	r.Status.Datacenter, r.Status.Release.ReleaseStatus = "us-1", v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StageProgressing, StepIndex: -1}
	r.Status.Nodes = []v1alpha1.CassandraNodeStatus{{Datacenter: "eu-1", Updated: true}}
	r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{
		Name: "eu-1", Update: v1alpha1.CassandraDatacenterUpdate{EndTime: new(metav1.Now())},
		StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "cassandra", PreviousRevision: previous, Updated: true}},
	}, {Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "other", From: "a", Revision: "b"}}}}
	actions := explain.SubjectOf(r).View(time.Now()).Actions
	at := slices.IndexFunc(actions, func(a explain.Action) bool { return strings.Contains(a.Command, "rollout undo") })
	if at < 0 {
		t.Fatalf("got the advice %q", actions)
	}

	kubectl, err := framework.Binary("sandbox-kubectl")
	framework.Must(t, err)
	dir := t.TempDir()
	framework.Must(t, os.Symlink(kubectl, filepath.Join(dir, "kubectl")))
	cmd := exec.CommandContext(t.Context(), "sh", "-c", actions[at].CommandWith(" --kubeconfig "+environment.Kubeconfig(framework.Admin)+" --context another"))
	cmd.Env = append(os.Environ(), "PATH="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	if set := w.awaitObserved(t); set.UpdateRevision != previous || set.Partition != decide.Held {
		t.Errorf("got revision %s and partition %d, want %s and the hold", set.UpdateRevision, set.Partition, previous)
	}
}
