package sets

import (
	"context"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/cronjobs"
)

// jobTTL is how long a Job stays after its end. No owner can delete it, because it may be in another cluster.
const jobTTL = 24 * time.Hour

// ReadJob returns the state of the Job that owner's status lists as running.
func (c *Client) ReadJob(ctx context.Context, owner *v1alpha1.CassandraRollout) (*gate.Job, error) {
	run := owner.Status.RunningJob()
	in, err := c.cluster(ctx, owner, owner.Spec.ClusterOf(run.Pod.Datacenter))
	if err != nil {
		return nil, err
	}

	job := &batchv1.Job{}
	err = in.live.Get(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: run.Name}, job)
	if err == nil {
		return stateOf(job), nil
	}
	if apierrors.IsForbidden(err) {
		return &gate.Job{Name: run.Name, State: gate.JobBarred, Why: cronjobs.AreOff}, nil
	}
	if !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("cannot read Job %s: %w", run.Name, err)
	}

	_, waitsFor, err := in.readCronJob(ctx, owner, run.Moment)
	if err != nil {
		return nil, err
	}
	if waitsFor != "" {
		return &gate.Job{Name: run.Name, State: gate.JobBarred, Why: waitsFor}, nil
	}

	return &gate.Job{Name: run.Name, State: gate.JobMissing}, nil
}

func stateOf(job *batchv1.Job) *gate.Job {
	state := &gate.Job{Name: job.Name, State: gate.JobRunning, Created: job.CreationTimestamp.Time}
	state.Timeout = time.Duration(ptr.Deref(job.Spec.ActiveDeadlineSeconds, 0)) * time.Second
	for _, condition := range job.Status.Conditions {
		switch {
		case condition.Status != corev1.ConditionTrue:
		case condition.Type == batchv1.JobComplete:
			state.State = gate.JobComplete
		case condition.Type == batchv1.JobFailed:
			state.State, state.Why = gate.JobFailed, condition.Reason
		}
	}

	return state
}

// readCronJob reads the CronJob for a moment. If Weir may not run it, waitsFor names the missing condition.
func (c *cluster) readCronJob(ctx context.Context, owner *v1alpha1.CassandraRollout, moment v1alpha1.JobMoment) (_ *batchv1.CronJob, waitsFor string, _ error) {
	spec := owner.Spec.Jobs.At(moment)
	if spec == nil {
		return nil, "spec.jobs." + string(moment) + " to be set", nil
	}

	from, waitsFor, err := cronjobs.Read(ctx, c.live, client.ObjectKey{Namespace: owner.Namespace, Name: spec.CronJobRef.Name})
	if apierrors.IsForbidden(err) {
		return nil, cronjobs.AreOff, nil
	}

	return from, waitsFor, err //nolint:wrapcheck // it names the CronJob
}

// inspectJobs returns a problem for each Job of the spec that could not start in a datacenter.
func (c *cluster) inspectJobs(ctx context.Context, owner *v1alpha1.CassandraRollout, datacenter string) (problems []string) {
	for _, moment := range []v1alpha1.JobMoment{v1alpha1.BeforeRestart, v1alpha1.AfterRestart, v1alpha1.AfterRelease} {
		if owner.Spec.Jobs.At(moment) == nil {
			continue
		}

		_, waitsFor, err := c.readCronJob(ctx, owner, moment)
		if err != nil {
			problems = append(problems, unread(c.name, err).Message)
		} else if waitsFor != "" {
			problems = append(problems, fmt.Sprintf("spec.jobs.%s needs %s in the cluster of datacenter %s.", moment, waitsFor, datacenter))
		}
	}

	return problems
}

// startJob performs [decide.EffectStartJob].
func (c *cluster) startJob(ctx context.Context, owner *v1alpha1.CassandraRollout, _ decide.Effect) error {
	run := owner.Status.RunningJob()
	if run == nil {
		return fence.Unmet("no Job is to run")
	}

	from, waitsFor, err := c.readCronJob(ctx, owner, run.Moment)
	if err != nil {
		return err
	}
	if waitsFor != "" {
		return fence.Unmet("Job %q waits for %s", run.Name, waitsFor)
	}

	pod := &corev1.Pod{}
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: run.Pod.Name}, pod); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot read pod %q: %w", run.Pod.Name, err)
	}
	if !IsReady(pod) {
		return fence.Unmet("pod %q is not ready for its Job", run.Pod.Name)
	}

	err = c.fence.Create(ctx, c.writer(owner).Confirm, newJob(from, owner, run, pod.Status.PodIP))
	if apierrors.IsAlreadyExists(err) {
		return nil
	}

	return err
}

// newJob builds the Job for a node, like 'kubectl create job --from'.
func newJob(from *batchv1.CronJob, owner *v1alpha1.CassandraRollout, run *v1alpha1.NodeJobStatus, address string) *batchv1.Job {
	template := from.Spec.JobTemplate.DeepCopy()
	job := &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: owner.Namespace, Name: run.Name, Labels: template.Labels, Annotations: template.Annotations},
		Spec:       template.Spec,
	}

	timeout := int64(owner.Spec.Jobs.At(run.Moment).Timeout.Or(gate.DefaultTimeout) / time.Second)
	job.Spec.ActiveDeadlineSeconds = new(min(timeout, ptr.Deref(job.Spec.ActiveDeadlineSeconds, timeout)))
	job.Spec.TTLSecondsAfterFinished, job.Spec.Suspend = new(int32(jobTTL/time.Second)), nil

	// Each attempt gets its own pod, because Kubernetes deletes one that restarts too often, with its log.
	pod := &job.Spec.Template.Spec
	pod.RestartPolicy = corev1.RestartPolicyNever
	cronjobs.IgnoreDisruptions(&job.Spec)

	// These come first, so that the other variables can refer to them.
	env := []corev1.EnvVar{
		{Name: "WEIR_POD", Value: run.Pod.Name},
		{Name: "WEIR_ADDRESS", Value: address},
		{Name: "WEIR_DATACENTER", Value: run.Pod.Datacenter},
	}
	for _, containers := range [][]corev1.Container{pod.InitContainers, pod.Containers} {
		for i := range containers {
			containers[i].Env = slices.Concat(env, containers[i].Env)
		}
	}

	return job
}
