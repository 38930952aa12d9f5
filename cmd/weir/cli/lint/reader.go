package lint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/policy"
)

// store indexes the objects of all kinds for readers.
type store struct {
	// objects holds nil where definitions differ, as a base and its patch do.
	objects map[definition]*Object
	names   map[collection][]string
	// policies has the collections with policies, by the namespaces of their targets.
	policies map[string][]collection
	// listed caches the items of lists, and parsed the policies.
	listed map[item]client.Object
	parsed map[item]*policy.Policy
}

// collection identifies the objects of a kind by the namespace in their manifests, which may be empty.
type collection struct {
	schema.GroupKind
	namespace string
}

// definition identifies an object within one of the searchPaths.
type definition struct {
	collection
	name, path string
}

// item identifies an object as it was decoded for a list.
type item struct {
	*Object
	namespace string
	as        reflect.Type
}

// searchPaths returns a file, its folder, and "" for all files.
func searchPaths(file string) []string { return []string{file, filepath.Dir(file), ""} }

func newStore(objects []Object) *store {
	s := &store{
		objects: map[definition]*Object{}, names: map[collection][]string{}, policies: map[string][]collection{},
		listed: map[item]client.Object{}, parsed: map[item]*policy.Policy{},
	}
	for i := range objects {
		o := &objects[i]
		if o.Name == "" || o.Kind == v1alpha1.KindRollout { // crossCheck compares Rollouts.
			continue
		}
		s.indexPolicy(o)
		for _, path := range searchPaths(o.File) {
			key := definition{collection{o.GroupKind, o.Namespace}, o.Name, path}
			if first, ok := s.objects[key]; !ok {
				if s.objects[key] = o; path == "" {
					s.names[key.collection] = append(s.names[key.collection], o.Name)
				}
			} else if first != nil && !bytes.Equal(first.text, o.text) {
				s.objects[key] = nil
			}
		}
	}
	return s
}

// errNotShown is the error for what a cluster may have although the files lack it. Checks that need it are skipped.
var errNotShown = errors.New("the files do not show it")

// reader serves the files to the checks of one Rollout, as if they were applied in its namespace. It ignores
// API versions.
type reader struct {
	*store
	rollout *v1alpha1.Rollout
	class   *v1alpha1.RolloutClass
	file    string
	// pod is the workload's template. It is empty if the files lack it, unlike that of deployment.
	pod        corev1.PodTemplateSpec
	deployment appsv1.Deployment
	// backends are those of the routes. If only is not nil, no other one is assumed to be the workload's.
	backends []string
	only     *string
	// lacksController is true if the files do not show who serves a route.
	lacksController bool
	// files has the file of each object that was read, by Kind/name, and podLabels the pods of the EndpointSlices.
	files     map[string]string
	podLabels map[string]map[string]string
}

func (s *store) reader(r v1alpha1.Rollout, of *v1alpha1.RolloutClass, file, namespace string) *reader {
	if r.Namespace, r.Status = namespace, (v1alpha1.RolloutStatus{}); of != nil { // The status counts if the Namespace is missing.
		r.Spec.RolloutClassName, r.Status.Class.Name = of.Name, of.Name
	}
	f := &reader{store: s, rollout: &r, class: of, file: file, files: map[string]string{}, podLabels: map[string]map[string]string{}}
	ref, spec := r.Spec.WorkloadRef, &f.deployment.Spec
	if o := f.find(schema.GroupKind{Group: appsv1.GroupName, Kind: ref.Kind}, f.key(ref.Name)); o == nil || o.Decode(&f.deployment) != nil {
		*spec = appsv1.DeploymentSpec{Strategy: appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.FromInt32(0))}}}
	}
	if f.deployment.Name, f.pod = ref.Name, spec.Template; len(f.pod.Labels) == 0 {
		spec.Template.Labels = labels.Set{v1alpha1.RolloutLabel: r.Name}
	}
	spec.Selector = cmp.Or(spec.Selector, &metav1.LabelSelector{MatchLabels: spec.Template.Labels})
	return f
}

func (f *reader) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: f.rollout.Namespace, Name: name}
}

// find returns the definition of an object that is nearest to the Rollout's file, or nil.
func (f *reader) find(kind schema.GroupKind, key client.ObjectKey) *Object {
	for _, path := range searchPaths(f.file) {
		for _, namespace := range []string{key.Namespace, ""} {
			if o, ok := f.objects[definition{collection{kind, namespace}, key.Name, path}]; ok {
				if o == nil || o.isInvalid {
					return nil
				}
				f.files[o.Kind+"/"+o.Name] = o.File
				return o
			}
		}
	}
	return nil
}

// Get implements client.Reader.
func (f *reader) Get(ctx context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	kind, err := apiutil.GVKForObject(into, ownKinds())
	if err != nil {
		return err
	}
	switch o := f.find(kind.GroupKind(), key); {
	case kind.Kind == v1alpha1.KindDeployment:
		into.(*unstructured.Unstructured).Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(&f.deployment)
	case kind.Kind == "Pod":
		into.SetLabels(f.podLabels[key.Name])
	case o != nil && f.decode(ctx, o, key.Namespace, into):
	case kind.Group == v1alpha1.GroupVersion.Group:
		err = errNotShown
	default:
		err = apierrors.NewNotFound(schema.GroupResource{Group: kind.Group, Resource: kind.Kind}, key.Name)
	}
	return err
}

// List implements client.Reader for one namespace, or for a kind without any. The items must not be modified.
func (f *reader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	kind, err := apiutil.GVKForObject(list, ownKinds())
	if err != nil {
		return err
	}
	field, err := meta.GetItemsPtr(list)
	if err != nil {
		return err
	}
	kind.Kind = strings.TrimSuffix(kind.Kind, "List")
	options := (&client.ListOptions{LabelSelector: labels.Everything()}).ApplyOptions(opts)
	var items []runtime.Object
	switch list.(type) {
	case *appsv1.DeploymentList: // To compare all would take quadratic time.
	case *v1alpha1.RolloutClassList:
		if f.class != nil {
			items = append(items, f.class)
		}
	case *corev1.PodList:
		items = f.expectedPods(ctx)
	case *discoveryv1.EndpointSliceList:
		items = f.endpointSlices(ctx)
	default:
		items = f.items(ctx, kind.GroupKind(), options.Namespace, reflect.TypeOf(field).Elem().Elem())
	}
	items = slices.DeleteFunc(items, func(o runtime.Object) bool {
		return !options.LabelSelector.Matches(labels.Set(o.(client.Object).GetLabels()))
	})
	return cmp.Or(meta.SetList(list, items), f.complete(ctx, list))
}

// complete adds what is assumed to a list, or returns errNotShown if the cluster is likely to have more.
func (f *reader) complete(ctx context.Context, list client.ObjectList) error {
	switch list := list.(type) {
	case *corev1.ServiceList:
		for _, name := range f.assumedServices(ctx) {
			s := f.service(ctx, name)
			s.Spec.Selector = f.deployment.Spec.Template.Labels
			list.Items = append(list.Items, *s) // The last of a name counts.
		}
	case *networkingv1.IngressClassList:
		return errNotShown
	case *v1alpha1.MetricSourceList:
		if !slices.ContainsFunc(list.Items, func(s v1alpha1.MetricSource) bool {
			return s.Annotations[v1alpha1.DefaultMetricSourceAnnotation] == "true"
		}) {
			return errNotShown
		}
	}
	return nil
}

// items returns the objects of a kind, decoded as a type whose pointers implement client.Object.
func (f *reader) items(ctx context.Context, kind schema.GroupKind, namespace string, as reflect.Type) (all []runtime.Object) {
	for _, name := range f.namesOf(kind, namespace) {
		key := item{f.find(kind, client.ObjectKey{Namespace: namespace, Name: name}), namespace, as}
		if _, ok := f.listed[key]; !ok && key.Object != nil {
			f.listed[key] = nil
			if o := reflect.New(as).Interface().(client.Object); f.decode(ctx, key.Object, namespace, o) {
				f.listed[key] = o
			}
		}
		if o := f.listed[key]; o != nil {
			all = append(all, o)
		}
	}
	return all
}

// namesOf returns the sorted names of a kind's objects. Beyond maxListed, it returns only those that the Rollout
// and its routes refer to.
func (f *reader) namesOf(kind schema.GroupKind, namespace string) (names []string) {
	if own, omitted := f.names[collection{kind, namespace}], f.names[collection{kind, ""}]; len(own)+len(omitted) <= maxListed {
		names = slices.Concat(own, omitted)
	}
	for _, ref := range references(f.rollout) {
		if ref.kind == kind.Kind {
			names = append(names, ref.name)
		}
	}
	if kind.Kind == "Service" {
		names = append(names, f.backends...)
	}
	return unique(names)
}

func unique(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
