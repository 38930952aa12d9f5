package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/words"
)

// SubjectIn is like [SubjectOf], but applies the defaults and approvals of c, the class that a Rollout's
// status names. c is nil if there is none or it cannot be read.
func SubjectIn(o runtime.Object, c *v1alpha1.RolloutClass) *Subject {
	stored, ok := o.(*v1alpha1.Rollout)
	if !ok || c == nil {
		return SubjectOf(o)
	}
	resolved, effective := class.Resolve(stored, c), *stored
	effective.Spec = resolved.Spec
	s := SubjectOf(&effective)
	s.Class, s.defaulted, s.ignored = c, resolved.Defaulted, resolved.Ignored
	for i := range c.Spec.Policy.Approvals {
		required := &c.Spec.Policy.Approvals[i].ApprovalGate
		s.Approvals = append(slices.DeleteFunc(s.Approvals, func(a *v1alpha1.ApprovalGate) bool { return a.Name == required.Name }), required)
	}
	return s
}

// ClassName returns the class that the status of o names, or "".
func ClassName(o runtime.Object) string {
	if r, ok := o.(*v1alpha1.Rollout); ok {
		return r.Status.Class.Name
	}
	return ""
}

// MissingClassApprovals returns the approvals of the class that the latest release still needs.
func (s *Subject) MissingClassApprovals() []string {
	if s.Class == nil || s.Release.Revert || s.Release.Stage != v1alpha1.StageProgressing {
		return nil
	}
	var names []string
	for _, a := range s.Class.Spec.Policy.Approvals {
		if !slices.Contains(s.Release.ClassApprovals, a.Name) {
			names = append(names, a.Name)
		}
	}
	return names
}

// IgnoredDefaults describes the defaults of the class that the Rollout cannot use.
func (s *Subject) IgnoredDefaults() []string {
	var lines []string
	for _, ignored := range s.ignored {
		lines = append(lines, fmt.Sprintf("The default of %s in class %s is ignored%s.", ignored.Field, s.Class.Name, words.Because(ignored.Reason)))
	}
	return lines
}

// Class describes the class of a Rollout.
type Class struct {
	Name string `json:"name"`
	// Source is empty unless the Rollout shows it. Callers that can read the Namespace set it.
	Source class.Source `json:"source,omitempty"`
	// Defaulted names the fields that come from the class, and Ignored the defaults that do not fit.
	Defaulted []string        `json:"defaulted,omitempty"`
	Ignored   []class.Ignored `json:"ignored,omitempty"`
	// Policy has a sentence for each rule.
	Policy []string `json:"policy,omitempty"`
}

// describeClass returns the description of r's class, or nil if it has none.
func (s *Subject) describeClass(r *v1alpha1.Rollout, now time.Time) *Class {
	if r.Status.Class.Name == "" {
		return nil
	}
	c := &Class{Name: r.Status.Class.Name, Defaulted: s.defaulted, Ignored: s.ignored}
	switch {
	case r.Spec.RolloutClassName == c.Name:
		c.Source = class.FromSpec
	case r.Spec.RolloutClassName == "" && s.Class != nil && !class.IsDefault(s.Class):
		c.Source = class.FromNamespace
	}
	if s.Class == nil {
		return c
	}
	policy := &s.Class.Spec.Policy
	if n := policy.MaxConcurrentReleases; n > 0 {
		c.Policy = append(c.Policy, "It allows "+words.Count(n, "release")+" at a time.")
	}
	if len(policy.Windows) > 0 {
		what := "begin"
		if policy.HoldOutsideWindows == v1alpha1.FreezeAllProgress {
			what = "begin and advance"
		}
		c.Policy = append(c.Policy, fmt.Sprintf("Releases %s only in its windows: %s.", what, Windows(policy.Windows, now)))
	}
	for _, a := range policy.Approvals {
		c.Policy = append(c.Policy, fmt.Sprintf("Gate %s needs %s before a version reaches %d%%.", a.Name, words.Count(max(a.MinApprovals, 1), "approval"), a.BeforeWeight))
	}
	return c
}

// Lines returns the description as sentences. c may be nil.
func (c *Class) Lines() []string {
	if c == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("%s, from %s.", c.Name, cmp.Or(c.Source, class.FromNamespace+" or "+class.FromDefault))}
	if len(c.Defaulted) > 0 {
		lines = append(lines, "It supplies "+words.List(c.Defaulted, len(c.Defaulted))+".")
	}
	return append(lines, c.Policy...)
}

// Windows describes the current state of the windows and when it changes, in the time zone of the first.
func Windows(windows []v1alpha1.ReleaseWindow, now time.Time) string {
	open, until := class.Open(windows, now)
	state := "closed"
	if open {
		state = "open"
	}
	if until.IsZero() {
		return "always " + state
	}
	zone, err := time.LoadLocation(windows[0].TimeZone)
	if err != nil {
		zone = time.UTC
	}
	return fmt.Sprintf("%s until %s %s", state, until.In(zone).Format("Mon Jan 2 15:04"), zone)
}
