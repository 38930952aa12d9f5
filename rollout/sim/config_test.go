package sim

import (
	"math/rand/v2"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Config describes the Rollout, the cluster and the fault rates of one schedule.
type Config struct {
	// Replicas, Surge, Unavailable and HistoryLimit configure the Deployment.
	Replicas, Surge, Unavailable int32
	HistoryLimit                 int
	// Labelled gives the Deployment Weir's label from the start.
	Labelled bool
	// Fresh starts the schedule without a ReplicaSet, and so without a stable version.
	Fresh bool
	// Quota is the maximum number of pods, or 0 for no limit.
	Quota int32
	// Routes is the number of routes, which is 0 for the native provider.
	Routes int
	// Switched is true if the spec names a Service instead of a route.
	Switched bool
	// Replace sets capacity.type to Replace. Autoscaler is how many of 100 faults scale the Deployment.
	Replace    bool
	Autoscaler int
	// Fleet is how many of 100 faults concern the class, the Freezes or the queue.
	Fleet int
	// SourceOutages is how many of 100 faults concern an outage of the MetricSource.
	SourceOutages int
	// QueryEdits is how many of 100 faults edit the query of an autoscaler.
	QueryEdits int
	// Drains is true if a copy of the pods is drained in each state.
	Drains bool
	// Removals is how many of 100 faults delete, rename, uninstall or install the workload.
	Removals int
	// Orderly leaves the pushes of other versions to a chain.
	Orderly bool
	// Hold is the cluster's hold mode. PinPolicy and SplitPolicy enable the other admission policies.
	Hold            v1alpha1.HoldMode
	PinPolicy       bool
	SplitPolicy     bool
	ExemptRevert    bool
	Steps           []v1alpha1.Step
	Analysis        *v1alpha1.Analysis
	OnFailure       v1alpha1.FailurePolicy
	DeletionPolicy  v1alpha1.DeletionPolicy
	OnZero          v1alpha1.ZeroPolicy
	OnDown          v1alpha1.StableDownPolicy
	OnNewVersion    v1alpha1.NewVersionPolicy
	OtherCallers    v1alpha1.OtherCallers
	Sessions        bool
	Deadline, Drain v1alpha1.Duration
	// PortChanges makes each push change the Service's target port to that of the new version.
	PortChanges bool
	// Prunes makes each push delete the ConfigMaps of other versions.
	Prunes bool
	// SharesConfig makes each push edit a ConfigMap that all versions use.
	SharesConfig bool
	// Versioned gives the Rollout versioned ConfigMaps, whose copies come late or fail.
	Versioned bool
	// Keeps replaces those with the default: Weir copies the ConfigMap of each version that it sees, if it has policies.
	Keeps bool
	// Variants makes some templates differ only in restart marks or informational labels; see restart_test.go.
	Variants bool
	// Preview adds a preview Service to the spec.
	Preview bool
	// Silent keeps the gateway from ever updating a route's status.
	Silent bool
	// Lag is how long a cloud load balancer may take to follow, or 0 if there is none. Delay is
	// spec.propagationDelay. Unconfirmed makes the gateway accept every route at once, which proves nothing.
	Lag         time.Duration
	Delay       v1alpha1.Duration
	Unconfirmed bool
	// Blindness is the percentage of faults that keep the canary from being scraped, or users from coming.
	Blindness int
	// Incidents is the percentage of faults that let the stable version fail, or revert it.
	Incidents int
	// Few gives the canary too few requests for a verdict.
	Few bool
	// Idle gives the canary no work while stable pods have some. NoMetrics means that neither version
	// exports the queried metrics.
	Idle, NoMetrics bool
	// Reverts lets a recently stable version skip the steps. Outages lets the stable version fail after
	// a release.
	Reverts, Outages bool
	// Tests adds smoke tests to the steps.
	Tests bool
	// BadNode puts the first pod of each canary on a bad node. The pod fails the analysis in
	// odd-numbered releases, and keeps it from passing in even-numbered ones.
	BadNode bool
	// Suspicion makes canaries look harmful without proof.
	Suspicion suspicion

	Rates faultRates
	// Mutant is the injected defect, or None.
	Mutant Mutant
	// ConfirmFirst confirms an effect before reading its object, which is the wrong order.
	ConfirmFirst bool
	// Twice makes every decision twice, to check that the core is deterministic.
	Twice bool
	// CopiesServices repeats decisions with a second Service, which is too slow for every schedule.
	CopiesServices bool
	// Validates checks each status against the CRD, which is too slow for every schedule.
	Validates bool
}

// faultRates holds the relative frequencies of faults and user actions.
type faultRates struct {
	crash, depose, wake, flaky, splitRead int
	killPod, metrics, falseFailure, skew  int
	deploy, revert, scale, zero, pause    int
	abort, approve, retry, promote        int
	steps, rewrite, strip, remove         int
	resume, policy, recreate, drift       int
	drain, nodes, outage                  int
	kubelet, restore, replace, freeze     int // out of 100 faults
	rename                                int // out of 100 faults
	lag                                   int // chance in 10 that a cache fails to advance
	quiet                                 int // events in 1000 that run the leader instead of a fault
}

func (c *Config) spec() v1alpha1.RolloutSpec {
	spec := v1alpha1.RolloutSpec{
		WorkloadRef:      v1alpha1.WorkloadReference{APIVersion: "apps/v1", Kind: "Deployment", Name: "web"},
		Steps:            c.Steps,
		Analysis:         c.Analysis,
		OnFailure:        c.OnFailure,
		DeletionPolicy:   c.DeletionPolicy,
		OnScaledToZero:   c.OnZero,
		OnStableDown:     c.OnDown,
		OnNewVersion:     c.OnNewVersion,
		ProgressDeadline: c.Deadline,
		PropagationDelay: c.Delay,
		Capacity:         &v1alpha1.Capacity{ScaleDownDelay: c.Drain},
	}
	if c.Replace {
		spec.Capacity.Type = v1alpha1.CapacityReplace
	}
	if c.Reverts {
		spec.Expedite = &v1alpha1.Expedite{RevertsWithin: v1alpha1.Duration(revertsWithin.String())}
	}
	if c.Routes > 0 {
		spec.Traffic = &v1alpha1.Traffic{OtherCallers: c.OtherCallers, RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
		if c.Sessions {
			spec.Traffic.SessionAffinity = &v1alpha1.SessionAffinity{}
		}
	}
	if c.Switched {
		spec.Traffic = &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}
	}
	if c.Preview {
		spec.Traffic.PreviewServiceName = previewName
	}
	return spec
}

// pct and pods build the weight and the replicas of a step.
func pct(n int) *intstr.IntOrString     { v := intstr.FromInt32(int32(n)); return &v }
func pods(s string) *intstr.IntOrString { v := intstr.Parse(s); return &v }
func held(d string) *v1alpha1.Gates     { return &v1alpha1.Gates{Hold: v1alpha1.Duration(d)} }
func approved(names ...string) []v1alpha1.ApprovalGate {
	var gates []v1alpha1.ApprovalGate
	for _, n := range names {
		gates = append(gates, v1alpha1.ApprovalGate{Name: n, MinApprovals: 1})
	}
	return gates
}

// stepLists returns the values of spec.steps that a schedule may start with or change to.
func (c *Config) stepLists() [][]v1alpha1.Step {
	if c.Switched {
		return switchedSteps()
	}
	hadTwoPods := []v1alpha1.ApprovalGate{{Name: "sre", MinApprovals: 2, ChangeAuthor: v1alpha1.ChangeAuthorExcluded}}
	timed := []v1alpha1.ApprovalGate{{Name: "qa", MinApprovals: 1, Ask: v1alpha1.AskImmediately, Timeout: "5m", OnTimeout: v1alpha1.HoldActionRollback}}
	if c.Routes == 0 {
		return [][]v1alpha1.Step{
			{{Weight: pct(10), Gates: held("0s")}, {Weight: pct(30), Gates: held("0s")}, {Weight: pct(30), Replicas: pods("100%"), Gates: held("0s")}},
			{{Replicas: pods("1"), Gates: held("1m")}, {Replicas: pods("50%"), Gates: held("30s")}},
			{{Replicas: pods("1")}, {Replicas: pods("2"), Gates: &v1alpha1.Gates{Approvals: approved("go")}}, {Replicas: pods("100%")}},
			{{Weight: pct(5), Gates: &v1alpha1.Gates{Hold: "20s", Approvals: hadTwoPods}}, {Weight: pct(40), Gates: &v1alpha1.Gates{Approvals: timed}}},
		}
	}
	return [][]v1alpha1.Step{
		{{Weight: pct(10), Gates: held("0s")}, {Weight: pct(50), Gates: held("0s")}, {Weight: pct(100), Gates: held("0s")}},
		{{Weight: pct(5), Gates: held("1m")}, {Weight: pct(25), Gates: held("30s")}, {Weight: pct(50), Gates: held("1m")}},
		{{Name: "preview", Replicas: pods("100%"), Gates: held("10s")}, {Name: "live", Weight: pct(100), Gates: held("1m")}},
		{{Weight: pct(20)}, {Weight: pct(50), Gates: &v1alpha1.Gates{Approvals: approved("go")}}, {Weight: pct(50), Gates: held("0s")}},
		{{Name: "a", Weight: pct(5), Gates: held("0s")}, {Name: "b", Weight: pct(30), Gates: &v1alpha1.Gates{Hold: "20s", Approvals: hadTwoPods}}, {Name: "c", Weight: pct(60), Gates: &v1alpha1.Gates{Approvals: timed}}},
		{{Name: "b", Weight: pct(10), Gates: &v1alpha1.Gates{Approvals: approved("go")}}, {Name: "a", Weight: pct(80), Gates: held("40s")}},
		{{Weight: pct(1), Replicas: pods("2"), Gates: held("10s")}, {Weight: pct(40)}},
		{{Name: "shadow", Replicas: pods("50%"), Extras: mirrored(20), Gates: held("20s")}, {Weight: pct(10), Gates: held("0s")}, {Weight: pct(50), Gates: held("0s")}},
		{{Name: "cohort", Extras: cohort("b"), Gates: held("30s")}, {Weight: pct(20), Extras: cohort("b"), Gates: held("10s")}, {Weight: pct(20), Extras: cohort("c"), Gates: held("0s")}},
		{{Name: "cohort", Replicas: pods("2"), Extras: cohort("c")}, {Weight: pct(100), Extras: cohort("c"), Gates: held("20s")}},
		nil,
	}
}

// randomConfig returns the configuration of a random schedule.
func randomConfig(rng *rand.Rand) Config {
	one := func(n int) bool { return rng.IntN(n) == 0 }
	c := Config{
		Replicas:     int32([]int{1, 2, 3, 4, 6, 10}[rng.IntN(6)]),
		Surge:        int32(rng.IntN(3)),
		HistoryLimit: []int{1, 2, 10}[rng.IntN(3)],
		Labelled:     !one(4),
		Fresh:        one(12),
		Hold:         v1alpha1.HoldAdmissionPolicy,
		PinPolicy:    !one(4),
		SplitPolicy:  !one(3),
		ExemptRevert: one(2),
		Deadline:     v1alpha1.Duration([]string{"1m", "5m", "10m"}[rng.IntN(3)]),
		Drain:        v1alpha1.Duration([]string{"0s", "10s", "30s"}[rng.IntN(3)]),
	}
	if c.Unavailable = int32(rng.IntN(2)); c.Surge == 0 {
		c.Unavailable = 1
	}
	if one(6) {
		c.Hold = v1alpha1.HoldPaused
	}
	if !one(3) {
		c.Routes = 1 + rng.IntN(2)
	}
	if one(8) {
		c.Quota = c.Replicas + c.Surge + int32(rng.IntN(int(c.Replicas)+1))
	}
	lists := c.stepLists()
	c.Steps = lists[rng.IntN(len(lists))]
	if one(2) {
		c.Analysis = &v1alpha1.Analysis{
			TemplateRefs:  []v1alpha1.TemplateReference{{Name: "golden"}},
			Timeout:       v1alpha1.Duration([]string{"2m", "30m"}[rng.IntN(2)]),
			OnTimeout:     []v1alpha1.TimeoutAction{v1alpha1.OnTimeoutHold, v1alpha1.OnTimeoutAdvance, v1alpha1.OnTimeoutRollback}[rng.IntN(3)],
			OnMissingData: []v1alpha1.HoldAction{v1alpha1.HoldActionHold, v1alpha1.HoldActionRollback}[rng.IntN(2)],
		}
	}
	if one(5) {
		c.OnFailure = v1alpha1.FailureHold
	}
	c.DeletionPolicy = []v1alpha1.DeletionPolicy{"", v1alpha1.DeletionKeepStable, v1alpha1.DeletionKeepPaused, v1alpha1.DeletionRelease}[rng.IntN(4)]
	if one(8) {
		c.OnZero = v1alpha1.ZeroPromote
	}
	if one(6) {
		c.OnDown = v1alpha1.StableDownHold
	}
	if one(10) {
		c.OtherCallers = v1alpha1.OtherCallersShared
	}
	c.Rates = randomFaultRates(rng)
	c.Preview = c.Routes > 0 && one(3)
	c.Sessions = c.Routes > 0 && one(3)
	c.PortChanges, c.Prunes = c.Routes > 0 && one(3), one(4)
	if a := c.Analysis; a != nil {
		a.OnLowTraffic = []v1alpha1.TimeoutAction{"", v1alpha1.OnTimeoutAdvance, v1alpha1.OnTimeoutHold, v1alpha1.OnTimeoutRollback}[rng.IntN(4)]
		switch rng.IntN(6) {
		case 0, 1:
			c.Few = true
		case 2:
			c.Idle = c.Routes == 0
		case 3:
			c.NoMetrics = one(2)
		case 4:
			c.BadNode = true
		}
		if one(4) {
			a.Enforcement = v1alpha1.EnforcementReport
		}
	}
	c.Tests = one(4)
	if c.Switched = one(5); c.Switched {
		c.Routes, c.OtherCallers, c.Sessions = 0, "", false
		lists = c.stepLists()
		c.Steps = lists[rng.IntN(len(lists))]
	}
	if c.Tests {
		c.Steps = tested(c.Steps)
	}
	seldom := func(most int) int {
		if one(4) {
			return 1 + rng.IntN(most)
		}
		return 0
	}
	freq := &c.Rates
	freq.kubelet, freq.restore, freq.replace, freq.freeze = seldom(40), seldom(4), seldom(8), seldom(8)
	c.Reverts, c.Outages = freq.deploy%3 == 0, freq.deploy%2 == 0 // Another random draw would invalidate the mutants' seeds.
	c.SharesConfig = freq.deploy%5 == 0
	if freq.deploy%4 == 1 {
		c.OnNewVersion = v1alpha1.NewVersionQueue
	}
	return c
}

// randomFaultRates enables a random subset of faults and user actions, so that each seed combines different ones.
func randomFaultRates(rng *rand.Rand) faultRates {
	some := func(rate int) int {
		if rng.IntN(2) == 0 {
			return 0
		}
		return 1 + rng.IntN(rate)
	}
	return faultRates{
		crash: some(40), depose: some(10), wake: 60, flaky: some(60), splitRead: some(300),
		killPod: some(20), metrics: some(8), falseFailure: some(3), skew: some(2000),
		deploy: 4 + rng.IntN(12), revert: some(8), scale: some(10), zero: some(4), pause: some(6),
		abort: some(6), approve: some(30), retry: some(10), promote: some(6),
		steps: some(6), rewrite: some(6), strip: some(4), remove: some(2),
		resume: some(4), policy: 0, recreate: some(3) / 3, drift: some(4),
		drain: some(60), nodes: some(2), outage: some(5),
		lag: rng.IntN(9), quiet: []int{0, 30, 60}[rng.IntN(3)],
	}
}
