package sim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// huntLength is how many schedules are searched for a defect at most.
const huntLength = 200_000

// hunts say where each defect is found: in the schedules from a seed on, or by the transcript that was
// written for it. The seed only saves time. If a search gets slow, put in the seed that it logs.
var hunts = []struct {
	mutant     Mutant
	seed       uint64
	transcript string
	reason     string
}{
	{PodsBeforePin, 1, "", "callers beside the routes meet the canary"},
	{AbsoluteLowering, 1, "", "a write that is meant to lower raises"},
	{NoGenerationRule, 1, "", "an old observation of the workload looks like a new template"},
	{NoCAS, 1, "", "one decision overwrites another"},
	{ApprovalWithoutNumber, 1, "", "an answer about one attempt decides about the next"},
	{NoLiveRead, 1230, "", "what a cache does not show yet is taken for gone"},
	{NoRestoreBeforeHandover, 1, "", "routes point at the canary while the workload may roll back"},
	{ClockNotReset, 919, "", "a hold counts time without exposure"},
	{NoStamp, 18154, "", "a process that was stopped writes over a newer decision"},
	{NoSeal, 1, "", "a raise in flight lands after the rollback"},
	{NoSweep, 1, "", "a set that was made too late stays"},
	{NoSettleRule, 22638, "", "decisions rest on sets that the controller has not brought up to date"},
	{NoCheckBeforeRaise, 3384, "", "weight goes to pods that are gone"},
	{NoTerm, 0, "trap-takeover", "a process that was stopped takes pods from under a new weight"},
	{UnpauseAnything, 4442, "", "a template that came in between rolls out"},
	{NoTakeoverStamps, 0, "trap-takeover", "a process that was stopped takes pods from under a new weight"},
	{NoSetSeal, 0, "trap-seal", "pods are added to a canary that is rolled back"},
	{NoStampInForce, 0, "trap-in-force", "a raise in flight lands after the clock has begun"},
	{NoBackendStamp, 0, "trap-late-service", "a Service that an older process made is not fenced"},
	{ConfirmBeforeRead, 0, "trap-confirm", "what was confirmed is long past when it is written"},
	{KeepExtras, 1, "", "requests that match go on to the canary after its rollback"},
	{ExtrasByIndex, 0, "extras-edited", "a cohort that was edited away is sent to the canary"},
	{PreviewLeft, 1, "", "the preview has nothing to show once the canary's pods are gone"},
	{NothingIsFew, 1, "", "a step goes on while nobody sees what its requests come to"},
	{IdleIsFew, 1999, "", "a consumer is promoted that has never had a message"},
	{AlwaysEnforced, 1, "", "an analysis ends a release that it was only to watch"},
	{BlameForDrains, 420, "", "a version is rolled back since its nodes were drained"},
	{DeadlineOfStep, 1, "", "a version is rolled back since a node was drained just before the deadline"},
	{ShipsAtZero, 1, "", "who may scale and push gets past every gate"},
	{WaitForTheLast, 1, "", "a pod that does not end holds up all releases"},
	{PauseIsOurs, 1, "", "a pause that somebody wants is ended"},
	{NothingLetGo, 1, "", "what is pushed with the end of a Rollout never ships"},
	{TurnedIsMeant, 761, "", "users are sent to a port at which only the new version listens"},
	{AnewUnseen, 15500, "", "a Service that was made anew sends its callers to the canary"},
	{CondemnAlone, 1135, "", "a good version is rolled back for the node of its only pod"},
	{RollBackToNothing, 1, "", "a rollback leaves users with nothing"},
	{OldAtTheEnd, 2279, "", "users meet the old version again when everybody trusts that it is gone"},
	{EndedIsPassed, 1, "", "a version goes on that its smoke test has refused"},
	{NarrowBeforeSlices, 550, "", "all endpoints of a Service are replaced at once"},
	{WidenBeforeShrink, 4613, "", "a step at 20 percent begins with half of the traffic"},
	{NoServiceSeal, 0, "switch-fenced", "a switch in flight lands after the rollback"},
	{NoPruning, 0, "history", "the workload prefers its own old set, and restarts every pod"},
	{NoKeptSize, 0, "queue", "a paused workload takes verified pods from the canary that it adopts"},
	{GoneForGood, 1, "", "a release is rolled back for a workload that was recreated long before"},
	{DeletionShipsFailed, 1021, "", "deleting the Rollout ships the version that it rolled back"},
	{DeletionIgnoresKeepPaused, 1, "", "deleting the Rollout ships a version that was to stay paused"},
	{EarlyHandover, 1, "", "the workload is resumed while a step waits"},
	{LetsGoFailed, 0, "delete-by-force", "deleting the Rollout by force ships the version that it rolled back"},
	{KeepsHistoryAtZero, 0, "older-version-at-zero", "a scale-up from zero starts a version that was not promoted"},
	{EarlyAnalysisRollback, 423, "", "a version is rolled back before its analysis has had its time"},
	{EarlyAnalysisAdvance, 985, "", "a step goes on before its analysis has had its time"},
	{PromoteCarriesOver, 1, "", "a version skips its gates because the one before it was to be promoted"},
	{EarlyApprovalRollback, 0, "gate-timeout-rollback", "a version is rolled back before people have had their time"},
	{ReadyIsUp, 1, "", "a version is promoted that its liveness probe kills every minute"},
	{FailuresGoWithPods, 1, "", "a version whose failed pods are replaced never fails"},
	{RestoredIsNew, 1, "", "a restore ships the version that was held"},
	{RevertForgets, 1, "", "a sync after a revert sends users to the failed version again"},
	{RevertForth, 0, "revert-in-one-step", "a sync after a revert gives the bad version all traffic at once"},
	{ExcusedAgain, 0, "shared-outage", "a bad version is released again and again during an outage"},
	{MarkUnread, 1, "", "a restore releases the failed version again"},
	{WrittenIsServed, 1, "", "a step counts time, or pods go, while the data plane has an old weight"},
}

// TestMutants shows that each defect would be found: it violates an invariant, or its transcript runs to
// the end and comes out differently.
func TestMutants(t *testing.T) {
	if len(hunts) != int(mutants)-1 {
		t.Fatalf("%d defects are hunted, there are %d", len(hunts), mutants-1)
	}
	for _, h := range hunts {
		t.Run(h.mutant.String(), func(t *testing.T) {
			var how string
			var err error
			if h.transcript == "" {
				how, err = huntInSchedules(h.mutant, h.seed)
			} else if text, readErr := os.ReadFile(filepath.Join(transcripts, h.transcript+".txt")); readErr != nil {
				t.Fatal(readErr)
			} else {
				how, err = huntInTranscript(h.mutant, string(text))
			}
			if err != nil {
				t.Fatalf("nothing shows that %s: %v", h.reason, err)
			}
			t.Log(how)
		})
	}
}

// huntInSchedules returns the first violation that a defect causes in the schedules from a seed on.
func huntInSchedules(m Mutant, first uint64) (string, error) {
	r := search(first, huntLength, m)
	if len(r.Violations) == 0 {
		return "", fmt.Errorf("%d schedules from seed %d on are clean", huntLength, first)
	}
	if v := run(r.Seed, None, nil, false).Violations; len(v) > 0 {
		return "", fmt.Errorf("seed %d also fails without the defect: %s", r.Seed, v[0])
	}
	return fmt.Sprintf("seed %d: %s", r.Seed, r.Violations[0]), nil
}

// huntInTranscript returns how a transcript shows a defect. One that merely cannot be run shows nothing.
func huntInTranscript(m Mutant, text string) (string, error) {
	if got, w, err := runTranscript(text, None); err != nil || got != text || len(w.Violations) > 0 {
		return "", errors.New("the transcript also fails without the defect")
	}
	switch got, w, err := runTranscript(text, m); {
	case len(w.Violations) > 0:
		return w.Violations[0], nil
	case err != nil:
		return "", fmt.Errorf("the transcript cannot be run to its end: %w", err)
	case got == text:
		return "", errors.New("the transcript comes out the same")
	default:
		return "the transcript comes out differently", nil
	}
}

// TestHuntNeedsEvidence checks what must not count as finding a defect.
func TestHuntNeedsEvidence(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"Broken", "world\nno-such-command\n", "also fails without"},
		{"Outdated", "world\nstatus\n----\nsomething else\n", "also fails without"},
		{"Unaffected", "world\ncalm\n", "the same"},
		// With the defect no set is deleted, so the last command fails, but no invariant does.
		{"StopsEarly", "world steps=10:approve=qa\ncalm\ndeploy B\ncalm\npromote alice\nsettle\ndeploy A\nuntil DeleteTwin\n", "cannot be run"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if how, err := huntInTranscript(NoPruning, c.text); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %q and error %v, want an error with %q", how, err, c.want)
			}
		})
	}
}
