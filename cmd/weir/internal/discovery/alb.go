package discovery

import (
	"context"
	"errors"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/alb"
)

// albClient is a client that guesses the IngressClasses if the user may not list them, as most may not.
type albClient struct {
	client.Client
	classes []networkingv1.IngressClass
	// unread is why the classes are guessed.
	unread error
}

// WithIngressClasses returns a client that lists classes instead of the IngressClasses of c.
func WithIngressClasses(c client.Client, classes []networkingv1.IngressClass) client.Client {
	return albClient{Client: c, classes: classes}
}

func (c *Cluster) albClient(ctx context.Context, ingresses []networkingv1.Ingress) albClient {
	var list networkingv1.IngressClassList
	err := c.List(ctx, &list)
	for i := range ingresses {
		if class := alb.GuessClass(&ingresses[i]); err != nil && class.Spec.Controller != "" {
			list.Items = append(list.Items, class)
		}
	}
	return albClient{c.Client, list.Items, err}
}

func (a albClient) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if classes, ok := list.(*networkingv1.IngressClassList); ok {
		classes.Items = a.classes
		return nil
	}
	return a.Client.List(ctx, list, opts...)
}

// checkSetup records in found whether the controller may split the ALB Ingresses of r.
func (a albClient) checkSetup(ctx context.Context, r *v1alpha1.Rollout, found *Routing) {
	// The chart's value alb creates this binding.
	binding := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "admissionregistration.k8s.io/v1", Kind: "ValidatingAdmissionPolicyBinding"}}
	switch err := a.Get(ctx, client.ObjectKey{Name: "weir-alb"}, binding); {
	case apierrors.IsNotFound(err):
		found.addProblem(errors.New("the controller may not change the Ingresses of an AWS ALB: set alb to true in Weir's chart"))
	case r.Status.Traffic.LoadBalancer == found.LoadBalancer: // The controller has read what the user may not.
	case err != nil:
		found.addUnread("whether Weir's chart has alb: true, which an ALB Ingress needs", err)
	case a.unread != nil:
		found.addUnread("whether the IngressClass is one of an AWS ALB", a.unread)
	}
}
