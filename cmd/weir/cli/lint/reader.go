package lint

import (
	"bytes"
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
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
		if o.isOurs || o.Name == "" {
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

// reader serves the files to the checks of one Rollout, as if they were applied in its namespace. It ignores
// API versions.
type reader struct {
	client.Client // It is nil. Providers take a whole client, but their checks only read.
	*store
	rollout *v1alpha1.Rollout
	file    string
	// pod is the workload's template. It is empty if the files lack it.
	pod corev1.PodTemplateSpec
	// attached has the policies for the Rollout's namespace.
	attached []policy.List
	// files has the file of each object that was read, by kind and name.
	files map[[2]string]string
}

func (s *store) reader(r v1alpha1.Rollout, file, namespace string) *reader {
	r.Namespace, r.Status = namespace, v1alpha1.RolloutStatus{}
	f := &reader{store: s, rollout: &r, file: file, files: map[[2]string]string{}}
	ref := r.Spec.WorkloadRef
	if o, w := f.find(schema.GroupKind{Group: "apps", Kind: ref.Kind}, f.key(ref.Name)), new(templated); o != nil && o.Decode(w) == nil {
		f.pod = w.Spec.Template
	}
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
				if o != nil {
					f.files[[2]string{o.Kind, o.Name}] = o.File
				}
				return o
			}
		}
	}
	return nil
}

// RESTMapper returns a mapper without kinds, so that providers read their preferred versions.
func (f *reader) RESTMapper() meta.RESTMapper { return meta.NewDefaultRESTMapper(nil) }

// Get implements client.Reader.
func (f *reader) Get(ctx context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	kind, err := apiutil.GVKForObject(into, scheme.Scheme)
	if err != nil {
		return err
	}
	if o := f.find(kind.GroupKind(), key); o == nil || !f.decode(ctx, o, key.Namespace, into) {
		return apierrors.NewNotFound(schema.GroupResource{Group: kind.Group, Resource: kind.Kind}, key.Name)
	}
	return nil
}

// List implements client.Reader for one namespace, or for a kind without any. The items must not be modified.
func (f *reader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	kind, err := apiutil.GVKForObject(list, scheme.Scheme)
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
	add := func(o client.Object) {
		if o != nil && (options.LabelSelector.Empty() || options.LabelSelector.Matches(labels.Set(o.GetLabels()))) {
			items = append(items, o)
		}
	}
	if _, ok := list.(*corev1.PodList); ok {
		add(f.expectedPod(ctx))
		return meta.SetList(list, items)
	}
	for _, name := range f.namesOf(kind.GroupKind(), options.Namespace) {
		key := item{f.find(kind.GroupKind(), client.ObjectKey{Namespace: options.Namespace, Name: name}), options.Namespace, reflect.TypeOf(field).Elem().Elem()}
		if _, ok := f.listed[key]; !ok && key.Object != nil {
			f.listed[key] = nil
			if o, ok := reflect.New(key.as).Interface().(client.Object); ok && f.decode(ctx, key.Object, key.namespace, o) {
				f.listed[key] = o
			}
		}
		add(f.listed[key])
	}
	return meta.SetList(list, items)
}

// namesOf returns the sorted names of a kind's objects. Beyond maxListed, it returns only the Rollout's references.
func (f *reader) namesOf(kind schema.GroupKind, namespace string) (names []string) {
	if own, omitted := f.names[collection{kind, namespace}], f.names[collection{kind, ""}]; len(own)+len(omitted) <= maxListed {
		names = slices.Concat(own, omitted)
	}
	for _, ref := range references(f.rollout) {
		if ref.kind == kind.Kind {
			names = append(names, ref.name)
		}
	}
	return unique(names)
}

func unique(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
