package gate

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Values of fields that may be absent.
const (
	// ImpliedHold is how long a step without any gate is held when there is no analysis
	// either: an empty step must not be a step that does nothing.
	ImpliedHold = 5 * time.Minute
	// DefaultTimeout is how long a step waits for its analysis.
	DefaultTimeout = 30 * time.Minute
)

// Exposure is whom a step lets the new version meet.
type Exposure int

// The exposures.
const (
	// Nobody: there is nothing to analyse, unless a step asks for it.
	Nobody Exposure = iota
	// Partial: some requests, so there is a stable version to compare with.
	Partial
	// Everybody: only the past is left to compare with.
	Everybody
)

// Terms are what a step waits for, with what the spec leaves out filled in.
type Terms struct {
	Hold time.Duration
	// Ungated says why the step is held though nobody wrote that; empty where somebody did.
	Ungated string

	// Require is the verdict that the step needs, empty where it needs none.
	Require v1alpha1.RequiredVerdict
	// AwaitPass is how long a step that needs no Pass waits for one.
	AwaitPass time.Duration
	Timeout   time.Duration
	OnTimeout v1alpha1.TimeoutAction
	// OnLowTraffic is for a canary that gets too few requests for the verdict.
	OnLowTraffic  v1alpha1.TimeoutAction
	OnMissingData v1alpha1.HoldAction

	Jobs      []v1alpha1.JobGate
	Approvals []v1alpha1.ApprovalGate
}

// TermsOf are the terms of a step with gates, which may be nil, in a Rollout with an
// analysis, which may be nil, too.
func TermsOf(gates *v1alpha1.Gates, analysis *v1alpha1.Analysis, exposure Exposure) Terms {
	var t Terms
	var written *v1alpha1.AnalysisGate
	if gates != nil {
		t.Hold, t.Jobs, t.Approvals, written = gates.Hold.Or(0), gates.Jobs, gates.Approvals, gates.Analysis
	}
	enforced := analysis != nil && !analysis.Reports()
	if enforced && (written != nil || exposure != Nobody) {
		implied, one := v1alpha1.RequireNoFailure, cmp.Or(written, &v1alpha1.AnalysisGate{})
		if exposure == Partial {
			implied = v1alpha1.RequirePass
		}
		t.Require = cmp.Or(one.Require, implied)
		t.Timeout = one.Timeout.Or(analysis.Timeout.Or(DefaultTimeout))
		t.OnTimeout = cmp.Or(one.OnTimeout, analysis.OnTimeout, v1alpha1.OnTimeoutHold)
		t.OnLowTraffic = cmp.Or(one.OnLowTraffic, analysis.OnLowTraffic, v1alpha1.OnTimeoutAdvance)
		t.OnMissingData = analysis.OnMissingData
		if exposure == Everybody && one.Require == "" {
			t.AwaitPass = min(ImpliedHold, t.Timeout)
		}
	}
	if t.Require == "" && (gates == nil || gates.Hold == "" && len(gates.Jobs) == 0 && len(gates.Approvals) == 0) {
		t.Hold, t.Ungated = ImpliedHold, "the step has no gates and there is no analysis"
		if analysis.Reports() {
			t.Ungated = "the step has no gates and the analysis only reports"
		}
	}
	return t
}
