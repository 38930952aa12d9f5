package workload

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// tested returns a Rollout whose step runs the CronJob api-smoke.
func tested(edit ...func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	return rollout(append([]func(*v1alpha1.Rollout){func(r *v1alpha1.Rollout) {
		r.Spec.Steps = []v1alpha1.Step{{Gates: &v1alpha1.Gates{Jobs: []v1alpha1.JobGate{{Name: "smoke", CronJobRef: v1alpha1.CronJobReference{Name: "api-smoke"}}}}}}
		r.Status.Release.Number, r.Status.Traffic.PreviewService = 3, "web-preview"
	}}, edit...)...)
}

// testName returns the name of the gate's Job.
func testName() string { r := tested(); return gate.JobName(r, &r.Status, "smoke") }

// cronJob returns the CronJob api-smoke, which gates are allowed to run.
func cronJob(edit ...func(*batchv1.CronJob)) *batchv1.CronJob {
	c := &batchv1.CronJob{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "api-smoke", Labels: map[string]string{v1alpha1.GateLabel: "true"}},
		Spec: batchv1.CronJobSpec{Schedule: "0 0 1 1 *", Suspend: ptr.To(true), JobTemplate: batchv1.JobTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"team": "shop"}},
			Spec: batchv1.JobSpec{TTLSecondsAfterFinished: ptr.To[int32](60), Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"a": "b", v1alpha1.PreviewAnnotation: "forged"}},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "test", Image: "test:1"}}},
			}},
		}},
	}
	for _, e := range edit {
		e(c)
	}
	return c
}

// testJob returns the Job that Weir creates from cronJob.
func testJob(edit ...func(*batchv1.Job)) *batchv1.Job {
	job := newJob(cronJob(), tested(), testName())
	job.Annotations[v1alpha1.SeqAnnotation] = "8"
	for _, e := range edit {
		e(job)
	}
	return job
}

func finished(kind batchv1.JobConditionType, reason string) func(*batchv1.Job) {
	return func(j *batchv1.Job) {
		j.Status.Conditions = []batchv1.JobCondition{{Type: kind, Status: corev1.ConditionTrue, Reason: reason}}
	}
}

func TestJobEffects(t *testing.T) {
	name := testName()
	start := decide.Effect{Kind: decide.EffectStartJob, Name: name}
	suspend, remove := decide.Effect{Kind: decide.EffectSuspendJob, Name: name}, decide.Effect{Kind: decide.EffectDeleteJob, Name: name}
	unowned := func(j *batchv1.Job) { j.OwnerReferences = nil }
	cases := map[string]effectCase{
		"Start":       {reason: "The CronJob's owner allows gates to run it.", objs: []client.Object{cronJob()}, effect: start, want: []string{"create " + name}},
		"StartNone":   {reason: "There is no such CronJob.", effect: start, err: ErrPrecondition},
		"StartBarred": {reason: "The CronJob's owner has not allowed gates to run it.", objs: []client.Object{cronJob(func(c *batchv1.CronJob) { c.Labels = nil })}, effect: start, err: ErrPrecondition},
		"StartActive": {reason: "A CronJob that runs on its schedule is not meant for gates.", objs: []client.Object{cronJob(func(c *batchv1.CronJob) { c.Spec.Suspend = nil })}, effect: start, err: ErrPrecondition},
		"StartOther":  {reason: "No gate has this Job.", objs: []client.Object{cronJob()}, effect: decide.Effect{Kind: decide.EffectStartJob, Name: "x"}, err: ErrPrecondition},
		"Suspend": {reason: "Suspending removes the pods and keeps the Job.", objs: []client.Object{testJob()}, effect: suspend,
			want: []string{"patch " + name + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"suspend":true}}`}},
		"SuspendEnded": {reason: "A finished Job is left alone.", objs: []client.Object{testJob(finished(batchv1.JobComplete, ""))}, effect: suspend},
		"SuspendGone":  {reason: "A deleted Job needs no write.", effect: suspend},
		"Fenced":       {reason: "A newer fencing token stays.", objs: []client.Object{testJob(func(j *batchv1.Job) { j.Annotations[v1alpha1.SeqAnnotation] = "11" })}, effect: suspend, err: ErrFenced},
		"Delete":       {reason: "Deleting a Job also deletes its pods.", objs: []client.Object{testJob()}, effect: remove, want: []string{"delete " + name + " Background"}},
		"DeleteOther":  {reason: "A Job with another owner is not deleted.", objs: []client.Object{testJob(unowned)}, effect: remove, err: ErrPrecondition},
	}
	for name, tc := range cases {
		tc.rollout = tested()
		t.Run(name, tc.run)
	}
}

// TestNewJob checks that a Job's pods get the release annotations, and that no other controller deletes the Job.
func TestNewJob(t *testing.T) {
	job, r := testJob(), tested()
	about := map[string]string{"weir.dev/rollout": "web", "weir.dev/release": "3", "weir.dev/revision": r.Status.Canary.Revision, "weir.dev/preview": "web-preview"}
	for key, want := range about {
		if got := job.Spec.Template.Annotations[key]; got != want {
			t.Errorf("its pods have %s %q, not %q", key, got, want)
		}
	}
	if job.Spec.Template.Annotations["a"] != "b" || job.Labels["team"] != "shop" {
		t.Error("the template of the CronJob is not kept")
	}
	if job.Spec.TTLSecondsAfterFinished != nil || !services.OwnedBy(job, r) || metav1.GetControllerOfNoCopy(job) != nil {
		t.Error("the Job may be deleted by something other than Weir")
	}
}

// TestJobFacts checks the state and wait reason reported for a gate's Job.
func TestJobFacts(t *testing.T) {
	name := testName()
	fact := func(state gate.JobState, why string) []gate.Job {
		return []gate.Job{{Name: name, Release: 3, State: state, Why: why}}
	}
	pending := fact(gate.JobRunning, "none of its pods runs")
	pending[0].Pending = true
	suspended := fact(gate.JobSuspended, "it is suspended")
	suspended[0].Pending, suspended[0].Blocked = true, true
	cases := map[string]struct {
		reason string
		objs   []client.Object
		off    bool
		want   []gate.Job
	}{
		"Allowed":   {reason: "Nothing prevents the Job from being created.", objs: []client.Object{cronJob()}},
		"None":      {reason: "A misspelled CronJob name is reported.", want: fact(gate.JobBarred, `CronJob "api-smoke" to exist`)},
		"Unlabeled": {reason: "A missing label is reported.", objs: []client.Object{cronJob(func(c *batchv1.CronJob) { c.Labels = nil })}, want: fact(gate.JobBarred, `CronJob "api-smoke" to have the label weir.dev/gate=true`)},
		"Active":    {reason: "A CronJob that is not suspended is reported.", objs: []client.Object{cronJob(func(c *batchv1.CronJob) { c.Spec.Suspend = nil })}, want: fact(gate.JobBarred, `CronJob "api-smoke" to have spec.suspend true`)},
		"Off":       {reason: "Without permission, nothing is read.", objs: []client.Object{cronJob()}, off: true, want: fact(gate.JobBarred, "the chart's value jobGates.enabled to be true")},
		"Running":   {reason: "The Job may be waiting for an image.", objs: []client.Object{testJob()}, want: pending},
		"Suspended": {reason: "A queue such as Kueue may suspend the Job, which does not count against the version.",
			objs: []client.Object{testJob(func(j *batchv1.Job) { j.Spec.Suspend = new(true) })}, want: suspended},
		"Complete": {reason: "The Job has passed.", objs: []client.Object{testJob(finished(batchv1.JobComplete, "CompletionsReached"))}, want: fact(gate.JobComplete, "")},
		"Failed":   {reason: "The Job has failed.", objs: []client.Object{testJob(finished(batchv1.JobFailed, "BackoffLimitExceeded"))}, want: fact(gate.JobFailed, "BackoffLimitExceeded")},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, _ := newTestClient(t, tc.objs...)
			c.RunsJobs = !tc.off
			got, err := c.observeJobs(t.Context(), tested(), true)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestJobRefused checks that the API server's reason for rejecting a Job is reported, and that the Job
// can be retried.
func TestJobRefused(t *testing.T) {
	r := tested()
	c, api := newTestClient(t, cronJob(), r)
	c.fence.Writer = interceptor.NewClient(api, interceptor.Funcs{Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error {
		return apierrors.NewForbidden(schema.GroupResource{Group: "batch", Resource: "jobs"}, testName(), errors.New("exceeded quota: jobs"))
	}})
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(r), r); err != nil {
		t.Fatal(err)
	}
	if err := c.Apply(t.Context(), Basis{Rollout: r}, decide.Effect{Kind: decide.EffectStartJob, Name: testName()}); !apierrors.IsForbidden(err) {
		t.Fatalf("error = %v", err)
	}
	got, err := c.observeJobs(t.Context(), r, true)
	want := []gate.Job{{Name: testName(), Release: 3, Why: `the API server to accept it: jobs.batch "` + testName() + `" is forbidden: exceeded quota: jobs`}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error = %v (-want +got):\n%s", err, diff)
	}
}

// TestNoJobs checks that Jobs are not listed for a Rollout without Job gates.
func TestNoJobs(t *testing.T) {
	c, api := newTestClient(t)
	reads := interceptor.NewClient(api, interceptor.Funcs{
		List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
			return errors.New("there is nothing to list")
		},
	})
	c.cached, c.live, c.RunsJobs = reads, reads, true
	for _, live := range []bool{false, true} {
		if jobs, err := c.observeJobs(t.Context(), rollout(), live); err != nil || jobs != nil {
			t.Errorf("live %t: %v, %v", live, jobs, err)
		}
	}
}
