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

// JobState is how far the Job of a gate has come.
type JobState string

// How far a Job may have come.
const (
	// JobMissing: there is none.
	JobMissing JobState = ""
	// JobBarred: there is none, and none may be made.
	JobBarred JobState = "Barred"
	// JobRunning: it is not finished.
	JobRunning JobState = "Running"
	// JobSuspended: it is not finished, and has no pods.
	JobSuspended JobState = "Suspended"
	// JobComplete: it has done all that it was to do.
	JobComplete JobState = "Complete"
	// JobFailed: it has given up.
	JobFailed JobState = "Failed"
)

// Job is the Job of a gate, as it was observed.
type Job struct {
	Name string
	// Release that it was made for.
	Release int64
	State   JobState
	Created time.Time
	// Why it has failed or does not get on; or, of one that is not there, what its making waits for.
	Why string
	// Log has the arguments with which kubectl logs shows its log now. It is empty if there is none.
	Log string
	// Timeout is the limit that its own template sets, or zero.
	Timeout time.Duration
	// Started is when its test began, or zero if that is not known. The timeout counts from then.
	Started time.Time
	// Pending is true while it waits for a pod to start, or for a mesh's proxy to exit. That is
	// up to the cluster, so it cannot time out. Blocked is true if Why says what prevents it.
	Pending, Blocked bool
}

// JobGates are the gates of a spec that run Jobs.
func JobGates(spec *v1alpha1.RolloutSpec) []v1alpha1.JobGate {
	var all []v1alpha1.JobGate
	for i := range spec.Steps {
		if g := spec.Steps[i].Gates; g != nil {
			all = append(all, g.Jobs...)
		}
	}
	return all
}

// maxJobName is how long the name of a Job may be, which its pods have as a label.
const maxJobName = 63

// JobName is the name of the Job that a gate runs in the release that a status has. It follows
// from that alone, so that a restarted controller finds the Job.
func JobName(rollout *v1alpha1.Rollout, status *v1alpha1.RolloutStatus, gate string) string {
	sum := fnv.New64a()
	_, _ = fmt.Fprintf(sum, "%s/%d/%s/%s", rollout.UID, status.Release.Number, status.Canary.Revision, gate) // A hash takes whatever it is given.
	mark, name := fmt.Sprintf("-%016x", sum.Sum64()), rollout.Name+"-"+gate
	return strings.TrimRight(name[:min(len(name), maxJobName-len(mark))], ".-") + mark
}

// JobOf is the Job of a gate in the release that a status has. One that is not there is missing.
func JobOf(rollout *v1alpha1.Rollout, status *v1alpha1.RolloutStatus, gate string, jobs []Job) Job {
	name := JobName(rollout, status, gate)
	if i := slices.IndexFunc(jobs, func(j Job) bool { return j.Name == name }); i >= 0 {
		return jobs[i]
	}
	return Job{Name: name}
}

// FailedText says that the Job of a gate has failed, and how to see what it has found.
func (j *Job) FailedText(gate, namespace string) string {
	look := j.describe(namespace) + " shows its events"
	if j.Log != "" {
		look = words.Kubectl("logs "+j.Log, namespace) + " shows its log"
	}
	return fmt.Sprintf("job %s has failed%s; %s", gate, j.because(), look)
}

// lateText says that it takes too long. Its pods go when it is suspended, and the end of their
// log is saved on the Job.
func (j *Job) lateText(gate, namespace string, timeout time.Duration) string {
	shows := "its events"
	if j.Log != "" {
		shows = "the last lines of its log"
	}
	return fmt.Sprintf("job %s was not complete within %s%s; %s shows %s", gate, words.Span(timeout), j.because(), j.describe(namespace), shows)
}

// because returns Why as the end of a sentence. Parts of it were written by others.
func (j *Job) because() string { return words.Because(words.Plain(j.Why)) }

// describe returns the command that shows the annotations and events of the Job.
func (j *Job) describe(namespace string) string {
	return words.Kubectl("describe job/"+j.Name, namespace)
}

// jobInterval is how often it is looked whether a Job may be made or can run by now: nobody
// tells of changes of the CronJob, or of why a pod does not start.
const jobInterval = 15 * time.Second

// job passes when its Job is complete. What has passed stays so, whatever becomes of the Job.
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
			out.lookAt(s.Now.Add(jobInterval))
			g.Reason, g.Message = v1alpha1.GateCannotRun, "waits for "+job.Why
			g.Wait = Wait{Reason: WaitJobBarred, Message: job.Why}
		}
	case job.State == JobFailed:
		g.State, g.Message = v1alpha1.GateFailed, job.FailedText(j.Name, s.Namespace)
	case job.Pending:
		out.lookAt(s.Now.Add(jobInterval))
		if job.Blocked || s.Now.Sub(job.Created) >= timeout {
			g.Reason, g.Message = v1alpha1.GateCannotRun, "cannot run"+job.because()
			g.Wait = Wait{Reason: WaitJobBarred, Message: fmt.Sprintf("Job %s%s; if you change its CronJob, run %s to start it again",
				job.Name, job.because(), words.Kubectl("delete job/"+job.Name, s.Namespace))}
		}
	default:
		until := cmp.Or(job.Started, job.Created).Add(timeout)
		out.lookAt(until)
		g.Deadline, g.Message = Second(until), "runs, until "+words.Clock(until)+" at the latest"
		if !s.Now.Before(until) {
			g.State, g.Message = v1alpha1.GateFailed, job.lateText(j.Name, s.Namespace, timeout)
		}
	}
	return g
}
