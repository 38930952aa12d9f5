package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// This file keeps status.record.propagation. A time is recorded only when live reads show a change as
// confirmed, so a crash or a takeover can lengthen a wait, but never shorten it.

// Values in the record. Weights and backends have no value until a release changes them.
const (
	backendsAdded   = "Added"
	backendsPartial = "Partial"
	backendsRemoved = "Removed"
	weightsUnknown  = "Unknown"
)

// PropagationDelay returns the delay that applies to a Rollout. Its default follows the stored status,
// because no wait would ever end with an older CRD, which drops the record.
func PropagationDelay(rollout *v1alpha1.Rollout) time.Duration {
	return rollout.Spec.PropagationDelayBehind(rollout.Status.Traffic.LoadBalancer)
}

// observePropagation derives the record that fits the input.
func (d *draft) observePropagation() {
	if d.delay == 0 {
		return
	}
	was := cmp.Or(d.old.Record.Propagation, &v1alpha1.Propagation{})
	d.propagation = v1alpha1.Propagation{Services: d.observeSelectors(was), Pods: d.observePods(was)}
	r := d.in.Route
	if r == nil {
		return
	}
	switch {
	case r.Split && r.Unsplit:
		d.propagation.Backends.Value = backendsPartial
	case r.Split:
		d.propagation.Backends = d.observeState(was.Backends, backendsAdded, r.Accepted)
	case was.Backends.Value != "":
		d.propagation.Backends = d.observeState(was.Backends, backendsRemoved, r.Processed)
	}
	if r.exposes() || was.Weights.Value != "" || r.Split && d.old.Record.Propagation == nil {
		value := fmt.Sprintf("%d-%d/%s/%t/%t", r.LowestWeight, r.Weight, r.Extras, r.Extras != "" && r.Whole, r.Stray)
		d.propagation.Weights = d.observeState(was.Weights, value, r.Processed && !r.mayBeRaised(&d.st.Record))
	}
}

func (o *observation) observeState(was v1alpha1.ObservedState, value string, isConfirmed bool) v1alpha1.ObservedState {
	if was.Value != value {
		was = v1alpha1.ObservedState{Value: value}
	}
	if was.Since == nil && isConfirmed {
		was.Since = micro(o.in.Now)
	}
	return was
}

// observeSelectors leaves out a user's Service for as long as it has selected only stable pods.
func (o *observation) observeSelectors(record *v1alpha1.Propagation) []v1alpha1.ObservedSelector {
	var all []v1alpha1.ObservedSelector
	mayServe := o.available > 0 || o.canary.wantsPods() // A pod can become ready before a pin lands.
	for i := range o.in.Backends {
		b, stable := &o.in.Backends[i], o.old.Stable.Revision
		was := selectorIn(record, b.Name)
		found := was.Name != ""
		isShared := !o.pinsAll && !b.Apart // It may still have a pin from an earlier push, whose removal takes time.
		isUnchanged := b.Revision == stable && (!isShared || !mayServe) || b.Revision == "" && (isShared || !mayServe)
		switch {
		case !b.Exists && found && !b.Canary: // The caches omit unpinned Services.
			all = append(all, was)
			continue
		case !b.Exists, b.Canary && b.Beside, !b.Canary && !found && isUnchanged:
			continue
		case !b.Canary && !found:
			was.Value, was.Kept = stable, stable
		}
		was.Name = b.Name
		all = append(all, o.observeSelector(was, cmp.Or(b.Revision, both), b.Seen == b.Revision))
	}
	return all
}

func (o *observation) observeSelector(was v1alpha1.ObservedSelector, value string, isConfirmed bool) v1alpha1.ObservedSelector {
	now := was
	if now.ObservedState = o.observeState(was.ObservedState, value, isConfirmed); value == was.Value {
		return now
	}
	if now.Kept = value; value == both {
		now.Kept = was.Value
	}
	if !o.hasCome(o.selectedAt(was, now.Kept)) {
		now.Kept = ""
	}
	return now
}

// recordPin records a pin that takes pods from a Service before it is written, because another writer may
// undo it before the next read.
func (d *draft) recordPin(service, revision string) {
	if d.delay == 0 || selectsAll(revision) {
		return
	}
	all := d.propagation.Services
	if i := slices.IndexFunc(all, func(s v1alpha1.ObservedSelector) bool { return s.Name == service }); i >= 0 {
		all[i] = d.observeSelector(all[i], revision, false)
	} else if revision != d.old.Stable.Revision {
		d.propagation.Services = append(all, d.observeSelector(v1alpha1.ObservedSelector{Name: service}, revision, false))
	}
}

// observePods ignores a pod that fails and returns, or flapping pods would prolong a wait forever.
func (o *observation) observePods(record *v1alpha1.Propagation) []v1alpha1.ObservedPods {
	var all []v1alpha1.ObservedPods
	for _, g := range o.groups {
		pods := podsIn(record, g.Hash)
		most := min(max(pods.Available, g.Available), g.Size)
		switch isSmallChange := fewOf*max(most-pods.Available, pods.Available-most) < pods.Available; {
		case g.Available == 0 || g.Size == 0:
			continue
		case most == pods.Available, isSmallChange && most < g.Size: // Not every pod is worth a status update.
		case most < pods.Available:
			if pods.Kept = min(pods.Kept, most); !o.keepsMostPods(pods) {
				pods.Available = most
			}
		case isSmallChange && g.Hash == o.old.Canary.Revision: // An autoscaler must not keep restarting the wait.
		case o.old.Record.Propagation == nil && g.ByWorkload:
			pods = v1alpha1.ObservedPods{Revision: g.Hash, Available: most}
		default:
			pods = v1alpha1.ObservedPods{Revision: g.Hash, Available: most, Since: micro(o.in.Now), Kept: min(most, o.countInUse(pods))}
		}
		all = append(all, pods)
	}
	return all
}

func selectorIn(record *v1alpha1.Propagation, name string) v1alpha1.ObservedSelector {
	return find(record.Services, func(s v1alpha1.ObservedSelector) bool { return s.Name == name })
}

func podsIn(record *v1alpha1.Propagation, revision string) v1alpha1.ObservedPods {
	return find(record.Pods, func(p v1alpha1.ObservedPods) bool { return p.Revision == revision })
}

// forgetWeights restarts the time of the weights before a decrease, which may undo an increase that no
// status has recorded.
func (d *draft) forgetWeights() {
	was := d.st.Record.Propagation
	if was == nil || d.delay == 0 || d.in.Route == nil {
		return
	}
	if hadPods := podsIn(was, d.st.Canary.Revision).Revision != ""; was.Backends.Value != "" && (hadPods || was.Weights.Value != "") {
		now := *was
		now.Weights = v1alpha1.ObservedState{Value: weightsUnknown}
		d.edit().Record.Propagation, d.propagation.Weights = &now, now.Weights
	}
}

// hasLostCanaryPods reports whether the canary has lost its last available pod since the last record.
func (o *observation) hasLostCanaryPods() bool {
	was := o.old.Record.Propagation
	return was != nil && o.available == 0 && podsIn(was, o.st.Canary.Revision).Revision != ""
}

// hasLostBackends reports whether another writer has taken the canary out of the routes since the last record.
func (o *observation) hasLostBackends() bool {
	was := o.old.Record.Propagation
	return was != nil && o.delay > 0 && was.Backends.Value == backendsAdded && was.Backends.Since != nil &&
		o.propagation.Backends.Value != backendsAdded && o.old.Exposure.Rejection == ""
}

// recordPropagation stores the record until a release is cleaned up.
func (d *decider) recordPropagation() {
	d.forgetRemovedPods()
	was, now := d.st.Record.Propagation, d.propagation
	isSplit := d.in.Route.isSplit()
	isNeeded := d.delay > 0 && (d.stage.UnderWay() || d.isPropagating || was != nil && !d.stateful && (isSplit || d.needsCleanup || d.hasServices()))
	if d.delay > 0 && d.onlyRoutedServer() != nil {
		isNeeded = true // That may last, and each reconcile would count the delay anew.
	}
	if b := now.Backends; b.Value == backendsRemoved && b.Since != nil && !d.awaitTime(d.followedAt(b)) {
		isNeeded = true // A kept Service may yet have to be deleted.
	}
	switch {
	case !isNeeded && was == nil:
	case isNeeded && was != nil && was.Backends == now.Backends && was.Weights == now.Weights && slices.Equal(was.Services, now.Services) && slices.Equal(was.Pods, now.Pods):
	case !d.in.Fresh:
		d.prefersLive = true
	case isNeeded:
		d.edit().Record.Propagation = new(now)
	default:
		d.edit().Record.Propagation = nil
	}
}

// recordLoadBalancer records the load balancer. A release keeps it, even if its signs are gone for a while.
func (d *draft) recordLoadBalancer() {
	was, now := d.st.Traffic.LoadBalancer, words.Clip(d.in.LoadBalancer, maxLoadBalancer)
	switch {
	case now == was, d.deleting, was != "" && (!d.in.Fresh || d.old.Release.Stage.UnderWay() || len(d.in.Problems) > 0):
	case d.in.Fresh:
		d.edit().Traffic.LoadBalancer = now
	default:
		d.prefersLive = true
	}
}
