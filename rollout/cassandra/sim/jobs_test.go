package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// This file models the Jobs for each node, and checks K29.

const jobTime = time.Minute

// A job is a Job in the cluster.
type job struct {
	v1alpha1.NodeJobStatus
	// owner is the UID of the CassandraRollout that has created it.
	owner   string
	created time.Time
	fails   bool
}

var allJobs = &v1alpha1.CassandraJobs{BeforeRestart: &v1alpha1.NodeJob{}, AfterRestart: &v1alpha1.NodeJob{}, AfterRelease: &v1alpha1.NodeJob{}}

func (j *job) endsAt() time.Time { return j.created.Add(jobTime) }

// readJob returns the Job that st lists as running, or nil.
func (env *environment) readJob(st *v1alpha1.CassandraRolloutStatus) *gate.Job {
	run := st.RunningJob()
	if run == nil {
		return nil
	}

	at := slices.IndexFunc(env.jobs, func(j job) bool { return j.Name == run.Name })
	if at < 0 {
		return &gate.Job{Name: run.Name}
	}

	j := &env.jobs[at]
	seen := &gate.Job{Name: run.Name, State: gate.JobComplete, Created: j.created, Timeout: 2 * jobTime}
	if env.Now.Before(j.endsAt()) {
		seen.State = gate.JobRunning
	} else if j.fails {
		seen.State, seen.Why = gate.JobFailed, "BackoffLimitExceeded"
	}

	return seen
}

// startJob creates the Job that s has recorded, and checks that no other runs.
func (env *environment) startJob(s *reconciler) {
	o := env.owner.At(s.at)
	run := o.Status.RunningJob()
	if slices.ContainsFunc(env.jobs, func(j job) bool { return j.Name == run.Name }) {
		return
	}

	// A former leader can create a Job late, but only one that is no longer due.
	isCurrent := env.status().RunningJob() != nil && env.status().RunningJob().Name == run.Name
	for _, other := range env.jobs {
		if isCurrent && other.owner == string(o.UID) && env.Now.Before(other.endsAt()) {
			env.Violate("K29", "the Job for %s starts while that for %s runs", run.Pod.Name, other.Pod.Name)
		}
	}

	env.jobs = append(env.jobs, job{NodeJobStatus: *run, owner: string(o.UID), created: env.Now, fails: env.failsNextJob})
	env.failsNextJob = false
	env.Log("the Job %s of %s starts", run.Moment, run.Pod.Name)
}

// hasSucceeded reports whether the Job of a moment has succeeded for a node and its newest template.
func (env *environment) hasSucceeded(moment v1alpha1.JobMoment, node int, revision string) bool {
	return slices.ContainsFunc(env.jobs, func(j job) bool {
		isFor := j.Moment == moment && env.nodeOf(j.Pod.Datacenter, j.Pod.Name) == node && j.Revision == revision
		return isFor && !j.fails && !env.Now.Before(j.endsAt())
	})
}

// checkJobs checks that a status update neither begins an update nor promotes a release before its Jobs have succeeded.
func (env *environment) checkJobs(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus, updates bool) {
	if !env.cfg.Jobs {
		return
	}

	isPromotion := hasEnded(old, now) && now.History[0].Result == v1alpha1.ResultPromoted && stageOf(now) == v1alpha1.StageIdle &&
		now.Release.Command.Action != v1alpha1.ActionAbort && now.Release.Command.Action != v1alpha1.ActionReject
	for node, at := range env.places {
		was, is := env.knownIn(old, at.set), env.known(at.set)
		if updates && env.isRestarting(node) && isChanged(is) && !env.hasSucceeded(v1alpha1.BeforeRestart, node, is.Revision) {
			env.Violate("K29", "%s restarts without its Job", env.podName(node))
		}

		isReleased := was != nil && (isChanged(was) || old.Release.Finishing) && !was.HasFailed() && is != nil && was.Revision == is.Revision && at.ordinal < int32(s.readSets[at.set].replicas)
		if isPromotion && isReleased && !env.hasSucceeded(v1alpha1.AfterRelease, node, was.Revision) {
			env.Violate("K29", "the release is promoted without the last Job of %s", env.podName(node))
		}
	}
}

// awaitLastJobs runs until the first Job after a release has started, for at most an hour.
func (env *environment) awaitLastJobs() {
	for range 360 {
		if len(env.jobs) > 0 && env.jobs[len(env.jobs)-1].Moment == v1alpha1.AfterRelease {
			return
		}
		env.pass(10 * time.Second)
	}
}

// hasFailedJob reports whether the status lists a Job as failed that has.
func (env *environment) hasFailedJob() bool {
	return slices.ContainsFunc(env.status().Jobs, func(run v1alpha1.NodeJobStatus) bool {
		return run.State == v1alpha1.NodeJobFailed && slices.ContainsFunc(env.jobs, func(j job) bool { return j.Name == run.Name && j.fails })
	})
}

func TestJobs(t *testing.T) {
	const (
		push  = "; settle; deploy B"
		atEnd = push + "; until-last-jobs"
		whole = "b2 a2 b1 a1 b0 a0 r2 r1 r0"
	)
	for name, tc := range map[string]struct{ commands, state, pods, jobs string }{
		"Good":              {push + "; settle", "Stable", "BBB", whole},
		"FailsBefore":       {push + "; fail-job; settle", "Held", "AAA", "b2"},
		"FailsAfter":        {push + "; wait 2m30s; fail-job; settle", "Held", "AAB", "b2 a2"},
		"Retried":           {push + "; fail-job; settle; retry; settle", "Stable", "BBB", "b2 " + whole},
		"PromotionWaits":    {push + "; fail-job; settle; promote; settle", "Held", "AAA", "b2"},
		"Aborted":           {push + "; wait 2m30s; fail-job; settle; abort; settle", "RolledBack", "AAA", "b2 a2"},
		"Reverted":          {push + "; wait 2m30s; fail-job; settle; deploy A; settle", "Stable", "AAA", "b2 a2"},
		"Fixed":             {push + "; wait 2m30s; fail-job; settle; deploy C; settle", "Stable", "CCC", "b2 a2 " + whole},
		"RecoveryGoesFirst": {push + "; fail-job; settle; outgrow r1-0 B; settle; approve unhealthy; settle", "Held", "BAA", "b2"},
		"AbortedAtEnd":      {atEnd + "; abort; settle", "Stable", "BBB", "b2 a2 b1 a1 b0 a0 r2"},
		"NextPushAborted":   {atEnd + "; deploy C; wait 6m; abort; settle", "RolledBack", "BBB", "b2 a2 b1 a1 b0 a0 r2 b2 a2"},
		"RenamedAtEnd":      {atEnd + "; rename; settle", "Stable", "BBB", whole},
		"NewLeader":         {push + strings.Repeat("; wait 45s; stop", 30) + "; settle", "Stable", "BBB", whole},
	} {
		t.Run(name, func(t *testing.T) {
			env := play(t, "env datacenters=1 racks=1 nodes=3 jobs=yes"+tc.commands)

			var pods string
			for node := range env.places {
				pods += env.pods.Live()[node].template.String()
			}

			var jobs []string
			letters := map[v1alpha1.JobMoment]string{v1alpha1.BeforeRestart: "b", v1alpha1.AfterRestart: "a", v1alpha1.AfterRelease: "r"}
			for _, j := range env.jobs {
				jobs = append(jobs, letters[j.Moment]+strings.TrimPrefix(j.Pod.Name, "r1-"))
			}

			if state := env.status().Conditions[0].Reason; state != tc.state || pods != tc.pods || strings.Join(jobs, " ") != tc.jobs {
				t.Errorf("%s\ngot %s with %s after %v, want %+v", env.Logged(), state, pods, jobs, tc)
			}
		})
	}
}
