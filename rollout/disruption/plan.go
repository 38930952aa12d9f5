package disruption

import (
	"maps"
	"slices"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// ConditionType is the condition of a budget while Weir discounts pods.
const ConditionType = "weir.dev/ExtraPodsDiscounted"

const (
	// longLease is for the extra pods. They stay discounted through an outage of Weir.
	longLease = 20 * time.Minute
	// shortLease is for a pod that is discounted in place of a missing one. Without Weir, that must end soon.
	shortLease = 4 * time.Minute
	// clockSkew tells the entries apart: one that lies no further ahead is an eviction.
	clockSkew = time.Minute
	// evictionTimeout is how long Kubernetes keeps an entry after its time.
	evictionTimeout = 2 * time.Minute
	// maxDiscounted leaves room for evictions. The Eviction API refuses all if a budget has over 2,000 entries.
	maxDiscounted = 1500

	// RenewalInterval is how often a budget with [ConditionType] needs a new plan, so that no lease runs out.
	RenewalInterval = 45 * time.Second
)

// NeedsPlan reports whether [Plan] may change a budget. It needs no pods.
func NeedsPlan(budget *policyv1.PodDisruptionBudget, releases []Release) bool {
	return IsDiscounting(&budget.Status) || isTooLoose(budget, releases)
}

// isTooLoose reports whether a budget allows more evictions than between releases, or that of all pods of a version.
func isTooLoose(budget *policyv1.PodDisruptionBudget, releases []Release) bool {
	spared := budget.Status.ExpectedPods - budget.Status.DesiredHealthy
	mayGo := func(s Set) bool { return s.keepsOnePod() && s.Size <= spared }

	return surplus(budget, releases) > 0 || slices.ContainsFunc(releases, func(r Release) bool { return slices.ContainsFunc(r.Sets, mayGo) })
}

// IsDiscounting reports whether a status has the condition [ConditionType].
func IsDiscounting(status *policyv1.PodDisruptionBudgetStatus) bool {
	return meta.FindStatusCondition(status.Conditions, ConditionType) != nil
}

// Plan returns the status that a budget should have, or nil if it needs no change. The pods are all that the budget
// selects, in a fixed order, and must have been read after it. The result never allows more evictions than the budget
// does: only Kubernetes raises that number.
func Plan(now time.Time, budget *policyv1.PodDisruptionBudget, releases []Release, pods []Pod) *policyv1.PodDisruptionBudgetStatus {
	old := &budget.Status
	evictions, current := splitEntries(now, old.DisruptedPods)
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod Pod) bool {
		at, isEvicted := evictions[pod.Name]
		return isEvicted && now.Sub(at.Time) < evictionTimeout
	})

	wanted := discounts(now, budget, releases, pods)
	isNeeded := isTooLoose(budget, releases)
	if isNeeded == IsDiscounting(old) && maps.EqualFunc(current, wanted, isLeaseCurrent) && !hasUncountedEviction(old) {
		return nil
	}

	status := old.DeepCopy()
	status.DisruptedPods = evictions
	for name, lease := range wanted {
		status.DisruptedPods[name] = metav1.NewTime(now.Add(lease))
	}

	var healthy int32
	for _, pod := range pods {
		if pod.IsReady && wanted[pod.Name] == 0 {
			healthy++
		}
	}

	// Before Kubernetes raises the number, no eviction may pass: the policy would not notice it in that update.
	if healthy > old.DesiredHealthy+old.DisruptionsAllowed {
		healthy = old.DesiredHealthy
	}

	// With these two in step, the policy admits the next update by Kubernetes.
	status.CurrentHealthy = healthy
	status.DisruptionsAllowed = max(0, status.CurrentHealthy-old.DesiredHealthy)

	setCondition(now, status, isNeeded)

	return status
}

// splitEntries returns the entries of the Eviction API, and the time that is left of Weir's.
func splitEntries(now time.Time, entries map[string]metav1.Time) (evictions map[string]metav1.Time, own leases) {
	evictions, own = map[string]metav1.Time{}, leases{}
	for name, at := range entries {
		if left := at.Sub(now); left > clockSkew {
			own[name] = left
		} else {
			evictions[name] = at
		}
	}

	return evictions, own
}

func isLeaseCurrent(left, full time.Duration) bool { return left > full/2 && left <= full+clockSkew }

// hasUncountedEviction reports whether the policy may be keeping Kubernetes from updating a status.
func hasUncountedEviction(s *policyv1.PodDisruptionBudgetStatus) bool {
	return IsDiscounting(s) && s.ExpectedPods > 0 && s.DisruptionsAllowed < s.CurrentHealthy-s.DesiredHealthy
}

func setCondition(now time.Time, status *policyv1.PodDisruptionBudgetStatus, isNeeded bool) {
	if !isNeeded {
		meta.RemoveStatusCondition(&status.Conditions, ConditionType)
		return
	}

	meta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type:               ConditionType,
		Status:             metav1.ConditionTrue,
		Reason:             "Releasing",
		Message:            "Weir lists running pods in disruptedPods, so that the extra pods of a release allow no more evictions.",
		LastTransitionTime: metav1.NewTime(now),
	})
}

// discounts returns the pods to discount, with the length of their leases.
func discounts(now time.Time, budget *policyv1.PodDisruptionBudget, releases []Release, pods []Pod) leases {
	extra, found := surplus(budget, releases), leases{}
	if !isTooLoose(budget, releases) {
		return found
	}

	// excess is how many more evictions the budget would allow now than between releases.
	excess := -extraDesired(budget, releases)
	var mainReady, otherReady, otherStarting []Pod
	for i := range releases {
		r := &releases[i]
		excess += r.extraReady(now, pods)
		mainReady = append(mainReady, r.podsWhere(pods, func(s Set, p Pod) bool { return s.IsMain && p.IsReady })...)
		otherReady = append(otherReady, r.podsWhere(pods, func(s Set, p Pod) bool { return !s.IsMain && p.IsReady })...)
		otherStarting = append(otherStarting, r.podsWhere(pods, func(s Set, p Pod) bool { return !s.IsMain && !p.IsReady })...)
	}

	excess = max(excess, excessForLastPods(now, budget, releases, pods))

	// A starting pod is discounted ahead of time, because Weir may be down when it becomes ready.
	ready := found.add(otherReady, min(extra, excess), longLease)
	found.add(otherStarting, extra-ready, longLease)
	found.add(otherStarting, maxDiscounted, shortLease)
	found.add(slices.Concat(otherReady, mainReady), excess-ready, shortLease)

	return found
}

// excessForLastPods returns how many pods to discount, so that no version with a share of the traffic loses all of its own.
func excessForLastPods(now time.Time, budget *policyv1.PodDisruptionBudget, releases []Release, pods []Pod) (excess int32) {
	allowed := -budget.Status.DesiredHealthy
	for _, pod := range pods {
		if pod.IsReady {
			allowed++
		}
	}

	for _, release := range releases {
		for _, set := range release.Sets {
			if set.keepsOnePod() {
				_, down := set.count(now, pods)
				excess = max(excess, allowed-(set.Size-1-down))
			}
		}
	}

	return excess
}

// leases has the time for which each pod is discounted.
type leases map[string]time.Duration

// add discounts up to limit more pods, and returns their number.
func (l leases) add(pods []Pod, limit int32, length time.Duration) (added int32) {
	for _, pod := range pods {
		if added < limit && l[pod.Name] == 0 && len(l) < maxDiscounted {
			l[pod.Name] = length
			added++
		}
	}

	return added
}

// surplus returns how many more evictions a budget allows than between releases, once all pods are ready.
func surplus(budget *policyv1.PodDisruptionBudget, releases []Release) int32 {
	if budget.Spec.MinAvailable == nil && budget.Spec.MaxUnavailable == nil {
		return 0 // It allows no eviction.
	}

	pods := -extraDesired(budget, releases)
	for i := range releases {
		pods += releases[i].extraPods()
	}

	return pods
}

// extraDesired returns how many more healthy pods a budget asks for than between releases.
func extraDesired(budget *policyv1.PodDisruptionBudget, releases []Release) int32 {
	var scale int32
	for i := range releases {
		scale += releases[i].extraScale()
	}

	expected := max(budget.Status.ExpectedPods, scale)

	return desiredHealthy(&budget.Spec, expected) - desiredHealthy(&budget.Spec, expected-scale)
}

// desiredHealthy returns how many of the expected pods a budget asks for, as the disruption controller computes it.
func desiredHealthy(spec *policyv1.PodDisruptionBudgetSpec, expected int32) int32 {
	if spec.MaxUnavailable != nil {
		return max(0, expected-scaled(spec.MaxUnavailable, expected))
	}

	return scaled(spec.MinAvailable, expected)
}

// scaled resolves a number or a percentage, and rounds up.
func scaled(value *intstr.IntOrString, total int32) int32 {
	n, _ := intstr.GetScaledValueFromIntOrPercent(value, int(total), true) // The API server has validated it.
	return int32(n)
}
