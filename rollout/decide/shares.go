package decide

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// unknownShare is shown as the accepted share if Weir cannot tell what the data plane has.
const unknownShare = "unknown"

// shares returns the recorded exposure with the configured and accepted shares as they are now.
func (d *description) shares() v1alpha1.ExposureStatus {
	x, r, problem := d.st.Exposure, d.in.Route, d.routeProblem()
	x.Message = ""
	switch {
	case d.stateful:
		updated := int64(d.canary.orEmpty().Pods)
		x.Configured = v1alpha1.FormatWeight(int32(updated * int64(v1alpha1.FullWeight) / int64(max(d.in.Target.Replicas, 1))))
		x.Accepted = x.Configured
	case r == nil && !d.routed, d.stage.UnderWay() && d.hasReplacedPods():
		share := int32(int64(d.available) * int64(v1alpha1.FullWeight) / int64(max(availableIn(d.groups), 1)))
		if d.switched {
			share = d.switchedWeight(share)
		}
		x.Configured = v1alpha1.FormatWeight(share)
		x.Accepted = x.Configured
	case r == nil, len(r.Routes) == 0 && len(d.in.Problems) > 0:
		x.Configured, x.Accepted, x.Message = "", unknownShare, "Weir cannot read the routes"
	default:
		x.Configured = v1alpha1.FormatWeight(d.effectiveWeight(r.Weight, d.available))
		if d.delay > 0 && d.pinsAll && (d.stage == v1alpha1.StageAdopting || d.stage == v1alpha1.StageRollingBack || d.isRolling()) {
			// For minutes, the user's Services select the canary, too.
			behind := d.switchedWeight(d.available * v1alpha1.FullWeight / max(d.available+d.stablePods(), 1))
			x.Configured = v1alpha1.FormatWeight(r.Weight + (v1alpha1.FullWeight-r.Weight)*behind/v1alpha1.FullWeight)
		}
		if r.Extras != "" {
			x.Configured += d.rulesSuffix()
		}
		switch {
		case problem != nil:
			x.Accepted, x.Message = unknownShare, problem.Message
		case !r.Accepted && x.Accepted == "" && !r.Unannounced:
			x.Message = r.Message // It stays empty until the data plane has answered once.
		case !r.Accepted:
			x.Accepted, x.Message = unknownShare, r.Message
		case r.Unconfirmed != "":
			x.Accepted, x.Message = unknownShare, r.Unconfirmed
		default:
			x.Accepted = x.Configured
		}
	}
	if d.fallback() == fallbackCanary && !slices.ContainsFunc(d.userServices, func(b *Backend) bool { return b.Seen != d.st.Record.StandIn }) {
		x.Accepted = v1alpha1.FormatWeight(v1alpha1.FullWeight) // Both backends select the canary.
	}
	x.Message = words.Clip(x.Message, maxMessage)
	return x
}

// hasStaleShares reports whether the status shows outdated shares during a potentially long wait.
func (d *description) hasStaleShares() bool {
	if c := d.canary; d.stateful && c != nil {
		return c.Size != d.st.Canary.Replicas && !d.stage.GoesUp() || c.Available != d.st.Canary.AvailableReplicas ||
			d.waiting.Reason != WaitPods && d.shares().Configured != d.st.Exposure.Configured
	}
	if !d.stage.GoesUp() {
		return false
	}

	lasts := d.st.Release.VerifiedAt != nil || d.isBanned() || d.waitsFor(WaitRejected, WaitProblem, WaitPaused, WaitTemplate)
	was, is := d.st.Exposure, d.shares()

	switch {
	case d.routed:
	case d.st.Record.Lowered: // The status update of a decrease precedes the writes to Services and pods.
		return was.Configured != is.Configured
	default:
		return d.switched && lasts && was.Configured != is.Configured
	}

	if !lasts {
		return false
	}
	if d.sharedCallers && !d.in.Fresh { // The caches do not have the endpoints of the user's Services.
		podsChanged := d.st.Canary.AvailableReplicas != d.available || d.st.Stable.AvailableReplicas != d.stablePods()
		rewritten := d.in.Route != nil && d.in.Route.Weight != d.st.Record.DesiredWeight
		// The status update of a decrease precedes the write to the route, and so has the old share.
		decreased := d.st.Release.VerifiedAt == nil && was.Accepted != "" && was.Configured != is.Configured
		return podsChanged || rewritten || decreased || (was.Accepted == unknownShare) != (is.Accepted == unknownShare)
	}
	return was.Accepted != "" && (was.Configured != is.Configured || was.Accepted != is.Accepted) || d.waiting.Reason == WaitRejected && was.Message != is.Message
}

// effectiveWeight returns the canary's actual share of the routed traffic. If otherCallers is Shared,
// the stable backend includes the canary's pods; the Service with the fewest other pods counts.
func (o *observation) effectiveWeight(weight, pods int32) int32 {
	if !o.sharedCallers || pods == 0 {
		return weight
	}
	others := int32(0)
	for _, b := range o.userServices {
		if !b.Beside && b.ReadyOthers > 0 && (others == 0 || b.ReadyOthers < others) {
			others = b.ReadyOthers
		}
	}
	others = cmp.Or(others, o.stablePods())
	return weight + int32(int64(v1alpha1.FullWeight-weight)*int64(pods)/int64(pods+others))
}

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
	case m.Total < 100, m.IncludesUnrouted && o.stableAvailable == 0, o.isExplainedByBypass(m, weight):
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
