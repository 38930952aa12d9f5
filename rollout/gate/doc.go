// Package gate evaluates the gates of a step: soak time, analysis, smoke tests and approvals.
//
// It is pure, and knows neither routes nor pods. Fill in a [Step] and call [Step.Evaluate]:
//
//	terms := gate.TermsOf(step.Gates, spec.Analysis, gate.Partial)
//	standing := (&gate.Step{Terms: terms, Now: now, Since: verified, ...}).Evaluate()
//
// A step ends when all gates have passed, and the release fails if any gate fails. By default, approvals
// are requested after the other gates have passed.
package gate
