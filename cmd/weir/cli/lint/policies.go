package lint

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/policy"
)

// indexPolicy records the namespaces in which an object has targets, if any.
func (s *store) indexPolicy(o *Object) {
	object := &unstructured.Unstructured{}
	if _, ok := policy.KindOf(o.GroupKind); !ok || o.Decode(object) != nil {
		return
	}
	for _, namespace := range policy.Parse(object).Namespaces() {
		if c := (collection{o.GroupKind, o.Namespace}); !slices.Contains(s.policies[namespace], c) {
			s.policies[namespace] = append(s.policies[namespace], c)
		}
	}
}

// readPolicies returns the policies in the files that may apply to the Rollout's namespace.
func (f *reader) readPolicies(ctx context.Context) []policy.List {
	var lists []policy.List
	for _, c := range slices.Concat(f.policies[f.rollout.Namespace], f.policies[""]) {
		kind, _ := policy.KindOf(c.GroupKind)
		list, namespace := policy.List{Kind: kind}, cmp.Or(c.namespace, f.rollout.Namespace)
		for _, name := range f.namesOf(c.GroupKind, namespace) {
			key := item{Object: f.find(c.GroupKind, client.ObjectKey{Namespace: namespace, Name: name}), namespace: namespace}
			if object := new(unstructured.Unstructured); f.parsed[key] == nil && key.Object != nil && f.decode(ctx, key.Object, namespace, object) {
				f.parsed[key] = policy.Parse(object)
			}
			if p := f.parsed[key]; p != nil {
				list.Items = append(list.Items, p)
			}
		}
		lists = append(lists, list)
	}
	return lists
}
