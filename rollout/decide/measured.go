package decide

import (
	"fmt"
	"math"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// unmeasuredText is what a step waits for while the query of its share fails.
const unmeasuredText = "the share of traffic, which is not measured because its query fails"

// shareOff returns a message if the measured share does not fit the weight, or if its query has failed.
//
// It skips the check with matches or mirrors, which add to the weight, and with session affinity, where
// the weight is a share of users instead of requests.
func (o *observation) shareOff(m *Measured) string {
	weight, rules := o.allowed()
	known := o.routed && isPartial(weight) && rules == "" && !o.sessions
	switch {
	case !known || m.Start.Before(o.st.Release.VerifiedAt.Time):
		return ""
	case m.Failed:
		return unmeasuredText
	case m.Total < 100, m.IncludesUnrouted && o.stableAvailable == 0:
		return ""
	case o.stableAvailable > 0:
		weight = o.effectiveWeight(weight, o.available)
	}
	if m.fits(float64(weight)/float64(v1alpha1.FullWeight), float64(o.available)/float64(max(1, o.available+o.stableAvailable))) {
		return ""
	}
	return fmt.Sprintf("the measured share to be %s, it is %s", v1alpha1.FormatWeight(weight), v1alpha1.FormatWeight(m.weight()))
}

// weight returns the share in parts per 10,000. Total must be positive.
func (m *Measured) weight() int32 { return int32(m.Canary * int64(v1alpha1.FullWeight) / m.Total) }

// fits reports whether the counts are plausible for a canary with the given shares of the route and of the pods.
func (m *Measured) fits(want, pods float64) bool {
	noise := func(p float64) float64 { return math.Sqrt(p * (1 - p) / float64(m.Total)) }
	margin := 5*noise(want) + want/10
	least, most := want-margin, want+margin
	if m.IncludesUnrouted && m.Canary > 0 {
		least = 0 // Any number of requests may go straight to the stable version.
	}
	if m.ByPods {
		// Some requests reach every pod alike, such as a load balancer's health checks. Pods are also
		// scraped at different times and omit requests that hang, so allow twice the odds.
		p := max(want, pods)
		p = 2 * p / (1 + p)
		most = max(most, p+3*noise(p))
	}
	got := float64(m.Canary) / float64(m.Total)
	return least <= got && got <= most
}
