package router

import (
	"context"
	"errors"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout/workload"
)

// RefsField is the field of a Rollout under which the problems of its routes are reported.
const RefsField = "spec.traffic.routeRefs"

// Parts returns the providers for all kinds of route but Ingress. The clients of the meshes may be nil.
func Parts(reader client.Reader, proxies istio.Proxies, streams linkerd.Streams) []split.Part {
	return []split.Part{gatewayapi.Part(reader), istio.Part(reader, proxies), linkerd.Part(reader, streams)}
}

// ReadOnly returns a router that can only observe the routes of a namespace. It asks no control plane.
func ReadOnly(reader client.Reader, mapper meta.RESTMapper, namespace string, checker Assumed) ByKind {
	c := readOnly{reader: reader, mapper: mapper, namespace: namespace}
	return ByKind{
		Ingresses: &ingress.Provider{Client: c, Live: c, CopyLabels: workload.CopyLabels, Checker: checker},
		ALB:       &alb.Provider{Client: c, Live: c},
		Others:    split.New(c, c, Parts(c, nil, nil)...),
	}
}

// Assumed is an ingress.Checker that assumes a product, because only Weir's pod can test a controller.
type Assumed struct {
	Controller ingress.Controller
	// KnowsClass is nil if all classes are known.
	KnowsClass func(class string) bool
}

// Knows implements ingress.Checker.
func (a Assumed) Knows(class string) bool { return a.KnowsClass == nil || a.KnowsClass(class) }

// Follow implements ingress.Checker.
func (a Assumed) Follow(context.Context, string, ingress.Subject) ingress.Report {
	return ingress.Report{Verdict: ingress.Obeys, Controller: a.Controller, InForce: true}
}

// readOnly has the methods of a client that providers need to observe.
type readOnly struct {
	client.Client // It is nil.
	reader        client.Reader
	mapper        meta.RESTMapper
	namespace     string
}

func (c readOnly) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	return c.reader.Get(ctx, key, obj, opts...)
}

// List completes a failed list of IngressClasses with guesses, because most users may not read them.
func (c readOnly) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	err := c.reader.List(ctx, list, opts...)
	if classes, ok := list.(*networkingv1.IngressClassList); ok && err != nil {
		var ingresses networkingv1.IngressList
		err = c.reader.List(ctx, &ingresses, client.InNamespace(c.namespace))
		for i := range ingresses.Items {
			if class := alb.GuessClass(&ingresses.Items[i]); class.Spec.Controller != "" {
				classes.Items = append(classes.Items, class)
			}
		}
	}
	return err
}

// Create refuses even a dry run, whose result would depend on the user's rights.
func (readOnly) Create(context.Context, client.Object, ...client.CreateOption) error {
	return errors.ErrUnsupported
}

func (c readOnly) RESTMapper() meta.RESTMapper { return c.mapper }
