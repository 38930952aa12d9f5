package lint

import (
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/apierror"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
)

const (
	kindClass     = "RolloutClass"
	kindFreeze    = "Freeze"
	kindNamespace = "Namespace"
)

// Classes applies the RolloutClasses and Namespaces in files to Rollouts.
type Classes struct {
	Items []v1alpha1.RolloutClass
	// labels holds the labels of each Namespace.
	labels map[string]map[string]string
	all    catalog
	files  func() *store
}

// NewClasses collects the classes and Namespaces among objects. As with kubectl apply, the last of a name counts.
func NewClasses(objects []Object) *Classes {
	c := &Classes{labels: map[string]map[string]string{}, all: newCatalog(objects), files: sync.OnceValue(func() *store { return newStore(objects) })}
	for _, o := range slices.Backward(objects) {
		switch {
		case o.isOurs && o.Kind == kindClass:
			if item := new(v1alpha1.RolloutClass); o.Decode(item) == nil {
				c.Items = append(c.Items, *item)
			}
		case o.Group == "" && o.Kind == kindNamespace && c.labels[o.Name] == nil:
			if n := new(corev1.Namespace); o.Decode(n) == nil {
				c.labels[o.Name] = labels.Merge(n.Labels, labels.Set{corev1.LabelMetadataName: o.Name})
			}
		}
	}
	return c
}

// HasNamespace reports whether the files contain the named Namespace.
func (c *Classes) HasNamespace(name string) bool { return c.labels[name] != nil }

// Of chooses the class of r. Its Class is nil if the files lack it. Problem is set only if the files show
// that r may not use it.
func (c *Classes) Of(r *v1alpha1.Rollout) class.Choice {
	own := c.labels[r.Namespace]
	choice := class.Of(r, own, c.Items)
	named, inherited := class.Find(c.Items, choice.Name), own[v1alpha1.RolloutClassLabel]
	if named == nil || own == nil || named.Spec.AllowedNamespaces == nil && inherited != "" && class.Find(c.Items, inherited) == nil {
		choice.Class, choice.Problem = named, ""
	}
	return choice
}

// Resolve applies the defaults of a class, which may be nil. Like the controller, it ignores those that
// do not fit the workload, the routes or the templates, as far as the files show that.
func (c *Classes) Resolve(ctx context.Context, r *v1alpha1.Rollout, of *v1alpha1.RolloutClass) class.Resolved {
	if of == nil {
		return class.Resolved{Spec: r.Spec}
	}
	resolved, _ := c.Preflight(ctx, r, of, "")
	return resolved
}

// references returns the references of a Namespace, a RolloutClass or a Freeze.
func (c *Classes) references(o *Object) []reference {
	switch o.Kind {
	case kindNamespace:
		if name := c.labels[o.Name][v1alpha1.RolloutClassLabel]; name != "" {
			return []reference{{"metadata.labels[" + v1alpha1.RolloutClassLabel + "]", kindClass, name}}
		}
	case kindClass:
		if item := new(v1alpha1.RolloutClass); o.isOurs && o.Decode(item) == nil {
			return append(templateReferences("spec.defaults", item.Spec.Defaults.Analysis), namespaceReferences("spec.allowedNamespaces", item.Spec.AllowedNamespaces)...)
		}
	case kindFreeze:
		if f := new(v1alpha1.Freeze); o.isOurs && o.Decode(f) == nil {
			return namespaceReferences("spec.namespaceSelector", f.Spec.NamespaceSelector)
		}
	}
	return nil
}

// namespaceReferences returns the Namespaces that a selector names.
func namespaceReferences(path string, selector *metav1.LabelSelector) []reference {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return nil
	}
	var refs []reference
	requirements, _ := parsed.Requirements()
	for _, r := range requirements {
		if r.Key() == corev1.LabelMetadataName {
			for _, name := range r.ValuesUnsorted() {
				refs = append(refs, reference{path, kindNamespace, name})
			}
		}
	}
	return refs
}

// validateFreeze returns an error if the selector is invalid, which the schema does not check.
func validateFreeze(f *v1alpha1.Freeze) field.ErrorList {
	if _, err := metav1.LabelSelectorAsSelector(f.Spec.NamespaceSelector); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "namespaceSelector"), field.OmitValueType{}, apierror.Message(err)+": it freezes all Namespaces until you correct it")}
	}
	return nil
}
