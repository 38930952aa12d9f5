package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/decide"
)

// An Outlook is the result of the controller's preflight, with what the cluster shows of Weir's chart.
type Outlook struct {
	rollout.Outlook
	// IsPartial is true if the controller may refuse the routes for what the user cannot read. Warnings say what that is.
	IsPartial bool
	// NeedsTest is true if an Ingress controller is tested only when a release starts.
	NeedsTest bool
	// PoliciesErr and OthersErr say which checks of the policies, and of all but them and the routes, were skipped.
	PoliciesErr, OthersErr error
}

// IsRouteProblem reports whether p concerns the routes or their backends.
func (o *Outlook) IsRouteProblem(p decide.Problem) bool {
	return p.Field == router.RefsField && !slices.Contains(o.Bypasses, p)
}

// RouteProblems describes the problems of the routes, or returns "".
func (o *Outlook) RouteProblems() string {
	return Describe(slices.DeleteFunc(slices.Clone(o.Problems), func(p decide.Problem) bool { return !o.IsRouteProblem(p) }))
}

// Describe joins the messages of problems.
func Describe(problems []decide.Problem) string {
	var texts []string
	for _, p := range problems {
		texts = append(texts, p.Message)
	}
	return strings.Join(texts, "; ")
}

// Preflight returns what the controller would make of the next release of r. reader is c, or a view of it.
func (c *Cluster) Preflight(ctx context.Context, reader client.Reader, r *v1alpha1.Rollout) (o Outlook) {
	var checksErr error
	checks := sync.OnceValue(func() (list networkingv1.IngressList) {
		o.NeedsTest, checksErr = true, cannotTell("which IngressClasses Weir is set up for", c.List(ctx, &list, ofWeir))
		return list
	})
	// Traefik has more obstacles than ingress-nginx. The chart creates an Ingress for each class in its value ingress.
	checker := router.Assumed{Controller: ingress.Traefik, KnowsClass: func(class string) bool {
		return slices.ContainsFunc(checks().Items, func(i networkingv1.Ingress) bool {
			return i.Spec.IngressClassName != nil && *i.Spec.IngressClassName == class
		}) || checksErr != nil
	}}
	policies := c.policies(ctx, r)
	o.Outlook = rollout.Preflight(ctx, reader, r, rollout.PreflightOptions{
		NewRouter: func(reader client.Reader) rollout.Routes {
			return router.ReadOnly(reader, c.RESTMapper(), r.Namespace, checker)
		},
		CheckAccess: istio.CheckAccess, Policies: policies.Lists,
	})
	o.PoliciesErr = cannotTell(keepsPolicies, cmp.Or(policies.err, o.Unread.Policies.First()))
	// The commands say themselves that they may not read classes and sources.
	o.OthersErr = cannotTell("whether a release would start", o.Unread.Others.First("RolloutClass", "Namespace", "MetricSource", "TargetGroupBinding", "HorizontalPodAutoscaler", "ScaledObject"))
	o.Err = cmp.Or(o.Err, checksErr)
	unread := o.Unread.Routes
	o.IsPartial = len(o.Warnings) > 0 && cmp.Or(unread["Gateway"], unread["GatewayClass"]) != nil
	o.addUnread("whether the pods are in Istio's ambient mode and lack a waypoint", cmp.Or(unread["Namespace"], unread["Pod"]))
	o.addUnread(keepsPolicies, unread.First("Gateway", "GatewayClass", "Namespace", "Pod", "IngressClass"))
	if r.Spec.Provider() == v1alpha1.ProviderIngress && o.LoadBalancer == alb.LoadBalancer {
		c.checkALB(ctx, r, &o)
	}
	return o
}

// checkALB adds to o whether the controller may split the ALB Ingresses of r. The chart's value alb creates a binding.
func (c *Cluster) checkALB(ctx context.Context, r *v1alpha1.Rollout, o *Outlook) {
	switch found, err := daemon.HasBinding(ctx, c, "ValidatingAdmissionPolicyBinding", "weir-alb"); {
	case !found && err == nil:
		o.Problems = append(o.Problems, decide.Problem{
			Reason: v1alpha1.ReasonUnsupported, Field: router.RefsField,
			Message: "the controller may not change the Ingresses of an AWS ALB: set alb to true in Weir's chart",
		})
	case r.Status.Traffic.LoadBalancer == alb.LoadBalancer: // The status proves that the chart allows ALBs.
	case err != nil:
		o.addUnread("whether Weir's chart has alb: true, which an ALB Ingress needs", err)
	default:
		o.addUnread("whether the IngressClass is one of an AWS ALB", o.Unread.Routes["IngressClass"])
	}
}

// addUnread warns that a question about the routes is open, unless err is nil.
func (o *Outlook) addUnread(question string, err error) {
	if err != nil {
		o.IsPartial, o.Warnings = true, append(o.Warnings, cannotTell(question, err).Error())
	}
}

// cannotTell returns nil if err is nil.
func cannotTell(question string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot tell %s: %w", question, err)
}

const keepsPolicies = "whether Weir's copies of rules and Services keep their policies"

// Policies has the policies that may apply to a namespace.
type Policies struct {
	Namespace string
	Lists     []policy.List
	// err is why their kinds could not be discovered.
	err error
}

// policies returns those that the copies of r's rules and Services must keep.
func (c *Cluster) policies(ctx context.Context, r *v1alpha1.Rollout) *Policies {
	if t := r.Spec.Traffic; t == nil || len(t.RouteRefs) == 0 && t.PreviewServiceName == "" {
		return &Policies{}
	}
	if c.Policies == nil || c.Policies.Namespace != r.Namespace {
		c.Policies = c.readPolicies(ctx, r.Namespace)
	}
	return c.Policies
}

func (c *Cluster) readPolicies(ctx context.Context, namespace string) *Policies {
	var kinds []policy.Kind
	api, err := discovery.NewDiscoveryClientForConfig(c.API)
	if err == nil {
		kinds, err = (&policy.Discovery{API: api, Reader: c}).Kinds(ctx)
	}
	lists := policy.Read(ctx, c, namespace, kinds)
	for i := range lists {
		if apierrors.IsForbidden(lists[i].Err) { // The controller has other rights, so this must not cause a refusal.
			lists[i].Err = errors.New("you lack the permission")
		}
	}
	return &Policies{namespace, lists, err}
}
