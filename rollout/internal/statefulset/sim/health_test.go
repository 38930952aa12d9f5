package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// health returns why pods are unavailable.
func (r *reconciler) health() (h decide.Health) {
	for i, p := range r.env.pods.Live() {
		switch startBy := faults.Epoch.Add(max(p.created, p.changed) + decide.StartTime); {
		case p.uid == 0:
		case p.ready || p.terminating || p.due != 0 && !p.crashed:
			if h.HasReadyPod = h.HasReadyPod || p.ready; startBy.After(h.StartBy) {
				h.StartBy = startBy
			}
		default:
			h.IsFault, h.Pod, h.Cause = true, podNames[i], "pod "+podNames[i]+" is not ready"
			if r.env.cfg.Quality[p.template.core()] == stuck && p.label().String() == r.rollout.Status.Canary.Revision {
				h.CanaryCannotStart = "the image does not exist"
			}
		}
	}
	return h
}

func (env *environment) availablePods() int32 { return env.availableBelow(maxReplicas) }

func (env *environment) availableBelow(ordinal int32) (n int32) {
	for i := range ordinal {
		if env.isAvailable(&env.pods.Live()[i]) {
			n++
		}
	}
	return n
}

// checkHealth checks P1.
func (env *environment) checkHealth() {
	s, n := env.set.Live(), env.availablePods()
	if err := simtest.CheckHealth(&env.live().Status, s.replicas, n, env.availableBelow(s.replicas)); err != nil && s.label == name {
		env.Violate("P1", "%v", err)
	}
}

// checkOutageEvent checks P2 for a decision.
func (r *reconciler) checkOutageEvent() {
	isDown := func(st *v1alpha1.RolloutStatus) bool {
		return st != nil && len(st.Conditions) > 0 && st.Conditions[0].Reason == v1alpha1.ReasonServiceDown
	}
	begins := isDown(r.decision.Status) && !isDown(&r.rollout.Status) && r.env.availablePods() == 0
	warns := slices.ContainsFunc(r.decision.Events, func(e decide.Event) bool {
		return e.Reason == v1alpha1.ReasonServiceDown && e.Type == decide.EventWarning
	})
	// An outage lasts until Degraded ends. Only a process that has not seen it may report it again.
	degraded := conditions.Find(r.rollout.Status.Conditions, v1alpha1.ConditionDegraded)
	since := degraded.LastTransitionTime.Unix()
	resumes := slices.Contains(r.env.outages, since)
	if isDown(&r.rollout.Status) && degraded.Status == "True" && !resumes {
		r.env.outages = append(r.env.outages, since)
	}
	if warns && !begins || begins && !resumes && !warns {
		r.env.Violate("P2", "with the pods %s, an outage begins: %t, and an event reports one: %t", r.env.picture(), begins, warns)
	}
}

// TestLastPod checks which versions are rolled back a minute after they took the only pod.
func TestLastPod(t *testing.T) {
	noImage, crashes := decide.Health{CanaryCannotStart: "no image"}, decide.Health{CanaryCrashes: "exit code 1"}
	for name, tc := range map[string]struct {
		health decide.Health
		spec   v1alpha1.RolloutSpec
		want   bool
	}{
		"NoImage":     {health: noImage, want: true},
		"Crashes":     {health: crashes, want: true},
		"OwnDeadline": {health: crashes, spec: v1alpha1.RolloutSpec{ProgressDeadline: "20m"}},
		"SlowStart":   {},
		"Paused":      {health: noImage, spec: v1alpha1.RolloutSpec{Paused: true}},
		"KeepsPods":   {health: noImage, spec: v1alpha1.RolloutSpec{OnFailure: v1alpha1.FailureHold}},
	} {
		in := runScript(t, `env {"Replicas":1,"Steps":"100%"}; stuck B; apply B; wait 30`).env.lead.observe()
		spec := &in.Rollout.Spec
		spec.ProgressDeadline, spec.Paused, spec.OnFailure = tc.spec.ProgressDeadline, tc.spec.Paused, tc.spec.OnFailure
		in.Now, in.Health = faults.Epoch.Add(time.Minute), tc.health
		if st := decide.Decide(in).Status; (st != nil && st.Release.Cause == v1alpha1.CauseFailed) != tc.want {
			t.Errorf("%s: want a rollback: %t, got %+v", name, tc.want, st)
		}
	}
}

// TestLastPodStartsLate checks a version whose only pod shows no fault for minutes, and then fails to pull its image.
func TestLastPodStartsLate(t *testing.T) {
	in := runScript(t, `env {"Replicas":1,"Steps":"100%"}; stuck B; apply B; wait 30`).env.lead.observe()
	decideAt := func(at time.Duration, h decide.Health) *v1alpha1.RolloutStatus {
		in.Now, in.Health = faults.Epoch.Add(at), h
		d := decide.Decide(in)
		if in.Memory = in.Memory.After(&in, &d); d.Status != nil {
			in.Rollout.Status = *d.Status
		}
		return &in.Rollout.Status
	}
	if ready := decideAt(3*time.Minute, decide.Health{Pod: "db-0"}).Conditions[0]; ready.Reason != v1alpha1.ReasonServiceDown || ready.Status != "Unknown" {
		t.Errorf("a slow start must be reported without failing a sync: %+v", ready)
	}
	noImage := decide.Health{IsFault: true, Pod: "db-0", CanaryCannotStart: "no image"}
	if st := decideAt(4*time.Minute, noImage); st.Release.Cause != "" || st.Conditions[0].Status != "False" {
		t.Errorf("after the first failed pull: got the cause %q and %+v", st.Release.Cause, st.Conditions[0])
	}
	if st := decideAt(4*time.Minute+30*time.Second, noImage); st.Release.Cause != v1alpha1.CauseFailed {
		t.Errorf("after the retries: got the cause %q", st.Release.Cause)
	}
}
