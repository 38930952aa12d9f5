package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// This file checks K23 and K24: what Weir leaves to a person.

// accept accepts the finding that holds the release, and reports whether there was one.
func (env *environment) accept() bool {
	gates := env.status().Release.Gates
	g := &v1alpha1.GateStatus{Name: gate.FindingGate(gates)}
	if !env.owner.Live().exists || !slices.ContainsFunc(gates, gate.IsRingFinding) || env.answered(g) {
		return false
	}
	env.createApproval(v1alpha1.ActionApprove, g.Name, "alice")
	env.ledger.silentCrashes = [maxNodes]int{}
	return true
}

func hasAccepted(st *v1alpha1.CassandraRolloutStatus, finding v1alpha1.FindingType) bool {
	return slices.ContainsFunc(st.Release.Accepted, func(a v1alpha1.Acceptance) bool { return a.Findings[0].Type == finding })
}

// checkBlame checks K23 when a stopped release begins to roll back a node that had rejoined.
func (env *environment) checkBlame(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	for node := range env.places {
		was, is, p := env.restartIn(old, node), env.restartIn(now, node), &s.readPods[node]
		if is == nil || is.Purpose != v1alpha1.RestartRollback || was != nil && was.Purpose == is.Purpose || !p.ready || stageOf(now) != v1alpha1.StageRollingBack {
			continue
		}
		isByUser := now.Release.Command.Action == v1alpha1.ActionAbort || now.Release.Command.Action == v1alpha1.ActionReject
		switch {
		case isByUser:
		case env.cfg.IsChangeGood:
			env.Violate("K23", "%s is healthy, and loses a good change", env.podName(node))
		case was != nil:
		case env.owner.Live().Spec.Paused:
			env.Violate("K23", "%s is rolled back during a pause", env.podName(node))
		case env.majors[p.template] <= env.majors[templateNamed(is.Revision)]:
		case env.cfg.Untagged && env.nodes[node].running == unresponsive && env.nodes[node].unreachable && env.exempt(unknownMajor):
		default:
			env.Violate("K23", "%s returns to an older major version without a user", env.podName(node))
		}
	}
}

// trackWithdrawn notes the templates that Weir has seen a datacenter lose before their release ended.
func (env *environment) trackWithdrawn(old *v1alpha1.CassandraRolloutStatus) {
	for i := range env.nsets {
		was, is, last := env.knownIn(old, i), env.known(i), &env.ledger.withdrawnTemplate[env.datacenters[i]]
		switch {
		case was == nil || is == nil || was.Revision == is.Revision:
		case isChanged(was):
			*last = templateNamed(was.Revision)
		case templateNamed(is.Revision) == *last:
			*last = 0
		}
	}
}

// checkWithdrawn checks K24 when the release enters a datacenter.
func (env *environment) checkWithdrawn(here int, st *v1alpha1.CassandraRolloutStatus) {
	if env.ledger.promoted || hasAccepted(st, v1alpha1.FindingWithdrawn) || env.cfg.Fields { // K27 follows single fields.
		return
	}
	for _, dc := range env.owner.Live().Spec.Datacenters {
		if dc.Name == st.Datacenter {
			return
		}
		t := env.ledger.withdrawnTemplate[slices.Index(datacenterNames[:], dc.Name)]
		for i := range env.nsets {
			if k := env.known(i); env.datacenters[i] == here && isChanged(k) && !k.HasFailed() && k.Revision != k.PreviousRevision && templateNamed(k.Revision) == t {
				env.Violate("K24", "%s enters %s, although %s has dropped it", t, st.Datacenter, dc.Name)
			}
		}
	}
}

// TestBlame checks where releases come to rest after trouble that may or may not come from their change.
func TestBlame(t *testing.T) {
	const (
		push       = "; settle; deploy B; wait 50m"
		atGate     = "between=next" + push
		toFive     = "; version B 5; settle; deploy B; wait 3m; approve schema-frozen"
		upgrade    = " major=4" + toFive
		hiding     = "; template B hiding; template C hiding" + push
		gone       = "soak=1h" + push + "; template A broken"
		fields     = "soak=1h changes=fields" + push
		onlyEU     = "soak=1h; settle; deploy B r1; wait 1h"
		laterFirst = "soak=1h between=next; settle; deploy B r2; wait 2h; approve next"
		loseAll    = "; template B hiding; drain r1-0; heal; wait 3m; drain r1-1; heal; wait 3m; drain r1-2; heal; wait 3m"
	)
	loop := func(interval string, times int) string { return strings.Repeat("; die r1-0; wait "+interval, times) }
	each := func(command, pause string) string {
		return strings.NewReplacer("X", command, "T", pause).Replace("; X r1-0; wait T; X r1-1; wait T; X r1-2; wait T")
	}
	round, hourly := each("die", "1m"), each("die", "1h")
	inUS := strings.ReplaceAll(round, "r1", "r2")
	for name, tc := range map[string]struct{ commands, state, pods string }{
		"OldTemplateStarts":      {atGate + "; template B broken; die r1-1; settle", "RolledBack", "BAB AAA"},
		"DiskAfterEviction":      {atGate + "; drain r1-1; heal; fill-disk r1-1; wait 1h; heal; settle", "WaitingForApproval", "BBB AAA"},
		"DiskUnderOperator":      {"operator=yes " + atGate + "; fill-disk r1-1; wait 1h; heal; approve next; settle", "Stable", "BBB BBB"},
		"DiskInUpgrade":          {"soak=1h" + upgrade + "; wait 50m; fill-disk r1-1; wait 30m; heal; settle", "Stable", "BBB BBB"},
		"ThreeDisks":             {atGate + each("fill-disk", "5m") + "; heal; settle", "Held", "BBB AAA"},
		"LostMachines":           {"operator=yes " + atGate + each("lose-machine", "3m"), "Held", "BBB AAA"},
		"EachNodeOnce":           {atGate + round, "Held", "BBB AAA"},
		"OneNodeOften":           {atGate + strings.Repeat("; die r1-0; wait 3m", 6), "Held", "BBB AAA"},
		"EachNodeTwice":          {atGate + round + round + "; settle", "RolledBack", "AAA AAA"},
		"HoursApart":             {atGate + hourly + hourly, "Held", "BBB AAA"},
		"AlsoBefore":             {"between=next; settle; die r1-0; wait 72h" + push + round + round + "; settle", "Held", "BBB AAA"},
		"ChangedSidecar":         {"changes=sidecar " + atGate + each("sidecar", "35s"), "Held", "BBB AAA"},
		"AcceptedKeepsGates":     {atGate + round + "; accept; settle", "WaitingForApproval", "BBB AAA"},
		"AcceptedEndsSoak":       {"soak=2h" + push + hourly + "; accept; wait 1m" + hourly, "Stable", "BBB BBB"},
		"AcceptedGetsWorse":      {atGate + hourly + "; accept; wait 1m" + round + round, "Held", "BBB AAA"},
		"HeldDespitePush":        {"soak=1h" + push + round + "; deploy C r2; settle", "Held", "BBB AAA"},
		"FixEndsHold":            {"soak=1h" + push + round + "; deploy C; settle", "Stable", "CCC CCC"},
		"CrashesInUpgrade":       {"between=next" + upgrade + "; wait 50m" + round + round + "; settle", "Held", "BBB AAA"},
		"MetricsInUpgrade":       {"analysis=Rollback" + upgrade + "; template B degraded; settle", "Held", "AAB AAA"},
		"AbortInUpgrade":         {"analysis=Rollback" + upgrade + "; template B degraded; settle; abort; settle", "RolledBack", "AAA AAA"},
		"PausedRollback":         {"steps=100%:go" + push + "; abort; wait 20s; pause; settle", "Paused", "BBA AAA"},
		"ResumedRollback":        {"steps=100%:go" + push + "; abort; pause; settle; resume; settle", "RolledBack", "AAA AAA"},
		"RetriedRollback":        {"steps=100%:go" + push + "; abort; wait 20s; pause; settle; retry; settle; resume; settle", "WaitingForApproval", "BBB AAA"},
		"AbortInPause":           {"steps=100%:go" + push + "; pause; settle; abort; settle", "RolledBack", "AAA AAA"},
		"DataAfterRevert":        {hiding + "; drain r2-0; wait 20s; deploy A; wait 1m; stop; deploy C; wait 10m; heal; settle", "Held", "AAC AAA"},
		"DataAfterAbort":         {hiding + "; drain r2-0; wait 20s; abort; wait 1m; deploy C; wait 10m; stop; heal; settle", "Held", "AAC AAA"},
		"EvictionsInSoak":        {"soak=24h" + push + "; wait 20h; drain r1-0; wait 12m; heal; wait 4h", "Stable", "BBB BBB"},
		"EvictionBeforePush":     {"soak=24h; settle; deploy B r1; wait 20h; drain r1-0; heal; wait 5h; deploy B r2; wait 1h", "Stable", "BBB BBB"},
		"FixWithOwnValues":       {"soak=1h changes=checksum" + push + "; deploy C r1; settle", "Held", "CCC AAA"},
		"FixArrivesLater":        {"soak=1h changes=checksum" + push + "; deploy C r1; settle; deploy C r2; settle", "Stable", "CCC CCC"},
		"RevertedAfterEnd":       {"changes=checksum; settle; deploy B r1; settle; deploy A r1; settle; deploy B r2; settle", "Held", "AAA AAA"},
		"ReplacedAfterEnd":       {"; settle; deploy B r1; settle; deploy C r1; settle; deploy B r2; settle", "Held", "CCC AAA"},
		"RevertedHalfway":        {"first=go" + push + "; approve go; settle; deploy A r1; settle", "Held", "AAA AAB"},
		"WithdrawnAccepted":      {"soak=1h" + push + "; deploy A r1; settle; accept; settle", "Stable", "AAA BBB"},
		"AlsoElsewhere":          {atGate + "; die r2-0; wait 1m" + round + round + "; settle", "Held", "BBB AAA"},
		"HeldDespiteRevert":      {"soak=1h" + push + round + "; deploy A; wait 1s; deploy B; settle", "Held", "BBB AAA"},
		"AfterPromotion":         {"pause=5m; settle; die r1-0; wait 1h; deploy B; wait 1m; promote; wait 2m" + strings.Repeat("; die r1-2; wait 2m", 3) + "; settle", "Held", "AAB AAA"},
		"AbortOfPausedRollback":  {atGate + "; pause; wait 1m" + round + round + "; abort; settle", "RolledBack", "AAA AAA"},
		"DownForMostOfSoak":      {"soak=2h" + push + "; drain r1-0; wait 100m; heal; wait 1h", "Releasing", "BBB AAA"},
		"FixAfterOwnRelease":     {"soak=1h changes=checksum; settle; deploy B r1; settle; deploy B r2; wait 30m; deploy C r1; settle", "Held", "CCC AAA"},
		"FixSoonAfterPush":       {"soak=1h changes=checksum; settle; deploy B r1; wait 12m; deploy B r2; wait 5m; deploy C r1; settle", "Held", "CCC AAA"},
		"FixLongBefore":          {"soak=1h changes=checksum" + push + "; deploy C r2; wait 15m; deploy C r1; settle", "Stable", "CCC CCC"},
		"NextChangeFirst":        {"soak=1h changes=checksum" + push + "; settle; deploy C r2; wait 5m; deploy C r1; settle", "Stable", "CCC CCC"},
		"BothReverted":           {"soak=1h changes=checksum" + push + "; deploy A; settle; wait 72h; deploy C r2; settle", "Stable", "AAA CCC"},
		"AllFailToStart":         {atGate + "; template B broken" + each("die", "15s") + "; settle", "RolledBack", "AAA AAA"},
		"AllFailInParallel":      {"parallel=yes " + atGate + "; template B broken" + each("die", "15s") + "; settle", "RolledBack", "AAA AAA"},
		"MachinesLostTwice":      {"operator=yes " + atGate + strings.Repeat("; lose-machine r1-0; wait 5m; lose-machine r1-1; wait 5m", 2), "Held", "BBB AAA"},
		"DiskKeepsFailure":       {"; settle; deploy B r2; wait 13m; abort; settle; deploy C r1; wait 5m; fill-disk r1-2; wait 20m; heal; settle", "Held", "CCC AAA"},
		"RevertAfterOwnRevert":   {"soak=1h changes=checksum; settle; deploy C r2; wait 1m; deploy A r2" + push + "; deploy A r1; settle", "Held", "AAA AAA"},
		"FixAfterOwnRevert":      {"soak=1h changes=checksum; settle; deploy C r2; wait 1m; deploy A r2" + push + "; deploy D r1; settle", "Held", "DDD AAA"},
		"OldTemplateGone":        {gone + round + round + "; wait 10m; die r1-0; wait 2h", "Held", "BAB AAA"},
		"GoneAndEvicted":         {gone + round + round + "; wait 10m; drain r1-0; heal; wait 2h", "Held", "BAB AAA"},
		"GoneAndAborted":         {"steps=100%:go" + push + "; template A broken; abort; wait 10m; die r1-0; drain r1-1; heal; wait 2h", "Held", "BBA AAA"},
		"GoneInOtherRack":        {"racks=3 nodes=1 steps=100%:go" + push + "; template A broken; abort; wait 10m; die r2-0; wait 2h", "Held", "ABB AAA"},
		"GoneWithChecksum":       {"config=checksum steps=100%:go" + push + "; template A broken; abort; wait 10m; drain r1-1; heal; wait 2h", "Held", "BBA AAA"},
		"DiskIsNotGone":          {"steps=2:go,100%" + push + "; fill-disk r1-1; abort; wait 20m; drain r1-0; heal; settle", "RolledBack", "AAA AAA"},
		"AbortBesideSlowCrashes": {"first=go" + push + loop("6m", 3) + "; die r1-0; wait 1m; abort; wait 5m" + loop("6m", 3), "RollingBack", "AAB AAA"},
		"AllEmptyInSoak":         {"datacenters=1 steps=100%:go" + push + loseAll + "; approve go; settle", "Held", "BBB"},
		"GoneAndRetried":         {gone + round + round + "; wait 10m; retry; wait 10m; die r1-0; wait 1m; abort; settle", "Held", "BBB AAA"},
		"GoneAndRestored":        {gone + round + round + "; wait 10m; template A good; settle", "RolledBack", "AAA AAA"},
		"SecondPushBroken":       {"soak=1h" + upgrade + "; version C 5; template C broken; wait 30m; deploy C; wait 1h", "RolledBack", "BBB AAA"},
		"SecondPushCrashes":      {"soak=1h" + push + "; deploy C; wait 30m" + round + round + "; settle", "RolledBack", "BBB AAA"},
		"SecondPushAborted":      {"soak=1h" + push + "; template C broken; deploy C; settle; abort; settle", "RolledBack", "AAA AAA"},
		"CutOffInUpgrade":        {"major=4; template B isolating; version C 5" + toFive + "; wait 20m; deploy C; wait 1h", "Held", "AAB AAA"},
		"CutOffAndAborted":       {"major=4; template B isolating; version C 5" + toFive + "; wait 20m; deploy C; wait 1h; abort; settle", "RolledBack", "AAA AAA"},
		"OldNodeCrashes":         {"; settle" + loop("70s", 3) + "; deploy B" + loop("70s", 9), "WaitingForApproval", "AAA AAA"},
		"OldNodeCrashesSlowly":   {"; settle" + loop("8m", 3) + "; deploy B" + loop("8m", 4), "WaitingForApproval", "AAA AAA"},
		"CrashingNodeFirst":      {"; settle" + loop("70s", 3) + "; deploy B" + loop("70s", 9) + "; approve unhealthy; wait 3s" + loop("70s", 1), "Releasing", "BAA AAA"},
		"CrashesEnd":             {"; settle" + loop("70s", 3) + "; deploy B" + loop("70s", 9) + "; settle", "Stable", "BBB BBB"},
		"OneOldCrash":            {"; settle; die r1-0; wait 30s; deploy B; wait 4m", "Releasing", "AAB AAA"},
		"AbortBesideCrashes":     {"first=go" + push + loop("70s", 3) + "; abort" + loop("70s", 40), "Held", "AAB AAA"},
		"LaterOneCrashes":        {laterFirst + "; wait 20m" + inUS + "; deploy B r1; settle", "Held", "AAA BBB"},
		"LaterOneAborted":        {"soak=1h; settle; deploy B r2; wait 20m; abort; wait 20m; deploy B r1; settle", "Held", "AAA AAA"},
		"LaterOneReverted":       {laterFirst + "; wait 1h; deploy A r2; settle; deploy B r1; settle", "Held", "AAA AAA"},
		"LaterOneSoaks":          {"soak=1h; settle; deploy B r2; wait 40m; deploy B r1; wait 30m", "Releasing", "AAA BBB"},
		"LaterOneApproved":       {laterFirst + "; wait 2h; deploy B r1; settle", "WaitingForApproval", "AAA BBB"},
		"LaterOneOwnValues":      {"changes=checksum " + laterFirst + "; wait 2h; deploy B r1; settle", "WaitingForApproval", "AAA BBB"},
		"LaterOneWithMore":       {"changes=fields " + laterFirst + "; wait 2h; deploy D r1; settle", "WaitingForApproval", "AAA BBB"},
		"LaterOneFixed":          {laterFirst + "; wait 1h" + inUS + "; deploy B r1; wait 10m; deploy C r2; settle; approve next; settle", "Held", "AAA CCC"},
		"NextPushInOrder":        {"changes=checksum " + laterFirst + "; wait 2h; deploy C; settle", "WaitingForApproval", "CCC BBB"},
		"OtherChangeIsFree":      {laterFirst + "; wait 2h; deploy C r1; settle", "Stable", "CCC BBB"},
		"RidesAlong":             {fields + "; deploy A r1; settle; deploy C r1; deploy D r2; settle", "Held", "CCC AAA"},
		"RidesAlongAfterEnd":     {"soak=1h changes=fields; settle; deploy B r1; settle; deploy C r1; settle; deploy D r2; settle", "Held", "CCC AAA"},
		"RiderRemoved":           {fields + "; deploy A r1; settle; deploy C r1; deploy D r2; settle; deploy C r2; settle", "Stable", "CCC CCC"},
		"RiderTestedAgain":       {fields + "; deploy A r1; settle; deploy D; settle", "Stable", "DDD DDD"},
		"CrashTogether":          {"soak=1h" + push + each("die", "0s") + "; wait 10m" + each("die", "0s") + "; settle", "Held", "BBB AAA"},
		"CrashesBeforePush":      {onlyEU + loop("5m", 3) + "; deploy B r2; settle", "Held", "BBB AAA"},
		"CrashesBeforeOtherPush": {onlyEU + loop("5m", 3) + "; deploy C r2; settle", "Stable", "BBB CCC"},
		"CrashesBeforeTwoPushes": {onlyEU + loop("5m", 3) + "; deploy C r2; wait 5m; deploy B r2; settle", "Held", "BBB AAA"},
		"TwoCrashesBeforePush":   {onlyEU + loop("5m", 2) + "; deploy B r2; settle", "Stable", "BBB BBB"},
		"AllLoseData":            {"soak=1h" + push + loseAll + "; settle", "Held", "BBB AAA"},
		"OneLosesData":           {"soak=1h" + push + "; template B hiding; die r1-0; settle", "Held", "BBB AAA"},
		"LossDuringSteps":        {"; settle; deploy B; wait 5m; template B hiding; die r1-2; wait 1m; template B good; settle", "Held", "AAB AAA"},
		"LossBeforePush":         {onlyEU + loseAll + "; deploy B r2; settle", "Held", "BBB AAA"},
		"LossAndNextPush":        {onlyEU + "; compact eu; wait 5m; deploy C; settle", "Held", "CCC AAA"},
		"LossAccepted":           {"soak=1h" + push + "; compact eu; settle; accept; settle", "Stable", "BBB BBB"},
		"BothShrink":             {"soak=1h" + push + "; compact eu; compact us; settle", "Stable", "BBB BBB"},
		"RenamedAfterLoss":       {"soak=1h" + push + loseAll + "; rename; settle", "Held", "BBB AAA"},
		"RecreatedAfterLoss":     {"soak=1h" + push + "; delete; wait 1m" + loseAll + "; delete; settle", "Held", "BBB AAA"},
		"RecreatedAfterCrashes":  {"soak=1h" + push + "; delete; wait 1m" + round + "; delete; settle", "Held", "BBB AAA"},
		"RenamedAfterCrashes":    {"soak=1h" + push + round + "; rename; settle", "Held", "BBB AAA"},
		"RenamedAfterAbort":      {"steps=100%:go" + push + "; abort; settle; rename; settle", "RolledBack", "AAA AAA"},
		"RenamedAfterRevert":     {"soak=1h" + push + "; deploy A r1; settle; rename; settle", "Held", "AAA AAA"},
		"RenamedAtLastGate":      {"steps=100%:go" + push + "; rename; wait 3h", "WaitingForApproval", "BBB AAA"},
		"RenamedAndEvicted":      {"first=go" + push + "; rename; wait 5m; drain r1-2; heal; settle", "WaitingForApproval", "AAB AAA"},
		"SoaksByDefault":         {"; settle; deploy B; wait 70m", "Releasing", "BBB AAA"},
		"PushedAgain":            {"soak=1h" + push + "; deploy A r1; settle; deploy B r1; settle", "Stable", "BBB BBB"},
	} {
		t.Run(name, func(t *testing.T) {
			env := play(t, "env racks=1 nodes=3 "+tc.commands)
			var pods strings.Builder
			for node := range env.places {
				pods.WriteString(env.pods.Live()[node].template.String())
			}
			if state := env.status().Conditions[0].Reason; state != tc.state || pods.String() != strings.ReplaceAll(tc.pods, " ", "") {
				t.Errorf("%s\ngot %s with %s, want %s with %s", env.Logged(), state, &pods, tc.state, tc.pods)
			}
		})
	}
}
