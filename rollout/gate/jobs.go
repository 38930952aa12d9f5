package gate

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// JobState is the state of a gate's Job.
type JobState string

const (
	// JobMissing means that the Job does not exist.
	JobMissing JobState = ""
	// JobBarred means that the Job does not exist and may not be created.
	JobBarred JobState = "Barred"
	// JobRunning means that the Job has not finished.
	JobRunning JobState = "Running"
	// JobSuspended means that the Job has not finished and has no pods.
	JobSuspended JobState = "Suspended"
	// JobComplete means that the Job has succeeded.
	JobComplete JobState = "Complete"
	// JobFailed means that the Job has failed and will not retry.
	JobFailed JobState = "Failed"
)

// Job is the Job of a gate, as it was observed.
type Job struct {
	Name string
	// Release is the number of the release that created the Job.
	Release int64
	State   JobState
	Created time.Time
	// Why explains why the Job has failed, is stuck or cannot be created.
	Why string
	// Log holds the arguments for kubectl logs, or is empty if there is no log.
	Log string
	// Timeout is the limit in the Job's template, or zero.
	Timeout time.Duration
	// Started is when the test began, or zero if unknown. The timeout counts from then.
	Started time.Time
	// Pending is true while the Job waits for a pod to start or a mesh proxy to exit. That depends on
	// the cluster, so the Job cannot time out. Blocked is true if Why names the cause.
	Pending, Blocked bool
}

// JobGates returns the Job gates of all steps.
func JobGates(spec *v1alpha1.RolloutSpec) []v1alpha1.JobGate {
	var all []v1alpha1.JobGate
	for i := range spec.Steps {
		if g := spec.Steps[i].Gates; g != nil {
			all = append(all, g.Jobs...)
		}
	}
	return all
}

// maxJobName is the length limit of a label value, because pods carry their Job's name as a label.
const maxJobName = 63

// JobName returns the name of a gate's Job. It is deterministic, so a restarted controller finds the Job.
func JobName(rollout *v1alpha1.Rollout, status *v1alpha1.RolloutStatus, gate string) string {
	sum := fnv.New64a()
	_, _ = fmt.Fprintf(sum, "%s/%d/%s/%s", rollout.UID, status.Release.Number, status.Canary.Revision, gate) // Writing to a hash never fails.
	mark, name := fmt.Sprintf("-%016x", sum.Sum64()), rollout.Name+"-"+gate
	return strings.TrimRight(name[:min(len(name), maxJobName-len(mark))], ".-") + mark
}

// JobOf returns a gate's Job in the current release. Its state is JobMissing if it is not in jobs.
func JobOf(rollout *v1alpha1.Rollout, status *v1alpha1.RolloutStatus, gate string, jobs []Job) Job {
	name := JobName(rollout, status, gate)
	if i := slices.IndexFunc(jobs, func(j Job) bool { return j.Name == name }); i >= 0 {
		return jobs[i]
	}
	return Job{Name: name}
}

// FailedText returns the message for a failed Job, with a command that shows the details.
func (j *Job) FailedText(gate, namespace string) string {
	hint := j.describe(namespace) + " shows its events"
	if j.Log != "" {
		hint = words.Kubectl("logs "+j.Log, namespace) + " shows its log"
	}
	return fmt.Sprintf("job %s has failed%s; %s", gate, j.because(), hint)
}

// lateText returns the timeout message. Suspending deletes the pods, so the log's end is saved on the Job.
func (j *Job) lateText(gate, namespace string, timeout time.Duration) string {
	shows := "its events"
	if j.Log != "" {
		shows = "the last lines of its log"
	}
	return fmt.Sprintf("job %s was not complete within %s%s; %s shows %s", gate, words.Span(timeout), j.because(), j.describe(namespace), shows)
}

// because returns Why as the end of a sentence, sanitized because it includes untrusted text.
func (j *Job) because() string { return words.Because(words.Plain(j.Why)) }

// describe returns the command that shows the annotations and events of the Job.
func (j *Job) describe(namespace string) string {
	return words.Kubectl("describe job/"+j.Name, namespace)
}

// jobInterval is how often to poll a Job that cannot run, because CronJobs and pods are not watched.
const jobInterval = 15 * time.Second

// job evaluates a Job gate. A passed gate stays passed, even if the Job is deleted.
func (s *Step) job(out *Standing, j *v1alpha1.JobGate, job *Job) Gate {
	g := Gate{GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateJob, Name: j.Name, State: v1alpha1.GatePassed, Job: job.Name}}
	if before := recorded(s.Recorded, v1alpha1.GateJob, j.Name); job.State == JobComplete || before != nil && before.State == v1alpha1.GatePassed {
		return g
	}
	g.State, g.Message = v1alpha1.GateWaiting, "is about to begin"
	g.Wait = Wait{Reason: WaitJob, Message: "Job " + job.Name}
	timeout := j.Timeout.Or(DefaultTimeout)
	if job.Timeout > 0 {
		timeout = min(timeout, job.Timeout)
	}
	switch {
	case job.State == JobMissing || job.State == JobBarred:
		if job.Why != "" {
			out.wakeAt(s.Now.Add(jobInterval))
			g.Reason, g.Message = v1alpha1.GateCannotRun, "waits for "+job.Why
			g.Wait = Wait{Reason: WaitJobBarred, Message: job.Why, Cause: "it waits for " + job.Why, Remedy: "Fix that, and Weir starts the Job"}
		}
	case job.State == JobFailed:
		g.State, g.Message = v1alpha1.GateFailed, job.FailedText(j.Name, s.Namespace)
	case job.Pending:
		out.wakeAt(s.Now.Add(jobInterval))
		if job.Blocked || s.Now.Sub(job.Created) >= timeout {
			g.Reason, g.Message = v1alpha1.GateCannotRun, "cannot run"+job.because()
			remedy := "if you change its CronJob, run " + words.Kubectl("delete job/"+job.Name, s.Namespace) + " to start it again"
			g.Wait = Wait{Reason: WaitJobBarred, Message: "Job " + job.Name + job.because() + "; " + remedy, Cause: words.Plain(job.Why), Remedy: words.Capitalize(remedy)}
		}
	default:
		until := cmp.Or(job.Started, job.Created).Add(timeout)
		out.wakeAt(until)
		g.Wait.Until = until
		g.Deadline, g.Message = Second(until), "runs, until "+words.Clock(until)+" at the latest"
		if !s.Now.Before(until) {
			g.State, g.Message = v1alpha1.GateFailed, job.lateText(j.Name, s.Namespace, timeout)
		}
	}
	return g
}
