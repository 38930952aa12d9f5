package tally

// Party is the former name of VersionSelector.
//
// Deprecated: Use [VersionSelector].
type Party = VersionSelector

// Questions is the former name of Thresholds.
//
// Deprecated: Use [Measure.Thresholds].
func (m Measure) Questions() int { return m.Thresholds() }

// Feelable is the former name of CanaryThreshold.
//
// Deprecated: Use [Measure.CanaryThreshold].
func (m Measure) Feelable(bound float64) float64 { return m.CanaryThreshold(bound) }
