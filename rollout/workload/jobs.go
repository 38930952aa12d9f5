package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/cronjobs"
	"github.com/weir-dev/weir/rollout/internal/services"
	"github.com/weir-dev/weir/rollout/words"
)

// jobsAreOff is the wait reason if the chart grants no permissions for Jobs.
const jobsAreOff = cronjobs.AreOff

const (
	// logAnnotation stores the last log lines of a Job that Weir has suspended.
	logAnnotation = "weir.dev/log"
	// deadlineAnnotation stores the activeDeadlineSeconds of a Job's template.
	deadlineAnnotation = "weir.dev/active-deadline-seconds"
)

// observeJobs reads the Jobs of a Rollout's gates. On live reads, it also reports why the current step's
// Jobs cannot be created. It reads nothing for a Rollout without Job gates.
func (c *Client) observeJobs(ctx context.Context, rollout *v1alpha1.Rollout, live bool) ([]gate.Job, error) {
	if len(gate.JobGates(&rollout.Spec)) == 0 && !rollout.Status.Record.Jobs {
		return nil, nil
	}
	var jobs []gate.Job
	if c.RunsJobs {
		reader, list := c.cached, &batchv1.JobList{}
		if live {
			reader = c.live
		}
		if err := reader.List(ctx, list, client.InNamespace(rollout.Namespace), client.MatchingLabels{v1alpha1.ManagedLabel: rollout.Name}); err != nil {
			return nil, fmt.Errorf("cannot list the Jobs of Rollout %q: %w", rollout.Name, err)
		}
		for i := range list.Items {
			if job := &list.Items[i]; services.OwnedBy(job, rollout) && job.DeletionTimestamp == nil {
				fact := jobFacts(job)
				// Do this on cached reads too: they can end a release, and its message is written only once.
				if release := &rollout.Status.Release; release.Stage == v1alpha1.StageProgressing && fact.Release == release.Number &&
					(fact.State == gate.JobRunning || fact.State == gate.JobFailed) {
					c.explainJob(ctx, job, &fact)
				}
				jobs = append(jobs, fact)
			}
		}
		slices.SortFunc(jobs, func(a, b gate.Job) int { return cmp.Compare(a.Name, b.Name) })
	}
	if !live && c.RunsJobs {
		return jobs, nil
	}
	for _, g := range stepJobs(rollout) {
		job := gate.JobOf(rollout, &rollout.Status, g.Name, jobs)
		if job.State != gate.JobMissing {
			continue
		}
		var err error
		job.Release = rollout.Status.Release.Number
		if _, job.Why, err = c.cronJob(ctx, rollout, g.CronJobRef.Name); err != nil {
			return nil, err
		}
		if job.Why != "" {
			job.State = gate.JobBarred
		} else if refusal, ok := c.refused.Get(job.Name); ok {
			job.Why = fmt.Sprintf("the API server to accept it: %s", refusal)
		} else {
			continue
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// stepJobs returns the Job gates of the current step.
func stepJobs(rollout *v1alpha1.Rollout) []v1alpha1.JobGate {
	steps, release := rollout.Spec.Steps, &rollout.Status.Release
	if release.Stage != v1alpha1.StageProgressing || len(steps) == 0 {
		return nil
	}
	if gates := steps[min(int(release.StepIndex), len(steps)-1)].Gates; gates != nil {
		return gates.Jobs
	}
	return nil
}

func jobFacts(job *batchv1.Job) gate.Job {
	fact := gate.Job{Name: job.Name, State: gate.JobRunning, Created: job.CreationTimestamp.Time}
	fact.Release, _ = strconv.ParseInt(job.Annotations[v1alpha1.ReleaseAnnotation], 10, 64) // An invalid value matches no release.
	if seconds, err := strconv.ParseInt(job.Annotations[deadlineAnnotation], 10, 32); err == nil {
		fact.Timeout = time.Duration(seconds) * time.Second
	}
	if ptr.Deref(job.Spec.Suspend, false) {
		fact.State, fact.Why = gate.JobSuspended, "it is suspended"
		fact.Pending, fact.Blocked = true, true
	} else if ptr.Deref(job.Status.Ready, 0) == 0 {
		fact.Why = "none of its pods runs"
	}
	for _, c := range job.Status.Conditions {
		switch {
		case c.Status != corev1.ConditionTrue:
		case c.Type == batchv1.JobComplete:
			fact.State, fact.Why = gate.JobComplete, ""
		case c.Type == batchv1.JobFailed:
			fact.State, fact.Why = gate.JobFailed, c.Reason
			if c.Reason != batchv1.JobReasonBackoffLimitExceeded { // That message only repeats the reason.
				fact.Why += words.Because(c.Message)
			}
		}
	}
	return fact
}

// cronJob reads a gate's CronJob. If the gate may not run it yet, waitsFor names the missing condition.
func (c *Client) cronJob(ctx context.Context, rollout *v1alpha1.Rollout, name string) (found *batchv1.CronJob, waitsFor string, err error) {
	if !c.RunsJobs {
		return nil, jobsAreOff, nil
	}
	return cronjobs.Read(ctx, c.live, key(rollout, name)) //nolint:wrapcheck // it names the CronJob
}

// startJob creates a gate's Job, if the CronJob allows gates to run it.
func (c *Client) startJob(ctx context.Context, basis Basis, effect decide.Effect) error {
	r := basis.Rollout
	gates := gate.JobGates(&r.Spec)
	at := slices.IndexFunc(gates, func(g v1alpha1.JobGate) bool { return gate.JobName(r, &r.Status, g.Name) == effect.Name })
	if at < 0 {
		return unmet("no gate runs Job %q", effect.Name)
	}
	from, waitsFor, err := c.cronJob(ctx, r, gates[at].CronJobRef.Name)
	switch {
	case err != nil:
		return err
	case waitsFor != "":
		return unmet("Job %q waits for %s", effect.Name, waitsFor)
	}
	job := newJob(from, r, effect.Name)
	basis.setToken(job)
	err = c.fence.Create(ctx, basis.confirm, job)
	if status := apierrors.APIStatus(nil); errors.As(err, &status) && (apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsAlreadyExists(err)) {
		c.refused.Add(effect.Name, status.Status().Message) // observeJobs shows the reason, such as a quota, to users.
	}
	return err
}

// newJob builds a Job from a CronJob, like 'kubectl create job --from'. The Job belongs to the Rollout and has
// no TTL, so that neither the CronJob controller nor the TTL controller deletes the log of a failed test.
func newJob(from *batchv1.CronJob, rollout *v1alpha1.Rollout, name string) *batchv1.Job {
	template, status := from.Spec.JobTemplate.DeepCopy(), &rollout.Status
	about := map[string]string{
		v1alpha1.RolloutLabel:       rollout.Name,
		v1alpha1.ReleaseAnnotation:  strconv.FormatInt(status.Release.Number, 10),
		v1alpha1.RevisionAnnotation: status.Canary.Revision,
		v1alpha1.PreviewAnnotation:  status.Traffic.PreviewService,
	}
	job := &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: rollout.Namespace, Name: name, Labels: template.Labels, Annotations: labels.Merge(template.Annotations, about),
			OwnerReferences: []metav1.OwnerReference{services.OwnerReference(rollout)},
		},
		Spec: template.Spec,
	}
	metav1.SetMetaDataLabel(&job.ObjectMeta, v1alpha1.ManagedLabel, rollout.Name)
	job.Spec.TTLSecondsAfterFinished, job.Spec.Suspend = nil, nil
	job.Spec.Template.Annotations = labels.Merge(job.Spec.Template.Annotations, about)
	// Kubernetes deletes the pod and its log after too many container restarts, and at the Job's
	// deadline. So each attempt gets its own pod, and the gate enforces the deadline.
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	if seconds := job.Spec.ActiveDeadlineSeconds; seconds != nil {
		job.Annotations[deadlineAnnotation], job.Spec.ActiveDeadlineSeconds = strconv.FormatInt(*seconds, 10), nil
	}
	cronjobs.IgnoreDisruptions(&job.Spec)
	return job
}

// suspendJob stops an unfinished Job and saves the tail of its log in an annotation.
func (c *Client) suspendJob(ctx context.Context, basis Basis, effect decide.Effect) error {
	job, err := c.liveJob(ctx, basis, effect.Name)
	if job == nil || jobFacts(job).State != gate.JobRunning {
		return err
	}
	before := job.DeepCopy()
	job.Spec.Suspend = ptr.To(true)
	if log := c.lastLines(ctx, job); log != "" {
		metav1.SetMetaDataAnnotation(&job.ObjectMeta, logAnnotation, log)
	}
	basis.setToken(job)
	return c.patch(ctx, basis, before, job)
}

// deleteJob deletes a Job with its pods.
func (c *Client) deleteJob(ctx context.Context, basis Basis, effect decide.Effect) error {
	job, err := c.liveJob(ctx, basis, effect.Name)
	if job == nil {
		return err
	}
	return c.fence.Delete(ctx, basis.confirm, job, metav1.DeletePropagationBackground)
}

// liveJob reads a Job that Weir created for the Rollout. It returns nil if the Job is gone.
func (c *Client) liveJob(ctx context.Context, basis Basis, name string) (*batchv1.Job, error) {
	job := &batchv1.Job{}
	switch err := c.live.Get(ctx, key(basis.Rollout, name), job); {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read Job %q: %w", name, err)
	case !services.OwnedBy(job, basis.Rollout):
		return nil, unmet("Job %q was not made by Weir for this Rollout", name)
	}
	if err := basis.check(job); err != nil {
		return nil, err
	}
	return job, nil
}
