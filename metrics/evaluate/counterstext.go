package evaluate

import (
	"fmt"
	"strings"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/metrics/internal/counters"
	"github.com/weir-dev/weir/metrics/internal/format"
)

const (
	onlySideBySide = "counters are compared only while both versions serve"
	// maxListedCounters is the number of counters that a message names.
	maxListedCounters = 3
)

// uncompared adds a notice to an outcome without data, because the release may go on.
func uncompared(o outcome) outcome { return o.noticing("MissingCounters", "not compared: "+o.message) }

// countersReport groups the findings of a Counters metric by their effect.
type countersReport struct {
	*counters.Result
	// holding need a decision, and harmful would if they could. suspected may yet become either.
	holding, harmful, suspected, inOnePod, others []counters.Finding
	// isOverdue is true if the release may soon go on despite a suspicion.
	isOverdue bool
}

// describe returns o with its message and notices. Their subjects are fixed, because outsiders may name counters.
func (r countersReport) describe(o outcome) outcome {
	switch {
	case len(r.holding) > 0:
		o.message = listRates(r.holding)
	case len(r.harmful) > 0:
		o.message = listRates(r.harmful[:1])
	case len(r.suspected) > 0:
		o.message = "not proven so far: " + listRates(r.suspected)
	case len(r.inOnePod) > 0:
		o.message = "in only one pod: " + listRates(r.inOnePod)
	case r.IsFull:
		o.message = fmt.Sprintf("no harm found in the first %d counters: use counters.ignore to make room for the others", counters.MaxCounters)
	case r.Counters == 0:
		o.message = "no counters to compare yet"
	default:
		o.message = fmt.Sprintf("no harm found in the counters (%d compared)", r.Counters)
	}
	if len(r.harmful) > 0 {
		o = o.noticing("HarmfulCounters", listRates(r.harmful))
	}
	if len(r.inOnePod) > 0 {
		o = o.noticing("CountersOfOnePod", "in only one pod: "+listRates(r.inOnePod))
	}
	if len(r.suspected) > 0 && r.isOverdue {
		o = o.noticing("SuspectedCounters", "not proven: "+listRates(r.suspected))
	}
	if len(r.others) > 0 {
		o = o.noticing("ChangedCounters", listRates(r.others))
	}
	if len(r.IdleWork) > 0 {
		o = o.noticing("IdleCounters", "counters.work shows nothing, because neither version has counted "+plaintext.List(r.IdleWork, maxListedCounters))
	}
	return o
}

// listRates describes the first findings.
func listRates(findings []counters.Finding) string {
	var parts []string
	layout := "%s: %s a minute per pod on the canary, %s on stable"
	for _, f := range findings[:min(len(findings), maxListedCounters)] {
		parts = append(parts, fmt.Sprintf(layout, f.Name, format.Significant(f.Canary, 2), format.Significant(f.Stable, 2)))
		layout = "%s: %s instead of %s"
	}
	return strings.Join(parts, "; ")
}
