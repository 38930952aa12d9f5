package generate

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/migrate"
	"github.com/weir-dev/weir/rollout/workload"
)

// Refusal begins the warning about a problem in a field. Weir does not begin to hold a workload that it cannot release.
func Refusal(field string) string {
	if strings.HasPrefix(field, "spec.workloadRef") {
		return "no release starts until you correct this, and new versions can roll out unchecked: "
	}
	return "no release starts until you correct this: "
}

// preflight warns of what the controller would say about the manifests, once they are applied to cluster.
func (g *generator) preflight(ctx context.Context, cluster client.Reader) {
	view := applied{cluster, g.Manifests}
	if s := g.sourceObject; s != nil && s.Name == "" { // A warning already asks for a default.
		view.Source = s.DeepCopy()
		view.Source.Annotations = map[string]string{v1alpha1.DefaultMetricSourceAnnotation: "true"}
	}
	o := g.cluster.Preflight(ctx, view, g.Rollout)
	g.problems = o.Problems
	for _, p := range o.Problems {
		g.warn("%s%s: %s", Refusal(p.Field), p.Field, p.Message)
	}
	if len(o.Problems) == 0 && o.Route != nil && !o.Route.Accepted {
		g.warn("a release waits until the routes are accepted: %s", o.Route.Message)
	}
	g.Warnings = append(g.Warnings, o.Warnings...)
	p, delayErr := o.Propagation(g.Rollout)
	for _, err := range []error{cmp.Or(o.Err, o.OthersErr), o.PoliciesErr, delayErr} {
		if err != nil {
			g.warn("%v", err)
		}
	}
	if p.IsTurnedOff() {
		g.warn("%s", p)
	} else if p.Delay > 0 {
		g.note("%s", p)
	}
}

// applied shows a cluster with the objects that a printed Rollout refers to.
type applied struct {
	client.Reader
	Manifests
}

func (a applied) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	switch kind := objects.KindOf(obj); {
	case kind == kindTemplate && a.Template != nil && key.Name == a.Template.Name:
		return convert(a.Template, obj)
	case kind == "MetricSource" && a.Source != nil && key.Name == a.Source.Name:
		return convert(a.Source, obj)
	case kind == v1alpha1.KindDeployment && a.Deployment != nil:
		d := *a.Deployment
		d.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(kind))
		return convert(&d, obj)
	}
	return a.Reader.Get(ctx, key, obj, opts...)
}

func (a applied) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	err := a.Reader.List(ctx, list, opts...)
	if sources, ok := list.(*v1alpha1.MetricSourceList); ok && a.Source != nil {
		sources.Items = append(sources.Items, *a.Source)
	}
	return err
}

// convert copies an object by way of JSON, in which it replaces pairs of old and new text.
func convert(from, into client.Object, oldnew ...string) error {
	text, err := json.Marshal(from)
	return cmp.Or(err, json.Unmarshal([]byte(strings.NewReplacer(oldnew...).Replace(string(text))), into))
}

// moved shows a cluster as the steps of [migrate.Guide] leave it.
type moved struct {
	client.Reader
	old        *unstructured.Unstructured
	conversion *migrate.Conversion
}

func (m moved) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	err := m.Reader.Get(ctx, key, obj, opts...)
	if err == nil && !m.edit(obj) {
		return apierrors.NewNotFound(schema.GroupResource{Resource: objects.KindOf(obj)}, key.Name)
	}
	return err
}

func (m moved) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if err := m.Reader.List(ctx, list, opts...); err != nil {
		return err
	}
	items, err := meta.ExtractList(list)
	return cmp.Or(err, meta.SetList(list, slices.DeleteFunc(items, func(o runtime.Object) bool { return !m.edit(o.(client.Object)) })))
}

// edit makes the changes of the move to an object, and reports whether it remains.
func (m moved) edit(o client.Object) bool {
	spec, name, kind := &m.conversion.Spec, o.GetName(), objects.KindOf(o)
	argo := func(field string) string { return objects.Text(m.old.Object, "spec", "strategy", "canary", field) }
	service := cmp.Or(argo("stableService"), objects.Text(m.old.Object, "spec", "service", "name"), spec.WorkloadRef.Name)
	canary, toOwn := workload.CanaryServiceName(service), []string(nil)
	deleted := []string{canary, argo("canaryService"), spec.PreviewServiceName()}
	if m.conversion.IsPrimary { // Flagger adds the suffix to names and to the values of labels.
		deleted, toOwn = append(deleted, service+"-primary"), []string{`-primary"`, `"`, `"` + service + "-primary.", `"` + service + "."}
	}
	switch s, isService := o.(*corev1.Service); {
	case isService && slices.Contains(deleted, name), kind == "Ingress" && metav1.IsControlledBy(o, m.old):
		return false
	case isService:
		delete(s.Spec.Selector, migrate.HashLabel)
	case spec.Traffic != nil && slices.ContainsFunc(spec.Traffic.RouteRefs, func(ref v1alpha1.RouteReference) bool { return ref.Kind == kind && ref.Name == name }):
		toOwn = append(toOwn, `"`+canary, `"deleted`) // A backend without weight or Service counts as none.
	case kind != "Pod":
		return true
	}
	_ = convert(o, o, toOwn...) // The replacements keep the JSON valid.
	o.SetName(name)
	return true
}
