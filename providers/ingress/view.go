package ingress

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// view groups a namespace's Ingresses by their role for one target. They may belong to a cache and must
// not be modified.
type view struct {
	providers.Target
	// canaries are the target's canary Ingresses by name, including those whose route is gone.
	canaries map[string]*networkingv1.Ingress
	// users are the Ingresses that the target names, by the name of their canary Ingress.
	users map[string]*networkingv1.Ingress
	// others are all Ingresses but the canaries, sorted by name.
	others []*networkingv1.Ingress
}

// read replaces the view's Ingresses with the current ones.
func (v *view) read(ctx context.Context, reader client.Reader) error {
	var list networkingv1.IngressList
	if err := reader.List(ctx, &list, client.InNamespace(v.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list the Ingresses of namespace %q: %w", v.Namespace, err)
	}
	v.canaries, v.users, v.others = map[string]*networkingv1.Ingress{}, map[string]*networkingv1.Ingress{}, nil
	for i := range list.Items {
		ingress := &list.Items[i]
		if ingress.Labels[v1alpha1.ManagedLabel] == v.Owner {
			v.canaries[ingress.Name] = ingress
			continue
		}
		v.others = append(v.others, ingress)
		if v.isNamed(ingress) {
			v.users[canaryName(v.Owner, ingress.Name)] = ingress
		}
	}
	slices.SortFunc(v.others, func(a, b *networkingv1.Ingress) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

// isNamed reports whether an Ingress is one of the target's routes.
func (v *view) isNamed(ingress *networkingv1.Ingress) bool {
	return slices.ContainsFunc(v.Routes, func(ref v1alpha1.RouteReference) bool { return ref.Name == ingress.Name })
}

// names returns the sorted names of the canary Ingresses that exist or may be needed.
func (v *view) names() []string {
	return unique(slices.AppendSeq(slices.Collect(maps.Keys(v.canaries)), maps.Keys(v.users)))
}

func unique(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}

// wanted returns the paths that an existing canary Ingress should have. It returns nil if the user's
// Ingress is gone, or has moved to a class whose controller may not have been checked.
func (v *view) wanted(canary *networkingv1.Ingress) []path {
	user := v.users[canary.Name]
	if user == nil || classOf(user) != classOf(canary) {
		return nil
	}
	return canaryPaths(user, v.Pairs)
}

// isUnexpected reports whether a canary Ingress gets requests that the target does not ask for,
// whatever its weight.
func (v *view) isUnexpected(canary *networkingv1.Ingress) bool {
	return !hasAll(v.wanted(canary), pathsOf(canary)) || !hasRouting(canary, nil) && !hasRouting(canary, headerOf(v.Extras))
}

// sharing returns user and the Ingresses that are split along with it. Controllers attach a canary to a
// Service and port, not to an Ingress.
func (v *view) sharing(user *networkingv1.Ingress) []*networkingv1.Ingress {
	split := stablePaths(user, v.Pairs)
	isSplit := func(p path) bool {
		return slices.ContainsFunc(split, func(s path) bool { return s.backend == p.backend })
	}
	return slices.DeleteFunc(slices.Clone(v.others), func(other *networkingv1.Ingress) bool {
		return isSet(other, canaryAnnotation) || !mayShareController(user, other) || !slices.ContainsFunc(pathsOf(other), isSplit)
	})
}

// mayShareController reports whether the controller of the user's Ingress may serve the other.
func mayShareController(user, other *networkingv1.Ingress) bool {
	return classOf(other) == "" || classOf(other) == classOf(user)
}
