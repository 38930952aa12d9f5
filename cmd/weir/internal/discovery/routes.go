package discovery

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout/explain"
)

// ofWeir selects the objects of Weir's chart.
var ofWeir = client.MatchingLabels{"app.kubernetes.io/name": "weir"}

// Routes returns the routes that lead to any of the Services, the most capable kinds first, and an
// error for each kind that cannot be listed.
func (c *Cluster) Routes(ctx context.Context, namespace string, services []corev1.Service) (refs []v1alpha1.RouteReference, unread []error) {
	isOwn := func(name string) bool {
		return slices.ContainsFunc(services, func(s corev1.Service) bool { return s.Name == name })
	}
	for _, part := range router.Parts(c, nil, nil) {
		for _, dialect := range part.Dialects {
			kind := dialect.Kind()
			routes, err := c.listKind(ctx, namespace, kind.GroupVersionKind, kind.Older...)
			if err != nil {
				unread = append(unread, err)
			}
			for _, route := range routes {
				if slices.ContainsFunc(dialect.Rules(&route), func(r split.Rule) bool {
					return slices.ContainsFunc(r.Backends, func(b split.Backend) bool { return isOwn(b.Service) })
				}) {
					refs = append(refs, v1alpha1.RouteReference{Kind: kind.Kind, Name: route.GetName()})
				}
			}
		}
	}
	var list networkingv1.IngressList
	if err := c.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		unread = append(unread, explain.Cannot("list Ingresses", err))
	}
	var classes networkingv1.IngressClassList
	_ = c.List(ctx, &classes) // Most users may not.
	for _, item := range list.Items {
		if item.Labels[v1alpha1.ManagedLabel] != "" {
			continue
		}
		// The guess finds an Ingress whose class is missing, so that Preflight can say so.
		isALB := alb.Serves(&item, classes.Items) || alb.GuessClass(&item).Spec.Controller != ""
		if isALB && slices.ContainsFunc(alb.Services(&item), isOwn) || slices.ContainsFunc(item.Spec.Rules, func(r networkingv1.IngressRule) bool {
			return r.HTTP != nil && slices.ContainsFunc(r.HTTP.Paths, func(p networkingv1.HTTPIngressPath) bool {
				return p.Backend.Service != nil && isOwn(p.Backend.Service.Name)
			})
		}) {
			refs = append(refs, v1alpha1.RouteReference{Kind: ingress.Kind, Name: item.Name})
		}
	}
	return refs, unread
}

// listKind lists a kind in the newest version that the cluster serves. It returns nil if there is none.
func (c *Cluster) listKind(ctx context.Context, namespace string, kind schema.GroupVersionKind, older ...string) ([]unstructured.Unstructured, error) {
	for _, version := range append([]string{kind.Version}, older...) {
		var list unstructured.UnstructuredList
		list.SetGroupVersionKind(schema.GroupVersionKind{Group: kind.Group, Version: version, Kind: kind.Kind + "List"})
		if err := c.List(ctx, &list, client.InNamespace(namespace)); err == nil {
			return list.Items, nil
		} else if !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
			return nil, explain.Cannot("list "+kind.Kind+"s", err)
		}
	}
	return nil, nil
}
