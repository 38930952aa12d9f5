package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/rollout/faults"
)

// mutantCases lists how each defect is detected. The violation must match want: failing an unrelated check
// does not count.
var mutantCases = []struct {
	name   string
	mutant Mutant
	want   string
	// script is the name of a transcript, or its commands with semicolons between them. Without
	// one, random schedules have to find the defect.
	script string
	// from is the first seed to try. It only saves time.
	from uint64
}{
	{mutant: NoFailedRevision, want: "K7: .* which has failed"},
	{mutant: NoQuorumCheck, want: "K2: "},
	{mutant: NoPairs, want: "K5: .* nothing has passed"},
	{mutant: UnknownIsUp, want: "K5: .* has not answered"},
	{mutant: NoCancel, want: "K3: ", from: 7800},
	{mutant: NoCAS, want: "K4: the partition"},
	{mutant: NoFence, want: "K3: ", from: 3400},
	{mutant: NoObservation, want: "K3: "},
	{mutant: NoGuard, want: "K4: .* returns with the new template", from: 1900},
	{mutant: NoRecovery, want: "L1: .* would fix it"},
	{mutant: NoPolicy, want: "K3: "},
	{mutant: LostIsGone, want: "L1: a region is lost"},
	{mutant: NoTags, want: "K12: .* from Cassandra 4 to 5, schema frozen: false"},
	{mutant: AnyVerdict, want: "K14: ", from: 8300},
	{mutant: NoFreezes, want: "F2: "},
	{mutant: AlwaysStarted, want: "F1: "},
	{mutant: NoLostPods, want: "K17: "},
	{mutant: NoPendingGates, want: "K18: ", script: "env datacenters=1 steps=100%:sre; settle; deploy B; settle; deploy C; wait 1m; deploy B; settle"},
	{mutant: NoConfig, want: "K19: ", script: "revert-config"},
	{mutant: NoQueue, want: "F3: ", script: "frozen-behind-fix"},
	{mutant: NoPrevious, want: "F4: ", script: "frozen-return"},
	{mutant: NoExits, want: "K20: the release goes on"},
	{name: "Forever", mutant: NoExits, want: "K20: .* has crashed 5 times", script: "env first=sre; template B flaky; settle; deploy B; settle"},
	{mutant: NoLoad, want: "K21: "},
	{mutant: OwnReleaseOnly, want: "K10: .* between datacenters"},
	{mutant: RejectionAborts, want: "K22: ", script: "reject-untouched"},
	{mutant: NoFallback, want: "K25: .* goes back to A", script: "second-push-broken"},
	{mutant: NoFailedRollback, want: "K25: .* another node has failed", script: "old-template-gone"},
	{mutant: NoRestarts, want: "K26: ", script: "old-node-crashes"},
	{name: "Order", mutant: NoFields, want: "K27: .* without the approval",
		script: "env changes=fields between=next; settle; deploy B r4; deploy B r5; deploy B r6; settle; approve next; settle; deploy B r1; settle"},
	{name: "Rider", mutant: NoFields, want: "K27: .* has withdrawn it",
		script: "env racks=1 nodes=3 changes=fields soak=1h; settle; deploy B; wait 50m; deploy A r1; settle; deploy C r1; deploy D r2; settle"},
	{mutant: NoBaseline, want: "K28: .* have lost their data",
		script: "env racks=1 nodes=3 changes=fields soak=1h; settle; deploy B; wait 50m; template B hiding; die r1-0; settle"},
	{name: "BeforePush", mutant: NoRestarts, want: "K28: .* have crashed 3 times",
		script: "env racks=1 nodes=3 changes=fields soak=1h; settle; deploy B r1; wait 1h" + strings.Repeat("; die r1-0; wait 5m", 3) + "; deploy B r2; settle"},
	{mutant: Timeout, want: "K11: "},
	{mutant: NoTables, want: "K13: ", script: "env datacenters=1 racks=1 nodes=3 major=4; version B 5; settle; deploy B; settle; approve schema-frozen; wait 3m; alter r1-2 harmful; settle"},

	// The fencing token and the confirmation are redundant, except in one scenario each.
	{mutant: NoToken, want: "K4: the partition", script: "race-token"},
	// The status still lists the node, so no invariant is violated. Match the stale write itself.
	{mutant: NoConfirm, want: "term-1 does Release", script: "race-confirm"},

	// These cases check that exemptions are not too broad and do not last too long.
	{name: "AfterScaling", mutant: NoGuard, want: "K4: .* returns with the new template",
		script: "env datacenters=1 racks=1 nodes=3; settle; scale r1 0; settle; scale r1 3; settle; pause; deploy B; settle; recreate r1; settle; drain r1-0; settle"},
	{name: "AfterPartitionReset", mutant: NoGuard, want: "K4: .* returns with the new template",
		script: "env datacenters=1 racks=1 nodes=3; settle; reset-partition r1; settle; pause; deploy B; settle; recreate r1; settle; drain r1-0; settle"},
	{name: "Step", mutant: RetryPromotes, want: "K10: .* of step 1",
		script: "env datacenters=1 first=first; settle; deploy B; settle; approve first; until Release; abort; settle; retry; settle"},
	{name: "StepAfterNode", mutant: RetryPromotes, want: "K10: .* of step 1",
		script: "env datacenters=1 first=first; settle; lose-volume r1-0; deploy B; settle; retry; settle"},
	{name: "Between", mutant: RetryPromotes, want: "K10: .* between datacenters",
		script: "env between=next; settle; lose-volume r1-0; deploy B; settle; retry; settle"},
	{mutant: RetryRecovers, want: "K10: .* recovery restart without an approval",
		script: "env datacenters=1; settle; outgrow r1-0 B; deploy B; settle; abort; settle; retry; settle"},
	{mutant: KeepsHostID, want: "L1: .* false reason.* has lost its volume", script: "lost-volume"},
	{name: "Ranges", mutant: NoQuorumCheck, want: "K16: .* has no quorum", script: "rack-forbidden"},
	{mutant: OwnFaultCounts, want: "L2: ", script: "abort-cut-off"},
	{mutant: OwnCut, want: "K5: r1-0 may restart although nothing has passed", script: "env datacenters=1; settle; cut r1-0 r2-0; deploy B; wait 4m"},
}

// TestMutants checks that each defect is detected in a scenario that passes without it.
func TestMutants(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	covered := map[Mutant]bool{}
	for _, h := range mutantCases {
		covered[h.mutant] = true
		t.Run(h.mutant.String()+h.name, func(t *testing.T) {
			want := regexp.MustCompile(h.want)
			history := func(m Mutant) *environment { return runScript(t, h.script, m) }
			if h.script == "" {
				seed := findSeed(t, h.mutant, want, h.from)
				history = func(m Mutant) *environment {
					_, env := run(seed, m, true)
					return env
				}
			}
			if env := history(h.mutant); !want.MatchString(env.Logged()) {
				t.Errorf("with the defect, nothing matches %q:\n%s", want, env.Logged())
			}
			if env := history(None); len(env.Violations) > 0 || want.MatchString(env.Logged()) {
				t.Errorf("the history fails without the defect too:\n%s", env.Logged())
			}
		})
	}
	for m := None + 1; m < mutants; m++ {
		if !covered[m] {
			t.Errorf("no test case covers the defect %s", m)
		}
	}
}

// findSeed returns a seed whose schedule has the wanted violation.
func findSeed(t *testing.T, m Mutant, want *regexp.Regexp, from uint64) uint64 {
	t.Helper()
	const schedules = 20000
	found := faults.Search(from, schedules, func(seed uint64) faults.Result {
		r, _ := run(seed, m, false)
		r.Violations = slices.DeleteFunc(r.Violations, func(v string) bool { return !want.MatchString(v) })
		return r
	})
	if len(found.Violations) == 0 {
		t.Fatalf("none of %d schedules has a violation that matches %q", schedules, want)
	}
	t.Logf("seed %d: %s", found.Seed, found.Violations[0])
	return found.Seed
}

// runScript runs a named transcript, or commands separated by semicolons, with mutant m.
func runScript(t *testing.T, commands string, m Mutant) *environment {
	t.Helper()
	text := strings.ReplaceAll(commands, ";", "\n")
	if text == commands {
		file, err := os.ReadFile(filepath.Join(transcripts, commands+".txt"))
		if err != nil {
			t.Fatal(err)
		}
		text = string(file)
	}
	s := &script{mutant: m}
	if _, err := faults.RunTranscript(text, s); err != nil {
		t.Fatalf("the script does not run with the defect %s: %v", m, err)
	}
	return s.env
}
