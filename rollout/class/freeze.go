package class

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Selects reports whether a Freeze applies to the Namespace with these labels.
func Selects(f *v1alpha1.Freeze, namespaceLabels map[string]string) bool {
	if f.Spec.NamespaceSelector == nil {
		return true
	}
	selector, err := metav1.LabelSelectorAsSelector(f.Spec.NamespaceSelector)
	return err != nil || selector.Matches(labels.Set(namespaceLabels))
}

// IsActive reports whether a Freeze has begun and not ended.
func IsActive(f *v1alpha1.Freeze, now time.Time) bool {
	return (f.Spec.StartTime == nil || !now.Before(f.Spec.StartTime.Time)) && now.Before(f.Spec.EndTime.Time)
}

// Clock formats a time in UTC, such as 2026-11-30T08:00Z. It omits zero seconds.
func Clock(t time.Time) string {
	if t = t.UTC(); t.Second() != 0 {
		return t.Format(time.RFC3339)
	}
	return t.Format("2006-01-02T15:04Z")
}

// Frozen returns what the Freezes of a Namespace and the windows of c, which may be nil, forbid at now. If
// several of them follow without a gap, the description names the end of the last.
func Frozen(freezes []v1alpha1.Freeze, namespaceLabels map[string]string, c *v1alpha1.RolloutClass, now time.Time) gate.Freezes {
	var start, growth calendar
	for i := range freezes {
		if f := &freezes[i]; now.Before(f.Spec.EndTime.Time) && Selects(f, namespaceLabels) {
			start.freezes = append(start.freezes, f)
		}
	}
	slices.SortFunc(start.freezes, func(a, b *v1alpha1.Freeze) int {
		return cmp.Or(b.Spec.EndTime.Compare(a.Spec.EndTime.Time), cmp.Compare(a.Name, b.Name))
	})
	growth.freezes = slices.DeleteFunc(slices.Clone(start.freezes), func(f *v1alpha1.Freeze) bool { return f.Spec.Hold != v1alpha1.FreezeAllProgress })
	if c != nil && len(c.Spec.Policy.Windows) > 0 {
		start.class, start.windows = c, scheduleOf(c.Spec.Policy.Windows)
		if c.Spec.Policy.HoldOutsideWindows == v1alpha1.FreezeAllProgress {
			growth.class, growth.windows = c, start.windows
		}
	}
	noStart, until := start.describe(now)
	noGrowth, growthUntil := growth.describe(now)
	if until.IsZero() || !growthUntil.IsZero() && growthUntil.Before(until) {
		until = growthUntil
	}
	return gate.Freezes{NoStart: noStart, NoGrowth: noGrowth, Until: until}
}

// calendar has the times at which something is forbidden.
type calendar struct {
	// freezes are sorted by their end, latest first.
	freezes []*v1alpha1.Freeze
	// class is nil if no windows apply.
	class   *v1alpha1.RolloutClass
	windows schedule
}

// period is a Freeze or the time between two windows.
type period struct {
	gate.Freeze
	// end is zero for never.
	end time.Time
}

// at returns a period that includes t, or nil. A Freeze takes precedence, so that windows do not change
// the status of a frozen Rollout twice a day.
func (c calendar) at(t time.Time) *period {
	for _, f := range c.freezes {
		if IsActive(f, t) {
			return &period{gate.Freeze{WaitingFor: "Freeze " + f.Name + " to end", Reason: f.Spec.Reason}, f.Spec.EndTime.Time}
		}
	}
	if c.class == nil || c.windows.isOpen(t) {
		return nil
	}
	return &period{gate.Freeze{WaitingFor: "class " + c.class.Name + " to open"}, c.windows.nextChange(t)}
}

// describe returns what a release waits for at now, or nil, and when the current period ends.
func (c calendar) describe(now time.Time) (*gate.Freeze, time.Time) {
	first := c.at(now)
	if first == nil {
		return nil, time.Time{}
	}
	last := first
	// At least every second period is another Freeze, so the loop ends.
	for next := first; next != nil && !last.end.IsZero(); next = c.at(last.end) {
		last, first.Reason = next, cmp.Or(first.Reason, next.Reason)
	}
	if last.WaitingFor != first.WaitingFor {
		first.WaitingFor += ", and " + last.WaitingFor
	}
	if last.end.IsZero() {
		first.WaitingFor += ", which needs a valid window"
	} else {
		first.Event, first.End = first.WaitingFor, last.end
		first.WaitingFor += " at " + Clock(last.end)
	}
	return &first.Freeze, first.end
}
