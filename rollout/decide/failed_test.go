package decide

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestFailedVersionComesBack(t *testing.T) {
	for tool, advice := range map[v1alpha1.Tool]string{"": "--revert", v1alpha1.ToolArgoCD: "in Git", v1alpha1.ToolFlux: "in Git", v1alpha1.ToolHelm: "helm rollback"} {
		for _, revision := range []string{"wc", "wcr"} {
			st := settled(atRest(revision, "cc", func(in *Input) {
				history := atRest("wc", "cc", rolledBack).Rollout.Status.History
				in.Rollout.Status.History, in.Target.ManagedBy = history, tool
			}))
			message := st.Conditions[0].Message
			if st.Release.Stage != v1alpha1.StageAborted || !st.History[0].Refused || !strings.Contains(message, "release 3: it crashed") || strings.Contains(message, "Its pods") ||
				!strings.Contains(message, advice) || tool != "" && strings.Contains(message, "--revert") {
				t.Errorf("%s by %q: got %s, %q, want it held with advice %q", revision, tool, st.Release.Stage, message, advice)
			}
		}
	}
}

func TestToolIsKnownBeforeRelease(t *testing.T) {
	st := settled(atRest("wc", "cc", func(in *Input) {
		in.Rollout.Spec.Paused, in.Target.ManagedBy = true, v1alpha1.ToolFlux
	}))
	if st.Release.Stage.UnderWay() || st.Workload.ManagedBy != v1alpha1.ToolFlux {
		t.Errorf("got stage %q and tool %q, want no release and Flux", st.Release.Stage, st.Workload.ManagedBy)
	}
}

func TestUncheckedRoutes(t *testing.T) {
	problem := []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: "spec.traffic.routeRefs", Message: "delete the canary Ingress"}}
	d := Decide(release(func(in *Input) { in.Problems = problem }))
	if !d.Status.Record.Lowered || len(d.Effects) != 1 || d.Effects[0].Kind != EffectSetWeight || d.Effects[0].Weight != 0 {
		t.Errorf("the canary keeps traffic that nobody checks: %+v", d.Effects)
	}
	d = Decide(release(rollingBack(time.Second, func(in *Input) {
		in.Problems, in.Route, in.Target.PausedBy = problem, &Route{Processed: true, Stamp: 99, HighestStamp: 0}, v1alpha1.PausedByRollback
	})))
	if !strings.Contains(d.Status.Conditions[0].Message, problem[0].Message) || d.Status.Release.DrainUntil.After(now) {
		t.Errorf("with routes that cannot be read, the pods stay until %s: %s", d.Status.Release.DrainUntil, d.Status.Conditions[0].Message)
	}
}

// TestFailedRestartBlamesNoVersion checks that a failed restart does not mark the stable version as failed.
func TestFailedRestartBlamesNoVersion(t *testing.T) {
	st := settled(atRest("wsr", "cs", func(in *Input) {
		st := &in.Rollout.Status
		st.Release.Stage, st.Release.Cause, st.Release.FailedRevision = v1alpha1.StageRollingBack, v1alpha1.CauseFailed, "wsr"
		st.Canary.Revision, st.Record.Core, in.Route.Stamp = "wsr", "cs", st.Record.ExposureSeq
	}))
	if len(st.History) != 1 || st.History[0].Core != "" {
		t.Errorf("the history is %+v, want one entry without a core", st.History)
	}
}

// TestCoreOfEarlierWeir checks the upgrade from a Weir whose core hash left out all annotations.
func TestCoreOfEarlierWeir(t *testing.T) {
	in := atRest("wc", "cc", func(in *Input) {
		rolledBack(in)
		in.Rollout.Status.Record.Core, in.Rollout.Status.Record.StableCore, in.Sets[0].Core = "other", "", "cs"
		in.Target.PausedBy = v1alpha1.PausedByRollback
	})
	in.Rollout.Status.Conditions, in.Rollout.Status.WaitingFor = settled(in).Conditions, ""
	if got := settled(in).Record.Core; got != "cc" {
		t.Errorf("the core is %q, want cc", got)
	}
	if in.Fresh = false; !Decide(in).ReadLive {
		t.Error("the caches have no core, and no live read follows")
	}
}

// TestRestoredWithEmptySet checks a backup taken during a scale-up from zero, with an empty stable ReplicaSet.
func TestRestoredWithEmptySet(t *testing.T) {
	d := Decide(atRest("wc", "cc", func(in *Input) {
		in.Rollout.Status = v1alpha1.RolloutStatus{}
		in.Target.Created, in.Sets[0].Size, in.Sets[0].Available = now.Add(-RestoreTime), 0, 0
	}))
	if got := summarize(d).Effects; len(got) > 0 || d.Waiting.Reason != WaitWorkload {
		t.Errorf("waits for %+v with effects %v, want it to wait for the workload", d.Waiting, got)
	}
}
