package gate

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	// ImpliedHold is the soak time of a step without gates or analysis, which would otherwise end at once.
	ImpliedHold = 5 * time.Minute
	// DefaultTimeout is how long a step waits for its analysis.
	DefaultTimeout = 30 * time.Minute
	// defaultPatience is the longest that a step with little traffic plans to wait for a Pass. One without traffic ends
	// after ImpliedHold, so a longer wait would make a release much slower for having a few more requests.
	defaultPatience = 10 * time.Minute
)

// Exposure is how much traffic a step sends to the canary.
type Exposure int

const (
	// Nobody means no traffic. The analysis is required only if the step asks for it.
	Nobody Exposure = iota
	// Partial means some traffic, so the canary can be compared with stable.
	Partial
	// Everybody means all traffic, so the canary can be compared only with the past.
	Everybody
)

// Terms are the gates of a step with defaults applied.
type Terms struct {
	Hold time.Duration
	// Ungated explains an implied soak time. It is empty if the spec sets the soak time.
	Ungated string
	// ReliesOnAnalysis is true if the step has no other gate.
	ReliesOnAnalysis bool

	// IsEnforced is true if there is an analysis that does more than report.
	IsEnforced bool
	// Require is the verdict that the step needs, or empty for none.
	Require v1alpha1.RequiredVerdict
	// AwaitPass is how long a step that needs no Pass waits for one.
	AwaitPass time.Duration
	Timeout   time.Duration
	OnTimeout v1alpha1.TimeoutAction
	// OnLowTraffic is for a canary that gets too few requests for the verdict within Patience.
	OnLowTraffic  v1alpha1.TimeoutAction
	Patience      time.Duration
	OnMissingData v1alpha1.HoldAction
	// NeedsSamples is true if the step may not end while the canary has no samples, and NeedsUsers if the canary must
	// also have served users. See [Terms.OfCanary].
	NeedsSamples, NeedsUsers bool

	// written has the settings that the step or the analysis sets itself.
	written v1alpha1.AnalysisGate

	Jobs      []v1alpha1.JobGate
	Approvals []v1alpha1.ApprovalGate
}

// TermsOf returns the terms of a step. Both gates and analysis may be nil.
func TermsOf(gates *v1alpha1.Gates, analysis *v1alpha1.Analysis, exposure Exposure) Terms {
	var t Terms
	var written *v1alpha1.AnalysisGate
	if gates != nil {
		t.Hold, t.Jobs, t.Approvals, written = gates.Hold.Or(0), gates.Jobs, gates.Approvals, gates.Analysis
	}
	t.IsEnforced = analysis != nil && !analysis.Reports()
	if t.IsEnforced && (written != nil || exposure != Nobody) {
		implied, item := v1alpha1.RequireNoFailure, cmp.Or(written, &v1alpha1.AnalysisGate{})
		if exposure == Partial {
			implied = v1alpha1.RequirePass
		}
		t.written.Timeout = cmp.Or(item.Timeout, analysis.Timeout)
		t.written.OnLowTraffic = cmp.Or(item.OnLowTraffic, analysis.OnLowTraffic)

		t.Require = cmp.Or(item.Require, implied)
		t.Timeout = t.written.Timeout.Or(DefaultTimeout)
		t.Patience = t.Timeout
		t.OnTimeout = cmp.Or(item.OnTimeout, analysis.OnTimeout, v1alpha1.OnTimeoutHold)
		t.OnLowTraffic = cmp.Or(t.written.OnLowTraffic, v1alpha1.OnTimeoutAdvance)
		t.OnMissingData = analysis.OnMissingData
		if exposure == Everybody && item.Require == "" {
			t.AwaitPass = min(ImpliedHold, t.Timeout)
		}
	}
	hasGates := gates != nil && (gates.Hold != "" || len(gates.Jobs) > 0 || len(gates.Approvals) > 0)
	t.ReliesOnAnalysis = t.Require != "" && !hasGates
	if t.Require == "" && !hasGates {
		t.Hold, t.Ungated = ImpliedHold, "the step has no gates and there is no analysis"
		if analysis.Reports() {
			t.Ungated = "the step has no gates and the analysis only reports"
		}
	}
	return t
}

// Canary describes the new version of a Rollout in one step.
type Canary struct {
	HasPods bool
	// IsLastChance is true if users reach the version in this step, and no later one would keep any of them from it.
	IsLastChance bool
}

// OfCanary returns t with what only the steps of a Rollout ask for. analysis is the one that was given to [TermsOf].
func (t Terms) OfCanary(analysis *v1alpha1.Analysis, c Canary) Terms {
	if !t.IsEnforced {
		return t
	}

	t.NeedsSamples = c.HasPods
	if t.Require == "" {
		t.Timeout = analysis.Timeout.Or(DefaultTimeout)
		t.OnMissingData = analysis.OnMissingData
		return t
	}

	if t.written.Timeout == "" && t.OnLowTraffic == v1alpha1.OnTimeoutAdvance {
		t.Patience = defaultPatience
	}

	// With Hold or Rollback, a step that needs a Pass cannot end without users anyway, and has to time out.
	isDecidedByUser := t.written.OnLowTraffic == v1alpha1.OnTimeoutAdvance || t.written.OnLowTraffic != "" && t.Require == v1alpha1.RequirePass
	t.NeedsUsers = c.IsLastChance && !isDecidedByUser

	return t
}

// WithoutAnalysis returns t for a step that waits for nothing that metrics show.
func (t Terms) WithoutAnalysis() Terms {
	t.Require = ""
	t.NeedsSamples = false
	t.NeedsUsers = false

	return t
}

// UsesAnalysis reports whether the step waits for anything that metrics show.
func (t Terms) UsesAnalysis() bool { return t.Require != "" || t.NeedsSamples }

// NeedsClock reports whether the step has a gate that counts from the time at which its exposure is verified.
func (t Terms) NeedsClock() bool { return t.Hold > 0 || t.UsesAnalysis() || len(t.Jobs) > 0 }
