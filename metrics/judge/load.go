package judge

// Load describes the requests per canary pod. Busy pods are slower, so the latency of stable pods with less
// load is no fair control.
type Load int

// Loads of a canary. Each one after EqualLoad is clearly more than the stable pods have at the same time.
const (
	// EqualLoad is at most that of the stable pods.
	EqualLoad Load = iota
	// UsualLoad is at most that of the past. The canary must be worse than the past, too.
	UsualLoad
	// HighLoad is a little above that of the past, which counts with the allowance for drift.
	HighLoad
	// Overload is far above that of the past. The canary can pass, but not fail.
	Overload
)

// LoadOf returns the Load of canary pods that are busier than the stable pods, given their events per pod and
// those of the past.
func LoadOf(now, past float64) Load {
	// At half utilization, 5% more load costs the default tolerance, and 25% the allowance for drift.
	switch {
	case now <= 1.05*past:
		return UsualLoad
	case now <= 1.25*past:
		return HighLoad
	}
	return Overload
}

// control returns the counts that the stable version would have at the canary's load.
func (e *Experiment) control(p Pair) []Counts {
	if p.Load == EqualLoad || e.historical == nil {
		return p.Stable
	}
	control := make([]Counts, len(p.Stable))
	for q, c := range p.Stable {
		past := &e.historical.thresholds[q]
		share := past.share
		if p.Load == UsualLoad {
			share = past.upperBound()
		}
		control[q] = Counts{Bad: max(c.Bad, min(1, share)*c.Total), Total: c.Total}
	}
	return control
}
