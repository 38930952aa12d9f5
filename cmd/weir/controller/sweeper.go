package controller

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/providers/split"
)

// newSweeper returns a Sweeper for the user-owned kinds that Weir modifies.
func newSweeper(mgr manager.Manager, routes []split.Kind, options Options) *ownership.Sweeper {
	kinds := []schema.GroupKind{
		{Group: appsv1.GroupName, Kind: deploymentKind},
		{Group: corev1.GroupName, Kind: "Service"},
	}
	if options.StatefulSets {
		kinds = append(kinds, schema.GroupKind{Group: appsv1.GroupName, Kind: statefulSetKind})
	}
	if options.Ingress.ALB {
		kinds = append(kinds, schema.GroupKind{Group: networkingv1.GroupName, Kind: ingress.Kind})
	}
	for _, route := range routes {
		kinds = append(kinds, route.GroupKind())
	}
	return &ownership.Sweeper{Live: mgr.GetAPIReader(), Client: mgr.GetClient(), Kinds: kinds, Namespaces: options.Namespaces}
}
