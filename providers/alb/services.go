package alb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
)

// services holds the user's Services by name. The checks skip a Service that is missing.
type services map[string]corev1.Service

// readServices returns the target's stable Services. After an error, it still returns those that it could read.
func readServices(ctx context.Context, reader client.Reader, target providers.Target) (services, error) {
	known := services{}
	var failures []error
	for _, pair := range target.Pairs {
		service, err := readService(ctx, reader, target.Namespace, pair.Stable)
		if failures = append(failures, err); err == nil {
			known[pair.Stable] = service
		}
	}
	return known, errors.Join(failures...)
}

func readService(ctx context.Context, reader client.Reader, namespace, name string) (service corev1.Service, err error) {
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &service); err != nil {
		return service, fmt.Errorf("cannot read Service %q: %w", name, err)
	}
	return service, nil
}

// setting returns an annotation of the AWS controller. The Service's overrides the Ingress's.
func (r *route) setting(service corev1.Service, name string) string {
	if value, ok := service.Annotations[awsPrefix+name]; ok {
		return value
	}
	return r.Annotations[awsPrefix+name]
}

// loginProblem returns an error if a second target group would change how users log in. The AWS controller
// reads a Service's auth annotations only if it is the action's only target group.
func (r *route) loginProblem(a action, known services) error {
	groups := a.newest().groups
	if len(groups) != 1 {
		return nil
	}
	service := known[groups[0].service]
	if !hasLogin(service.Annotations) && !hasLogin(r.Annotations) {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(service.Annotations)) {
		if strings.HasPrefix(key, awsPrefix+"auth-") && service.Annotations[key] != r.Annotations[key] {
			return &providers.UnsupportedError{
				Object: "Service/" + service.Name, Field: annotationField(key),
				Problem: "a release would remove or change this login, because the AWS controller ignores it in an action with two target groups",
				Remedy:  "move the auth-* annotations to Ingress " + r.Name + ", and any paths that need other settings to a second Ingress",
			}
		}
	}
	return nil
}

func hasLogin(annotations map[string]string) bool {
	return cmp.Or(annotations[awsPrefix+"auth-type"], "none") != "none"
}

// dropsLogin reports whether the canary group leaves an action without the login that its Service asks for.
func (r *route) dropsLogin(a action, known services) bool {
	return a.isSplit && !hasLogin(r.Annotations) && r.loginProblem(a, known) != nil
}

// stickinessProblem returns an error if sticky target groups would share an action that is not sticky.
func (r *route) stickinessProblem(a action, known services) error {
	f := a.newest()
	for _, g := range f.groups {
		service, ok := known[g.service]
		attributes := strings.Join(strings.Fields(r.setting(service, "target-group-attributes")), "")
		if ok && !f.sticky && slices.Contains(strings.Split(strings.ToLower(attributes), ","), "stickiness.enabled=true") {
			return r.refuse(annotationField(actionPrefix+a.name), fmt.Sprintf("Service %s has sticky targets, so AWS would reject a second target group", g.service),
				`add "targetGroupStickinessConfig":{"enabled":true,"durationSeconds":60} to forwardConfig`)
		}
	}
	return nil
}

// controlPortProblem returns an error if the canary would lack the limit on concurrent requests, whose
// annotation has the Service's name in its key.
func (r *route) controlPortProblem(a action, known services) error {
	for _, g := range a.newest().groups {
		service, ok := known[g.service]
		key := func(name string) string { return "target-control-port." + name + "." + g.port }
		stable, canary := key(g.service), key(r.pairs.canaryOf(g.service))
		if port := r.setting(service, stable); ok && port != "" && r.setting(service, canary) == "" {
			return r.refuse(annotationField(awsPrefix+stable), "does not apply to the canary's target group", fmt.Sprintf("add the annotation %s: %q", awsPrefix+canary, port))
		}
	}
	return nil
}

// mayUseNodePorts reports whether the targets may be instances. The parameters of a class override the
// annotation, and a flag of the AWS controller sets its default.
func (r *route) mayUseNodePorts(class *networkingv1.IngressClass, service corev1.Service) bool {
	return r.setting(service, "target-type") != "ip" || class != nil && class.Spec.Parameters != nil
}

// checkCanaries returns an error unless the AWS controller can make target groups of the canary Services.
// Otherwise it would stop updating the whole IngressGroup.
func (r *route) checkCanaries(ctx context.Context, reader client.Reader, known services) error {
	hasNodePorts := func(s corev1.Service) bool {
		return slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 })
	}
	for _, pair := range r.pairs {
		if !slices.ContainsFunc(r.actions, func(a action) bool { return a.newest().hasStable(pairs{pair}) }) {
			continue
		}
		canary, err := readService(ctx, reader, r.Namespace, pair.Canary)
		if err != nil {
			return err
		}
		if stable := known[pair.Stable]; r.mayUseNodePorts(nil, stable) && hasNodePorts(stable) && !hasNodePorts(canary) {
			return fmt.Errorf("cannot add Service %q to Ingress %q: instance targets need node ports, and it has none", pair.Canary, r.Name)
		}
	}
	return nil
}
