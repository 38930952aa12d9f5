package decide

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// status.jobs is the queue of the Jobs that a release owes. Only the steps wait for it, so no Job delays a rollback or
// the recovery of a node. A Job is recorded as running before it is created, so that no second one starts.

// jobGrace is how long Kubernetes may take to end a Job that has timed out.
const jobGrace = 2 * time.Minute

// editJobs returns status.jobs for modification.
func (d *decider) editJobs() []v1alpha1.NodeJobStatus {
	st := d.edit()
	st.Jobs = slices.Clone(st.Jobs)

	return st.Jobs
}

// removeJobs removes the entries that match.
func (d *decider) removeJobs(matches func(v1alpha1.NodeJobStatus) bool) {
	if slices.ContainsFunc(d.st.Jobs, matches) {
		jobs := d.editJobs()
		d.st.Jobs = slices.DeleteFunc(jobs, matches)
	}
}

// queueJob adds the Job of a moment for n, unless the spec has none or it is there already. A node that only returns
// to the stable template gets none, because a Job that fails must not keep it from that.
func (d *decider) queueJob(n *node, moment v1alpha1.JobMoment) {
	k := d.statusOf(n.set)
	if d.in.Rollout.Spec.Jobs.At(moment) == nil || moment != v1alpha1.AfterRelease && !hasNewTemplate(k) {
		return
	}

	job := v1alpha1.NodeJobStatus{Pod: n.pods()[0], Moment: moment, Revision: k.Revision}
	isSame := func(j v1alpha1.NodeJobStatus) bool {
		return j.Pod == job.Pod && j.Moment == moment && j.Revision == job.Revision
	}
	if !slices.ContainsFunc(d.st.Jobs, isSame) {
		st := d.edit()
		st.Jobs = append(slices.Clip(st.Jobs), job)
	}
}

// prepareNodes runs the Job before the restart for each of nodes, and reports whether all have succeeded.
func (d *decider) prepareNodes(nodes []*node) bool {
	for _, n := range nodes {
		d.queueJob(n, v1alpha1.BeforeRestart)
	}

	return d.ensureJobs()
}

// useUpPreparation forgets the Job before the restart of n, which begins now.
func (d *decider) useUpPreparation(n *node) {
	d.removeJobs(func(j v1alpha1.NodeJobStatus) bool {
		return j.State == v1alpha1.NodeJobSucceeded && j.Pod == n.pods()[0]
	})
}

// resetJobs prepares the queue for a new release. It tries failed Jobs again, and trusts no old snapshot.
func (d *decider) resetJobs() {
	d.removeJobs(func(j v1alpha1.NodeJobStatus) bool {
		return j.State == v1alpha1.NodeJobSucceeded || j.Moment == v1alpha1.AfterRelease && j.State != v1alpha1.NodeJobRunning
	})
	d.retryJob(d.in.Now)
}

// retryJob queues the Job again that had failed at the time of a request, and reports whether there was one.
func (d *decider) retryJob(asked time.Time) bool {
	at := slices.IndexFunc(d.st.Jobs, func(j v1alpha1.NodeJobStatus) bool {
		return j.FailureTime != nil && !asked.Before(j.FailureTime.Add(-clockSkew))
	})
	if at < 0 {
		return false
	}

	j := &d.editJobs()[at]
	*j = v1alpha1.NodeJobStatus{Pod: j.Pod, Moment: j.Moment, Revision: j.Revision}

	return true
}

// queueFinalJobs queues the Job for every node of a ring whose release has passed its last gate.
func (d *decider) queueFinalJobs() {
	hasChanged := slices.ContainsFunc(d.datacenters(), func(dc v1alpha1.CassandraDatacenter) bool { return d.hasTemplateToTryIn(dc.Name) })
	if d.in.Rollout.Spec.Jobs.At(v1alpha1.AfterRelease) == nil || d.st.Release.Finishing || !hasChanged || !d.isAtRest() {
		return
	}

	d.resetJobs()
	d.makeStable()
	d.edit().Release.Finishing = true
	for i := range d.nodes {
		d.queueJob(&d.nodes[i], v1alpha1.AfterRelease)
	}
}

// yieldToPush ends a release that has only its last Jobs left, if a template has changed. The next release runs them.
func (d *decider) yieldToPush() {
	isPushed := slices.ContainsFunc(d.datacenters(), func(dc v1alpha1.CassandraDatacenter) bool { return d.hasChanged(dc.Name) })
	if d.st.Release.Finishing && isPushed {
		d.addHistory(v1alpha1.ResultPromoted, "")
		d.begin()
	}
}

// hasJobsLeft reports whether a Job that is due has yet to succeed.
func (d *decider) hasJobsLeft() bool {
	return slices.ContainsFunc(d.st.Jobs, func(j v1alpha1.NodeJobStatus) bool {
		return j.State != v1alpha1.NodeJobSucceeded && d.isJobDue(&j)
	})
}

// isJobDue reports whether the release still needs a Job. A push, a rollback or an edit of the spec can end that.
func (d *decider) isJobDue(j *v1alpha1.NodeJobStatus) bool {
	n := d.find(j.Pod.Datacenter, j.Pod.Name)
	if n == nil || d.in.Rollout.Spec.Jobs.At(j.Moment) == nil {
		return false
	}

	k := d.statusOf(n.set)
	switch {
	case k == nil, k.Revision != j.Revision, k.HasFailed():
		return false
	case j.Moment == v1alpha1.BeforeRestart:
		return !n.isNew()
	case j.Moment == v1alpha1.AfterRestart:
		return !d.isOld(n)
	default:
		return d.st.Release.Finishing
	}
}

// ensureJobs runs the queue, and reports whether all its Jobs have succeeded. If not, it waits.
func (d *decider) ensureJobs() bool {
	if d.st.RunningJob() != nil && !d.followJob() {
		return !d.hasJobsLeft() // A Job that is no longer due keeps only other Jobs waiting.
	}

	d.removeJobs(func(j v1alpha1.NodeJobStatus) bool { return !d.isJobDue(&j) })
	at := slices.IndexFunc(d.st.Jobs, func(j v1alpha1.NodeJobStatus) bool { return j.State != v1alpha1.NodeJobSucceeded })
	switch {
	case at < 0:
		return true
	case d.st.Jobs[at].State == v1alpha1.NodeJobFailed:
		d.awaitJobRetry(&d.st.Jobs[at])
	default:
		d.beginJob(at)
	}

	return false
}

// beginJob records status.jobs[at] as running, once the ring is healthy.
func (d *decider) beginJob(at int) {
	if o := d.in.Ring.WhyUnhealthy(-1); o != nil && !o.IsUnproven() {
		d.awaitRing(o, "The Job for "+title(d.st.Jobs[at].Pod)+" cannot start yet.")
		return
	}

	j := &d.editJobs()[at]
	j.State, j.Name = v1alpha1.NodeJobRunning, d.jobName(j.Moment)
	d.waiting = jobWait(j)
}

// jobName returns a name that no other status update gives to a Job.
func (d *decider) jobName(moment v1alpha1.JobMoment) string {
	const maxPrefix = 35 // The name must fit into a label.

	ring := d.in.Rollout
	prefix := strings.TrimRight(ring.Name[:min(len(ring.Name), maxPrefix)], ".-")

	return prefix + "-" + strings.ToLower(string(moment)) + "-" + hashOf(fmt.Append(nil, ring.UID, "/", d.st.Record.Seq))
}

// followJob tracks the running Job, and reports whether it has ended.
func (d *decider) followJob() bool {
	j, seen := *d.st.RunningJob(), d.in.Job
	if seen == nil || seen.Name != j.Name {
		d.awaitWorkload("Job "+j.Name, "Weir has yet to read it.")
		return false
	}

	isAbsent := seen.State == gate.JobMissing || seen.State == gate.JobBarred
	isSame := func(other v1alpha1.NodeJobStatus) bool { return other.Name == j.Name }
	switch {
	case isAbsent && !d.isJobDue(&j), seen.State == gate.JobComplete && j.Moment != v1alpha1.BeforeRestart:
		d.removeJobs(isSame)
	case seen.State == gate.JobComplete:
		d.editJobs()
		d.st.RunningJob().State = v1alpha1.NodeJobSucceeded
	case seen.State == gate.JobFailed:
		d.editJobs()
		failed := d.st.RunningJob()
		failed.State, failed.FailureTime, failed.Message = v1alpha1.NodeJobFailed, gate.Second(d.in.Now), words.Sanitize(seen.Why, maxSummary)
	default:
		d.awaitJob(&j, seen)
		return false
	}

	return true
}

// awaitJob waits for a Job that has not ended, and creates it if necessary.
func (d *decider) awaitJob(j *v1alpha1.NodeJobStatus, seen *gate.Job) {
	w := jobWait(j)
	switch seen.State {
	case gate.JobMissing:
		d.do(Effect{Kind: EffectStartJob, Datacenter: j.Pod.Datacenter, Why: "it is the turn of " + title(j.Pod)})
	case gate.JobBarred:
		w.reason, w.summary = WaitHeld, "The Job for "+title(j.Pod)+" cannot start"
		w.detail, w.remedy = "In the cluster of "+j.Pod.Datacenter+", it waits for "+seen.Why+".", "Fix that, and Weir starts the Job."
	default:
		w.until = seen.Created.Add(seen.Timeout).Add(jobGrace)
		d.wake(w.until)
		if !d.isJobDue(j) {
			w.remedy = "The release no longer needs it. To end it, run " + d.kubectl(j.Pod.Datacenter, "delete job/"+j.Name) + "."
		}
		if !d.in.Now.Before(w.until) {
			w.reason, w.summary, w.until = WaitHeld, "The Job for "+title(j.Pod)+" does not end", time.Time{}
			w.remedy = "Look at " + d.kubectl(j.Pod.Datacenter, "describe job/"+j.Name) + ". If you delete it, Weir starts it again."
		}
	}

	d.waiting = w
}

func jobWait(j *v1alpha1.NodeJobStatus) wait {
	return wait{
		reason: WaitJob, short: "the Job " + string(j.Moment) + " of " + title(j.Pod), pods: []v1alpha1.PodReference{j.Pod},
		detail: "It runs as job/" + j.Name + ".",
	}
}

// awaitJobRetry waits for a user to decide about a Job that has failed.
func (d *decider) awaitJobRetry(j *v1alpha1.NodeJobStatus) {
	d.waiting = wait{
		reason: WaitHeld, short: "a decision about the Job of " + title(j.Pod), pods: []v1alpha1.PodReference{j.Pod},
		summary: "The Job " + string(j.Moment) + " of " + title(j.Pod) + " has failed",
		detail:  "Job " + j.Name + " has failed" + words.Because(j.Message) + ". All nodes keep their templates.",
		remedy: "Look at " + d.kubectl(j.Pod.Datacenter, "logs job/"+j.Name) + ". To run it again, run " + d.command("retry") +
			". To go on without it, remove spec.jobs." + string(j.Moment) + ".",
	}
}
