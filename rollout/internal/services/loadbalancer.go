package services

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// negStatus marks a Service whose pods are in a GKE network endpoint group. cloud.google.com/neg is
	// no indicator, because GKE sets it on most Services.
	negStatus = "cloud.google.com/neg-status"
	// awsPrefix begins the annotations of the AWS Load Balancer Controller.
	awsPrefix = "service.beta.kubernetes.io/aws-load-balancer-"
	// TargetGroup is the name of the load balancer behind a TargetGroupBinding.
	TargetGroup = "AWS target group"
)

// LoadBalancerOf names the cloud load balancer that a Service's annotations show to track its pods, or returns "".
func LoadBalancerOf(service *corev1.Service) string {
	switch a := service.Annotations; {
	case a[negStatus] != "":
		return "GKE network endpoint group"
	case a[awsPrefix+"type"] == "nlb-ip", a[awsPrefix+"nlb-target-type"] == "ip":
		return "AWS NLB"
	default:
		return ""
	}
}

// TargetGroupBindings maps Service names to the AWS TargetGroupBindings that send traffic directly to their pods.
func TargetGroupBindings(ctx context.Context, reader client.Reader, namespace string) (map[string]string, error) {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(schema.GroupVersionKind{Group: "elbv2.k8s.aws", Version: "v1beta1", Kind: "TargetGroupBindingList"})
	err := reader.List(ctx, list, client.InNamespace(namespace))
	if err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("cannot list the TargetGroupBindings of namespace %q: %w", namespace, err)
	}
	bindings := map[string]string{}
	for _, binding := range list.Items {
		// Targets of type instance are node ports, and kube-proxy picks the pod.
		if kind, _, _ := unstructured.NestedString(binding.Object, "spec", "targetType"); kind != "instance" {
			service, _, _ := unstructured.NestedString(binding.Object, "spec", "serviceRef", "name")
			bindings[service] = binding.GetName()
		}
	}
	return bindings, nil
}

// observeLoadBalancer looks for a cloud load balancer on the user's Services.
func (o *Observer) observeLoadBalancer(ctx context.Context, pairs []pair, found *Observation) (err error) {
	if len(pairs) > 0 && o.needsBindings() {
		found.bindings, err = TargetGroupBindings(ctx, o.Reader, o.Rollout.Namespace)
		if err != nil && (Switched(o.Rollout) || !apierrors.IsForbidden(err)) {
			return err
		}
	}
	if found.bindings == nil && o.Rollout.Status.Traffic.LoadBalancer == TargetGroup {
		found.LoadBalancer = TargetGroup
	}
	for _, p := range pairs {
		switch {
		case p.user == nil:
		case LoadBalancerOf(p.user) != "":
			found.LoadBalancer = LoadBalancerOf(p.user)
			return nil
		case found.bindings[p.name] != "":
			found.LoadBalancer = TargetGroup
		}
	}
	return nil
}

// needsBindings reports whether to read the TargetGroupBindings: before a release, or to refuse a switch.
// A rollback never waits for that API.
func (o *Observer) needsBindings() bool {
	status := &o.Rollout.Status
	isDue := status.Stable.Revision != "" && o.Templates[status.Stable.Revision] != o.Template && o.Templates[status.Release.FailedRevision] != o.Template
	return o.Template != nil && !status.Release.Stage.UnderWay() && (isDue || Switched(o.Rollout))
}
