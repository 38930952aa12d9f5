package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	rolloutclass "github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/queue"
	"github.com/weir-dev/weir/rollout/words"
)

// maxPolicies limits the Freezes, and the classes, that are shown at first. Each namespace may have its own.
const maxPolicies = 3

// fleetView describes the Freezes and the classes that can make releases wait.
type fleetView struct {
	Policies, More []policyView
	// Unknown says what the page cannot show, and why.
	Unknown []string
	// positions has the queued Rollouts, if the page sees all namespaces.
	positions map[client.ObjectKey]int
}

// policyView is a Freeze or a class.
type policyView struct {
	Name, Status, Detail string
	// IsActive is true if it makes new versions wait now.
	IsActive bool
	// Slots is 0 if there is no limit, or its use is unknown.
	Slots, Used int
}

// fleetOf returns the policies for namespaces, which is comma-separated or empty for all.
func (d *dashboard) fleetOf(objects []client.Object, namespaces string, now time.Time) *fleetView {
	v, shown := &fleetView{positions: map[client.ObjectKey]int{}}, strings.FieldsFunc(namespaces, func(r rune) bool { return r == ',' })
	if d.freezes == nil {
		v.Unknown = append(v.Unknown, "This page names a Freeze only when a release waits for it.")
	} else {
		v.add(freezesOf(v.read(d.freezes, "Freezes", "freezes"), shown, now))
	}
	members := map[string][]*v1alpha1.Rollout{}
	for _, o := range objects {
		if r, ok := o.(*v1alpha1.Rollout); ok && r.Status.Class.Name != "" {
			members[r.Status.Class.Name] = append(members[r.Status.Class.Name], r)
		}
	}
	if len(members) == 0 {
		return v
	}
	isShown := func(r *v1alpha1.Rollout) bool { return len(shown) == 0 || slices.Contains(shown, r.Namespace) }
	var classes []policyView
	for _, o := range v.read(d.classes, "Queues and the steps of classes", "rolloutclasses") {
		if c, ok := o.(*v1alpha1.RolloutClass); ok && slices.ContainsFunc(members[c.Name], isShown) {
			if p := v.classOf(c, members[c.Name], d.Namespace == "", now); p.Status != "" {
				classes = append(classes, p)
			}
		}
	}
	v.add(classes)
	return v
}

// position returns the position of o in its queue, or 0.
func (v *fleetView) position(o client.Object) int {
	if explain.ClassName(o) == "" { // A CassandraRollout may have the name of a Rollout.
		return 0
	}
	return v.positions[client.ObjectKeyFromObject(o)]
}

// read returns the objects of an optional kind by name, and notes if it cannot. Without the CRD there are none.
func (v *fleetView) read(k *kind, what, resource string) []client.Object {
	switch _, err := k.lastError(); {
	case apierrors.IsForbidden(err):
		v.Unknown = append(v.Unknown, fmt.Sprintf("%s are not shown: that needs list and watch on %s.", what, resource))
	case isRefusal(err):
	case err != nil, !k.store.isFilled.Load():
		v.Unknown = append(v.Unknown, fmt.Sprintf("%s are unknown: the API server has not listed %s.", what, resource))
	default:
		return slices.SortedFunc(slices.Values(k.all()), func(a, b client.Object) int { return cmp.Compare(a.GetName(), b.GetName()) })
	}
	return nil
}

// add appends policies of one kind, the active ones first.
func (v *fleetView) add(policies []policyView) {
	rank := map[bool]int{false: 1}
	slices.SortStableFunc(policies, func(a, b policyView) int { return rank[a.IsActive] - rank[b.IsActive] })
	n := min(len(policies), maxPolicies)
	v.Policies, v.More = append(v.Policies, policies[:n]...), append(v.More, policies[n:]...)
}

// freezesOf describes the Freezes that have not ended and may select one of namespaces, earliest first.
func freezesOf(objects []client.Object, namespaces []string, now time.Time) []policyView {
	var freezes []*v1alpha1.Freeze
	for _, o := range objects {
		f, ok := o.(*v1alpha1.Freeze)
		selects := func(name string) bool {
			return rolloutclass.Selects(f, map[string]string{corev1.LabelMetadataName: name})
		}
		if ok && now.Before(f.Spec.EndTime.Time) && (len(namespaces) == 0 || explain.NeedsLabels(f.Spec.NamespaceSelector) || slices.ContainsFunc(namespaces, selects)) {
			freezes = append(freezes, f)
		}
	}
	start := func(f *v1alpha1.Freeze) time.Time { return cmp.Or(f.Spec.StartTime, &f.CreationTimestamp).Time }
	slices.SortStableFunc(freezes, func(a, b *v1alpha1.Freeze) int { return start(a).Compare(start(b)) })
	all := make([]policyView, len(freezes))
	for i, f := range freezes {
		what, where := "Holds new releases", strings.Replace(explain.SelectorText(f.Spec.NamespaceSelector), "<all>", "all namespaces", 1)
		if f.Spec.Hold == v1alpha1.FreezeAllProgress {
			what = "Holds all progress"
		}
		all[i] = policyView{
			Name: "Freeze " + f.Name, IsActive: rolloutclass.IsActive(f, now),
			Status: "ends " + explain.Relative(f.Spec.EndTime.Time, now), Detail: what + " in " + where + words.Because(f.Spec.Reason),
		}
		if !all[i].IsActive {
			all[i].Status = "begins " + explain.Relative(start(f), now) + ", lasts " + explain.Duration(f.Spec.EndTime.Sub(start(f)))
		}
	}
	return all
}

// classOf describes the queue and the windows of a class, and records the positions. The queue is known only
// if rollouts is complete. Status is empty if the class has neither.
func (v *fleetView) classOf(c *v1alpha1.RolloutClass, rollouts []*v1alpha1.Rollout, complete bool, now time.Time) policyView {
	p := policyView{Name: "Class " + c.Name}
	var facts []string
	if limit := c.Spec.Policy.MaxConcurrentReleases; limit > 0 && complete {
		s := queue.Summarize(rollouts, limit, now)
		maps.Copy(v.positions, explain.Positions(&s))
		p.Slots, p.Used, p.IsActive = s.Slots, s.Used, s.Used >= s.Slots
		facts = append(facts, fmt.Sprintf("%d of %s in use", s.Used, words.Count(int32(s.Slots), "slot")), fmt.Sprintf("%d queued", s.Waiting+s.RevertsWaiting))
		if s.Throttled {
			facts = append(facts, explain.ThrottledText(s.Usage))
		}
	} else if limit > 0 {
		facts = append(facts, words.Count(limit, "slot"), "only a page for all namespaces can show the queue")
	}
	if windows := c.Spec.Policy.Windows; len(windows) > 0 {
		open, _ := rolloutclass.Open(windows, now)
		facts, p.IsActive = append(facts, explain.Windows(windows, now)), p.IsActive || !open
	}
	if len(facts) > 0 {
		p.Status, p.Detail = facts[0], words.Capitalize(strings.Join(facts[1:], "; "))
	}
	return p
}
