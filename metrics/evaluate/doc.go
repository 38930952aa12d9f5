// Package evaluate turns the metrics of analysis templates into a verdict.
//
// A verdict depends on no stored state. It is computed from the raw samples since the canary was first
// exposed, and from query results on a fixed time grid, so a restarted controller reaches the same
// verdict at the same time. Sums of older samples are cached only to avoid reading them again.
//
// # Structure
//
// Package feed owns all queries, and hands their results over as evidence. The rest of this package has no source,
// context or lock. Each aspect of a metric that counts events is a check in checks.go, and combine.go has the rule
// by which one of their findings prevails. An excuse, such as a shared outage, belongs in the check that it excuses.
//
// # What a verdict means
//
//   - Fail: the version is significantly worse than the stable version, beyond the
//     tolerance, or a Ratio is significantly above its limit. By default, at most 1% of
//     good releases fail this way, across all metrics and evaluations. If the stable
//     version has no traffic, the canary is compared with its history. A Condition fails
//     if failAfter of its last outOf values are bad.
//   - NoData: the source is unavailable, its samples are stale, or a result is not a number.
//   - Inconclusive: the data is valid, but too sparse to reveal a failure. Either version
//     may lack requests, or a Condition may have fewer than failAfter values.
//   - NoFailure: the data is valid, with too little evidence for either Fail or Pass.
//   - Pass: there is evidence that the version is good.
//
// The list goes from worst to best. The worst verdict of the required metrics wins. Advisory metrics are
// only displayed. A Neighbors metric counts only if it fails, and a Counters metric only if it needs a person.
// If no other metric is required, the verdict is Pass with NoControl, which is no evidence.
//
// A stable version that fails requests is a standard only for failed requests, so the other comparisons then count as
// advisory (standard.go). The same holds for the version that a revert replaces, and a revert has no limits (revert.go).
//
// A step's verdict uses the samples since its exposure was verified. In a comparison, earlier steps add
// to the evidence for a pass.
package evaluate
