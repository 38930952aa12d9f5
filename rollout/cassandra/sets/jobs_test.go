package sets

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func ownerWithJob() *v1alpha1.CassandraRollout {
	owner := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop"}}
	owner.Spec.Jobs = &v1alpha1.CassandraJobs{BeforeRestart: &v1alpha1.NodeJob{CronJobRef: v1alpha1.CronJobReference{Name: "snapshot"}, Timeout: "1h"}}
	owner.Status.Jobs = []v1alpha1.NodeJobStatus{{
		Pod: v1alpha1.PodReference{Datacenter: "eu", Name: "db-0"}, Moment: v1alpha1.BeforeRestart, State: v1alpha1.NodeJobRunning, Name: "shop-1",
	}}

	return owner
}

func TestNewJob(t *testing.T) {
	owner, own := ownerWithJob(), corev1.EnvVar{Name: "HOST", Value: "$(WEIR_POD).db"}
	from := &batchv1.CronJob{}
	from.Spec.JobTemplate.Spec.Template.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{own}}}

	job := newJob(from, owner, owner.Status.RunningJob(), "10.0.0.7")

	want := []corev1.EnvVar{{Name: "WEIR_POD", Value: "db-0"}, {Name: "WEIR_ADDRESS", Value: "10.0.0.7"}, {Name: "WEIR_DATACENTER", Value: "eu"}, own}
	if diff := cmp.Diff(want, job.Spec.Template.Spec.Containers[0].Env); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
	if got := *job.Spec.ActiveDeadlineSeconds; got != 3600 {
		t.Errorf("the deadline is %d seconds, want the timeout of an hour", got)
	}
}

// TestReadJob checks that only a CronJob that has opted in can become a Job.
func TestReadJob(t *testing.T) {
	allowed := map[string]string{v1alpha1.GateLabel: v1alpha1.GateAllowed}
	for name, tc := range map[string]struct {
		cronJob string
		labels  map[string]string
		suspend bool
		want    gate.JobState
	}{
		"Allowed":   {"snapshot", allowed, true, gate.JobMissing},
		"Missing":   {"other", allowed, true, gate.JobBarred},
		"NoLabel":   {"snapshot", nil, true, gate.JobBarred},
		"Scheduled": {"snapshot", allowed, false, gate.JobBarred},
	} {
		api := fake.NewClientBuilder().WithObjects(&batchv1.CronJob{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: tc.cronJob, Labels: tc.labels}, Spec: batchv1.CronJobSpec{Suspend: &tc.suspend},
		}).Build()

		got, err := New(api, api).ReadJob(t.Context(), ownerWithJob())
		if err != nil || got.State != tc.want {
			t.Errorf("%s: got %+v and %v, want the state %q", name, got, err, tc.want)
		}
	}
}
