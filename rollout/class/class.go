// Package class applies RolloutClasses and Freezes to Rollouts. It is pure.
//
// The controller chooses a Rollout's class with [Of] and records it in status.class. Every reader passes
// that class and the stored Rollout to [Effective], and so gets the spec that the controller follows.
package class

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/apierror"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Source says why a Rollout has its class. Its values are phrases for users.
type Source string

// The sources, in order of precedence.
const (
	FromSpec      Source = "spec.rolloutClassName"
	FromNamespace Source = "the Namespace's label " + v1alpha1.RolloutClassLabel
	FromDefault   Source = "the cluster's default"
)

// Choice is the class of a Rollout. The zero value means that it has none.
type Choice struct {
	Name   string
	Source Source
	// Class is nil if the class cannot be used. Problem then gives the cause and the remedy.
	Class   *v1alpha1.RolloutClass
	Problem string
}

// Of chooses the class of a Rollout among all classes, given the labels of its Namespace.
func Of(rollout *v1alpha1.Rollout, namespaceLabels map[string]string, classes []v1alpha1.RolloutClass) Choice {
	inherited, name := ofNamespace(rollout.Namespace, namespaceLabels, classes), rollout.Spec.RolloutClassName
	if name == "" {
		return inherited
	}
	choice, named := Choice{Name: name, Source: FromSpec}, Find(classes, name)
	switch {
	case named == nil:
		choice.Problem = fmt.Sprintf("RolloutClass %q does not exist: create it, or correct spec.rolloutClassName", name)
	case name == inherited.Name:
	case named.Spec.AllowedNamespaces != nil:
		if selector, err := metav1.LabelSelectorAsSelector(named.Spec.AllowedNamespaces); err != nil || !selector.Matches(labels.Set(namespaceLabels)) {
			choice.Problem = fmt.Sprintf("RolloutClass %q may not be used in Namespace %q: %s", name, rollout.Namespace, allowRemedy)
		}
	case inherited.Class == nil:
		choice.Problem = inherited.Problem // A missing class may have required approvals.
	default:
		if lost := lostApproval(inherited.Class, named); lost != "" {
			choice.Problem = fmt.Sprintf("RolloutClass %q may not be used in Namespace %q, because it lacks or weakens approval %q of RolloutClass %q: %s",
				name, rollout.Namespace, lost, inherited.Name, allowRemedy)
		}
	}
	if choice.Problem == "" {
		choice.Class = named
	}
	return choice
}

const allowRemedy = "remove spec.rolloutClassName, or have an administrator select the Namespace in the named class's spec.allowedNamespaces"

// ofNamespace chooses the class of the Rollouts that name none.
func ofNamespace(namespace string, namespaceLabels map[string]string, classes []v1alpha1.RolloutClass) Choice {
	if name := namespaceLabels[v1alpha1.RolloutClassLabel]; name != "" {
		choice := Choice{Name: name, Source: FromNamespace, Class: Find(classes, name)}
		if choice.Class == nil {
			choice.Problem = fmt.Sprintf("RolloutClass %q does not exist: create it, or correct label %s of Namespace %q", name, v1alpha1.RolloutClassLabel, namespace)
		}
		return choice
	}
	var choice Choice
	for i := range classes {
		c, best := &classes[i], choice.Class
		if IsDefault(c) && (best == nil || cmp.Or(c.CreationTimestamp.Compare(best.CreationTimestamp.Time), cmp.Compare(c.Name, best.Name)) < 0) {
			choice = Choice{Name: c.Name, Source: FromDefault, Class: c}
		}
	}
	return choice
}

// lostApproval returns the name of an approval of from that to does not require at least as strictly, or "".
func lostApproval(from, to *v1alpha1.RolloutClass) string {
	for _, a := range from.Spec.Policy.Approvals {
		kept := slices.ContainsFunc(to.Spec.Policy.Approvals, func(b v1alpha1.ClassApproval) bool {
			return b.Name == a.Name && b.BeforeWeight <= a.BeforeWeight && max(b.MinApprovals, 1) >= a.MinApprovals &&
				(a.ChangeAuthor != v1alpha1.ChangeAuthorExcluded || b.ChangeAuthor == a.ChangeAuthor) &&
				(b.ChannelRef == nil || a.ChannelRef != nil && *b.ChannelRef == *a.ChannelRef) // A Channel is one more approver.
		})
		if !kept {
			return a.Name
		}
	}
	return ""
}

// IsDefault reports whether a class is marked as the cluster's default. Of several, the oldest counts.
func IsDefault(c *v1alpha1.RolloutClass) bool {
	return c.Annotations[v1alpha1.DefaultClassAnnotation] == "true"
}

// Find returns the named class, or nil.
func Find(classes []v1alpha1.RolloutClass, name string) *v1alpha1.RolloutClass {
	for i := range classes {
		if classes[i].Name == name {
			return &classes[i]
		}
	}
	return nil
}

// Validate returns the errors in a class that its schema cannot find.
func Validate(c *v1alpha1.RolloutClass) field.ErrorList {
	path := field.NewPath("spec")
	// Steps that an HTTPRoute does not allow fit no Rollout.
	routed := &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute"}}}
	errs := v1alpha1.ValidateSpec(&v1alpha1.RolloutSpec{Traffic: routed, Steps: c.Spec.Defaults.Steps})
	for _, err := range errs {
		err.Field = inDefaults(err.Field)
	}
	if _, err := metav1.LabelSelectorAsSelector(c.Spec.AllowedNamespaces); err != nil {
		errs = append(errs, field.Invalid(path.Child("allowedNamespaces"), field.OmitValueType{}, apierror.Message(err)+": it selects no Namespace until you correct it"))
	}
	for i := range c.Spec.Policy.Windows {
		if _, err := parseWindow(&c.Spec.Policy.Windows[i]); err != nil {
			errs = append(errs, field.Invalid(path.Child("policy", "windows").Index(i), field.OmitValueType{}, err.Error()+": the window stays closed until you correct it"))
		}
	}
	return errs
}
