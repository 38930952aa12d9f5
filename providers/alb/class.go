package alb

import (
	"context"
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

const (
	// The controllers of IngressClasses: the one that users install, and that of EKS Auto Mode.
	controller, autoModeController = "ingress.k8s.aws/alb", "eks.amazonaws.com/alb"

	classAnnotation = "kubernetes.io/ingress.class"
	usualClass      = "alb"
)

// Serves reports whether an AWS controller serves an Ingress, given the cluster's IngressClasses.
func Serves(ingress *networkingv1.Ingress, classes []networkingv1.IngressClass) bool {
	_, ok := classOf(ingress, classes)
	return ok
}

// classOf returns the IngressClass of an Ingress, if any, and whether an AWS controller serves it. The
// annotation overrides the field, and needs no IngressClass.
func classOf(ingress *networkingv1.Ingress, classes []networkingv1.IngressClass) (*networkingv1.IngressClass, bool) {
	name, annotated := ingress.Annotations[classAnnotation]
	if !annotated {
		name = ptr.Deref(ingress.Spec.IngressClassName, "")
	}
	for _, class := range classes {
		if class.Name == name || name == "" && !annotated && class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" {
			return &class, class.Spec.Controller == controller || class.Spec.Controller == autoModeController
		}
	}
	return nil, annotated && name == usualClass
}

// class returns the IngressClass of a route, if any, or an *UnsupportedError unless an AWS controller serves it.
func (p *Provider) class(ctx context.Context, r *route) (*networkingv1.IngressClass, error) {
	const field = "spec.ingressClassName"
	var list networkingv1.IngressClassList
	if err := p.Client.List(ctx, &list); err != nil {
		return nil, r.refuse(field, fmt.Sprintf("cannot list the IngressClasses: %v", err), "check the permission to list them")
	}
	class, ok := classOf(r.Ingress, list.Items)
	if !ok {
		return nil, r.refuse(field, "names no IngressClass with the controller "+controller,
			"correct the class; for ingress-nginx or Traefik, set ingress.CLASS in Weir's chart to the controller's URL")
	}
	return class, nil
}

// Handles reports whether the named Ingress is one for this provider: an AWS controller serves it, or it
// still has the target's marks. It reads only the cache.
func (p *Provider) Handles(ctx context.Context, target providers.Target, name string) (bool, error) {
	ingress := &networkingv1.Ingress{}
	if err := p.Client.Get(ctx, client.ObjectKey{Namespace: target.Namespace, Name: name}, ingress); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("cannot read Ingress %q: %w", name, err)
	} else if err != nil {
		return false, nil
	}
	_, refusal := p.class(ctx, &route{Ingress: ingress})
	return refusal == nil || split.MarksOf(ingress, target.Owner).Token != 0, nil
}
