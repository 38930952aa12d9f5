package controller

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/spf13/pflag"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/ingress/served"
	"github.com/weir-dev/weir/rollout/workload"
)

// IngressOptions are the flags for releases through Ingresses.
type IngressOptions struct {
	// Classes maps each IngressClass to the addresses of its controllers. Without any, and without ALB,
	// Weir does not read Ingresses.
	Classes map[string][]*url.URL
	// StableAddress and CanaryAddress are where the two backends of the check listen.
	StableAddress, CanaryAddress string
	// ALB allows Weir to split the Ingresses of the AWS Load Balancer Controller.
	ALB bool
}

func (o *IngressOptions) bind(flags *pflag.FlagSet) {
	flags.BoolVar(&o.ALB, "alb", false, "split the Ingresses of the AWS Load Balancer Controller; needs the permissions that the chart's value alb grants")
	flags.Func("ingress", "`CLASS=URL` at which the controller of an IngressClass serves requests; repeatable; needs the objects and rights that the chart's value ingress creates", o.add)
	flags.StringVar(&o.StableAddress, "ingress-stable-bind-address", noAddress, "where the stable backend for checking Ingress controllers listens; 0 turns it off")
	flags.StringVar(&o.CanaryAddress, "ingress-canary-bind-address", noAddress, "where the canary backend for checking Ingress controllers listens; 0 turns it off")
}

// add reads one value of --ingress.
func (o *IngressOptions) add(value string) error {
	class, text, _ := strings.Cut(value, "=")
	if len(validation.IsDNS1123Subdomain(class)) > 0 {
		return fmt.Errorf("%q is not the name of an IngressClass: use CLASS=URL", class)
	}
	address, err := served.ParseAddress(text)
	if err != nil {
		return err
	}
	if o.Classes == nil {
		o.Classes = map[string][]*url.URL{}
	}
	o.Classes[class] = append(o.Classes[class], address)
	return nil
}

// newIngressProvider makes the provider for Ingresses, and adds its check to the manager.
func newIngressProvider(mgr manager.Manager, wake func(v1alpha1.Key), options Options) (*ingress.Provider, error) {
	provider := &ingress.Provider{Client: mgr.GetClient(), Live: mgr.GetAPIReader(), CopyLabels: workload.CopyLabels}
	if len(options.Ingress.Classes) == 0 {
		return provider, nil
	}
	checker := served.New(served.Options{
		Classes: options.Ingress.Classes, Namespace: options.Namespace, Client: provider.Client, Live: provider.Live,
		Resolve: net.DefaultResolver.LookupNetIP,
		Dial:    egress.New(egress.Options{AllowPrivate: true, AllowLoopback: true}).DialContext,
		Wake:    func(rollout types.NamespacedName) { wake(v1alpha1.RolloutKey(rollout)) },
	})
	if err := mgr.Add(checker); err != nil {
		return nil, fmt.Errorf("cannot check the Ingress controllers: %w", err)
	}
	provider.Checker = checker
	return provider, nil
}

// newALBProvider returns the provider for ALB Ingresses, or nil if they are not enabled.
func newALBProvider(mgr manager.Manager, options Options) *alb.Provider {
	if !options.Ingress.ALB {
		return nil
	}
	return &alb.Provider{Client: mgr.GetClient(), Live: mgr.GetAPIReader()}
}

// ingresses returns the watches for users' Ingresses, canary Ingresses and IngressClasses.
func (w watches) ingresses(c cache.Cache, options Options) []source.Source {
	if len(options.Ingress.Classes) == 0 && !options.Ingress.ALB {
		return nil
	}
	sources := []source.Source{
		source.Kind[client.Object](c, &networkingv1.Ingress{}, handler.EnqueueRequestsFromMapFunc(w.byRoute(ingress.Kind)), specChanged()),
		source.Kind[client.Object](c, &networkingv1.Ingress{}, handler.EnqueueRequestsFromMapFunc(byManager), specChanged()),
	}
	if options.Ingress.ALB {
		sources = append(sources, source.Kind[client.Object](c, &networkingv1.IngressClass{}, handler.EnqueueRequestsFromMapFunc(w.byIngressClass)))
	}
	return sources
}

// byIngressClass maps an IngressClass to every Rollout with an Ingress. Classes are few and rarely change.
func (w watches) byIngressClass(ctx context.Context, _ client.Object) []reconcile.Request {
	return w.requests(ctx, func(r *v1alpha1.Rollout) bool { return r.Spec.Provider() == v1alpha1.ProviderIngress })
}
