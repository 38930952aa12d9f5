package alb

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

// AWS enforces these limits when the controller deploys a rule.
const (
	maxWeight       = 999
	maxTargetGroups = 5
)

// action is the value of an annotation actions.NAME. Keys match in any case, and unknown ones are ignored.
type action struct {
	external
	Type                                string
	FixedResponseConfig, RedirectConfig struct{ StatusCode string }
	ForwardConfig                       *struct{ TargetGroups []target }
}

// external names a target group that is managed outside the cluster.
type external struct{ TargetGroupARN, TargetGroupName *string }

func (e external) isExternal() bool { return e != external{} }

type target struct {
	external
	ServiceName *string
	ServicePort *intstr.IntOrString
	Weight      *int32
}

func (r *Rule) setBackend(backend networkingv1.IngressBackend, services Services) error {
	s := backend.Service
	if s == nil {
		return errors.New("a backend is not a Service")
	}
	for _, key := range []string{"conditions." + s.Name, "transforms." + s.Name} {
		if _, ok := r.Ingress.Annotations[Prefix+key]; ok {
			return fmt.Errorf("the sandbox does not support %s", key)
		}
	}
	if s.Port.Name != UseAnnotation {
		port := intstr.FromInt32(s.Port.Number)
		if s.Port.Name != "" {
			port = intstr.FromString(s.Port.Name)
		}
		return r.forward([]target{{ServiceName: &s.Name, ServicePort: &port}}, services)
	}
	text, ok := r.Ingress.Annotations[Prefix+"actions."+s.Name]
	if !ok {
		r.Status = http.StatusServiceUnavailable
		return nil
	}
	var a action
	if err := json.Unmarshal([]byte(text), &a); err != nil {
		return fmt.Errorf("cannot parse actions.%s: %w", s.Name, err)
	}
	switch {
	case a.Type == "fixed-response":
		return r.answer(a.FixedResponseConfig.StatusCode)
	case a.Type == "redirect":
		return r.answer(strings.TrimPrefix(a.RedirectConfig.StatusCode, "HTTP_"))
	case a.Type != "forward":
		return fmt.Errorf("actions.%s has the unknown type %q", s.Name, a.Type)
	case a.isExternal() == (a.ForwardConfig != nil):
		return fmt.Errorf("actions.%s needs either forwardConfig or a target group's ARN or name", s.Name)
	case a.isExternal():
		return r.forward([]target{{external: a.external}}, services)
	}
	return r.forward(a.ForwardConfig.TargetGroups, services)
}

func (r *Rule) answer(code string) (err error) {
	if r.Status, err = strconv.Atoi(code); err != nil || r.Status < 200 || r.Status > 599 {
		return fmt.Errorf("invalid statusCode %q", code)
	}
	return nil
}

func (r *Rule) forward(targets []target, services Services) error {
	if len(targets) == 0 || len(targets) > maxTargetGroups {
		return fmt.Errorf("an action has %d target groups: want 1 to %d", len(targets), maxTargetGroups)
	}
	for _, t := range targets {
		group := TargetGroup{Weight: ptr.Deref(t.Weight, 1)}
		switch {
		case t.isExternal() == (t.ServiceName != nil):
			return errors.New("a target group needs either serviceName or an ARN or name")
		case t.Weight == nil && len(targets) > 1:
			return errors.New("each of several target groups needs a weight")
		case group.Weight < 0 || group.Weight > maxWeight:
			return fmt.Errorf("invalid weight %d: want 0 to %d", group.Weight, maxWeight)
		case t.isExternal():
			r.TargetGroups = append(r.TargetGroups, group)
			continue
		case t.ServicePort == nil:
			return fmt.Errorf("the target group of Service %s has no servicePort", *t.ServiceName)
		}
		service, ok := services(r.Ingress.Namespace, *t.ServiceName)
		if !ok && len(targets) == 1 {
			r.Status = http.StatusServiceUnavailable
			return nil
		}
		if !ok {
			return fmt.Errorf("there is no Service %s", *t.ServiceName)
		}
		group.Service, group.PortRef = service, intstr.Parse(t.ServicePort.String())
		if err := group.setPort(r.Ingress); err != nil {
			return err
		}
		r.TargetGroups = append(r.TargetGroups, group)
	}
	return nil
}

func (g *TargetGroup) setPort(ing *networkingv1.Ingress) error {
	i := slices.IndexFunc(g.Service.Spec.Ports, func(p corev1.ServicePort) bool {
		return g.PortRef == intstr.FromString(p.Name) || g.PortRef == intstr.FromInt32(p.Port)
	})
	if i < 0 {
		return fmt.Errorf("there is no port %s in Service %s", g.PortRef.String(), g.Service.Name)
	}
	g.Port = g.Service.Spec.Ports[i]
	const key = Prefix + "target-type"
	switch kind := cmp.Or(g.Service.Annotations[key], ing.Annotations[key], "instance"); {
	case kind != "ip" && kind != "instance":
		return fmt.Errorf("unknown target-type %q", kind)
	case kind == "instance" && g.Port.NodePort == 0:
		return fmt.Errorf("instance targets need a node port, and Service %s has none", g.Service.Name)
	}
	return nil
}
