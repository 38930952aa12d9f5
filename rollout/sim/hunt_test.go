package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// hunts say where each defect is found: by random search within so many
// schedules, or by the transcript that was written for it.
var hunts = []struct {
	mutant     Mutant
	schedules  uint64
	transcript string
	reason     string
}{
	{PodsBeforePin, 2000, "", "callers beside the routes meet the canary"},
	{AbsoluteLowering, 20000, "", "a write that is meant to lower raises"},
	{NoGenerationRule, 2000, "", "an old observation of the workload looks like a new template"},
	{NoCAS, 1000, "", "one decision overwrites another"},
	{ApprovalWithoutNumber, 2000, "", "an answer about one attempt decides about the next"},
	{NoLiveRead, 60000, "", "what a cache does not show yet is taken for gone"},
	{NoRestoreBeforeHandover, 20000, "", "routes point at the canary while the workload may roll back"},
	{ClockNotReset, 5000, "", "a hold counts time without exposure"},
	{NoStamp, 60000, "", "a process that was stopped writes over a newer decision"},
	{NoSeal, 5000, "", "a raise in flight lands after the rollback"},
	{NoSweep, 60000, "", "a set that was made too late stays"},
	{NoSettleRule, 200000, "", "decisions rest on sets that the controller has not brought up to date"},
	{NoCheckBeforeRaise, 20000, "", "weight goes to pods that are gone"},
	{NoTerm, 0, "trap-takeover", "a process that was stopped takes pods from under a new weight"},
	{UnpauseAnything, 20000, "", "a template that came in between rolls out"},
	{NoTakeoverStamps, 0, "trap-takeover", "a process that was stopped takes pods from under a new weight"},
	{NoSetSeal, 0, "trap-seal", "pods are added to a canary that is rolled back"},
	{NoStampInForce, 0, "trap-in-force", "a raise in flight lands after the clock has begun"},
	{NoBackendStamp, 0, "trap-late-service", "a Service that an older process made is not fenced"},
	{ConfirmBeforeRead, 0, "trap-confirm", "what was confirmed is long past when it is written"},
	{KeepExtras, 5000, "", "requests that match go on to the canary after its rollback"},
	{ExtrasByIndex, 0, "extras-edited", "a cohort that was edited away is sent to the canary"},
	{PreviewLeft, 5000, "", "the preview has nothing to show once the canary's pods are gone"},
	{NothingIsFew, 5000, "", "a step goes on while nobody sees what its requests come to"},
	{IdleIsFew, 5000, "", "a consumer is promoted that has never had a message"},
	{AlwaysEnforced, 5000, "", "an analysis ends a release that it was only to watch"},
	{BlameForDrains, 20000, "", "a version is rolled back since its nodes were drained"},
	{DeadlineOfStep, 20000, "", "a version is rolled back since a node was drained just before the deadline"},
	{ShipsAtZero, 2000, "", "who may scale and push gets past every gate"},
	{WaitForTheLast, 2000, "", "a pod that does not end holds up all releases"},
	{PauseIsOurs, 5000, "", "a pause that somebody wants is ended"},
	{NothingLetGo, 20000, "", "what is pushed with the end of a Rollout never ships"},
	{TurnedIsMeant, 5000, "", "users are sent to a port at which only the new version listens"},
	{AnewUnseen, 20000, "", "a Service that was made anew sends its callers to the canary"},
	{CondemnAlone, 5000, "", "a good version is rolled back for the node of its only pod"},
	{RollBackToNothing, 20000, "", "a rollback leaves users with nothing"},
	{OldAtTheEnd, 5000, "", "users meet the old version again when everybody trusts that it is gone"},
	{EndedIsPassed, 20000, "", "a version goes on that its smoke test has refused"},
	{NarrowBeforeSlices, 20000, "", "all endpoints of a Service are replaced at once"},
	{WidenBeforeShrink, 20000, "", "a step at 20 percent begins with half of the traffic"},
	{NoServiceSeal, 0, "switch-fenced", "a switch in flight lands after the rollback"},
	{NoPruning, 0, "history", "the workload prefers its own old set, and restarts every pod"},
}

// TestMutants shows that each defect would be found: it violates an invariant
// within so many schedules, or its transcript comes out differently.
func TestMutants(t *testing.T) {
	if len(hunts) != int(mutants)-1 {
		t.Fatalf("%d defects are hunted, there are %d", len(hunts), mutants-1)
	}
	for _, h := range hunts {
		t.Run(h.mutant.String(), func(t *testing.T) {
			if h.transcript != "" {
				huntInTranscript(t, h.mutant, h.transcript, h.reason)
				return
			}
			r := search(1, h.schedules, h.mutant)
			if len(r.Violations) == 0 {
				t.Fatalf("%d schedules do not show that %s", h.schedules, h.reason)
			}
			t.Logf("seed %d: %s", r.Seed, r.Violations[0])
		})
	}
}

func huntInTranscript(t *testing.T, m Mutant, name, reason string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(transcripts, name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	got, w, err := runTranscript(string(text), m)
	switch {
	case err != nil:
		t.Logf("the transcript cannot be run to its end: %v", err)
	case len(w.Violations) > 0:
		t.Logf("%s", strings.Join(w.Violations, "; "))
	case got == string(text):
		t.Errorf("transcript %s does not show that %s", name, reason)
	default:
		t.Logf("the transcript comes out differently")
	}
}
