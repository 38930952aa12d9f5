package sim

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// play runs commands that must violate no invariant.
func play(t *testing.T, commands string) *environment {
	t.Helper()
	env := runScript(t, commands, None)
	if len(env.Violations) > 0 {
		t.Fatal(env.Violations[0])
	}
	return env
}

// TestInterruptedWaits checks that a release that gets nowhere is held, although no single wait is long.
func TestInterruptedWaits(t *testing.T) {
	const start = "env regions=yes; settle; deploy B; wait 1m"
	for name, commands := range map[string]string{
		"ControllerRestarts": start + "; cut eu/r1-0 us/r1-0; wait 2m" + strings.Repeat("; stop; wait 15s", 24),
		"RegionFlaps":        start + strings.Repeat("; heal; cut eu/r1-0 us/r1-0; wait 1m; lose us; wait 1m", 4),
		"NodesTakeTurns":     start + strings.Repeat("; die us/r1-0; wait 15s; die us/r2-0; wait 15s", 64),
		"SoakNeverEnds":      start + "; wait 3m" + strings.Repeat("; wait 3m; die eu/r2-0; wait 15s", 13),
	} {
		t.Run(name, func(t *testing.T) {
			if env := play(t, commands); env.status().Conditions[0].Reason != v1alpha1.ReasonHeld {
				t.Errorf("want Held, got %s\n%s", describeWait(env.status()), env.Logged())
			}
		})
	}
}

// TestGoodReleases checks that a good release is never held and leaves no Warning event, however long it takes.
func TestGoodReleases(t *testing.T) {
	const release = "; settle; deploy B"
	for name, commands := range map[string]string{
		"Plain":           "env analysis=Hold" + release,
		"SharedConfig":    "env config=shared" + release,
		"WholeRacks":      "env datacenters=1 nodes=2 parallel=yes restartBy=Rack" + release,
		"LongPause":       "env pause=2h" + release,
		"OnlyNode":        "env datacenters=1 racks=1 factor=1 allow=yes" + release,
		"SlowStart":       "env deadline=2h; template B slow" + release,
		"LongStream":      "env" + release + "; stream r2-0 25m",
		"BriefCut":        "env" + release + "; cut r1-0 r4-0; wait 5m; heal",
		"EvictionInSoak":  "env" + release + "; wait 7m; die r2-0",
		"EvictionBetween": "env soak=24h" + release + "; wait 20h; drain r1-0; wait 2m; heal",
		"SidecarExits":    "env soak=1h" + release + "; wait 20m" + strings.Repeat("; sidecar r1-0; wait 35s; sidecar r2-0; wait 35s; sidecar r3-0; wait 35s", 3),
		"OwnTemplates":    "env racks=1 nodes=3 soak=1h; settle; deploy B r1; deploy C r2",
		"FixForBoth":      "env racks=1 nodes=3 soak=1h changes=checksum" + release + "; wait 50m; deploy C r2; wait 5m; deploy C r1",
		"BlipInPause":     "env regions=yes pause=2h" + release + "; wait 50m; lose us; wait 30s; heal",
	} {
		t.Run(name, func(t *testing.T) {
			env := play(t, commands+"; settle")
			log, history := env.Logged(), env.status().History
			if len(history) != 1 || history[0].Result != v1alpha1.ResultPromoted || strings.Contains(log, "event Warning") || strings.Contains(log, "[Held") {
				t.Errorf("want a promotion without a warning, got:\n%s", log)
			}
		})
	}
}

// TestRemovedApproval checks that nobody is asked for an approval that an edit has removed.
func TestRemovedApproval(t *testing.T) {
	st := play(t, "env first=sre; settle; deploy B; settle; steps 100%; wait 30s").status()
	if st.Restarting == nil || len(st.Release.Gates) > 0 {
		t.Errorf("want a restart without gates, got %+v and %+v", st.Restarting, st.Release.Gates)
	}
}

// TestLateRollback checks that a restart is not overdue because it had to wait for hours before it began.
func TestLateRollback(t *testing.T) {
	st := play(t, "env datacenters=1; settle; deploy B; wait 4m; abort; until DeletePod; stop; cut r2-0 r3-0; wait 2h; heal; wait 30s").status()
	if st.Wait.Reason != v1alpha1.WaitBack || st.Conditions[0].Reason != v1alpha1.ReasonRollingBack {
		t.Errorf("want a rollback under way, got %s", describeWait(st))
	}
}

// TestEditedConfig checks that a node that fails with both templates does not clear a change that came with an edit.
func TestEditedConfig(t *testing.T) {
	env := play(t, "env racks=1 nodes=3 config=checksum; template B broken; settle; deploy B; settle; drain r2-0; heal; settle")
	st := env.status()
	if stageOf(st) != v1alpha1.StageAborted || strings.Contains(env.Logged(), "ChangeNotAtFault") {
		t.Errorf("want a stopped release, got:\n%s", env.Logged())
	}
	if !strings.HasPrefix(st.Wait.Remedy, "Restore the previous content of ConfigMap cassandra") {
		t.Errorf("the remedy is %q", st.Wait.Remedy)
	}
}

// TestRecoveryKeepsOthersOld checks that a node that is evicted during the recovery of another does not get its template.
func TestRecoveryKeepsOthersOld(t *testing.T) {
	env := play(t, "env datacenters=1 racks=1 nodes=2 allow=yes first=go; settle; outgrow r1-0 B; deploy B; settle; drain r1-1; heal; approve unhealthy; settle")
	if got, want := env.objects(), "r1 template B B A"; got != want {
		t.Errorf("%s\ngot %s, want %s", env.Logged(), got, want)
	}
}
