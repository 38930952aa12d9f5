package services

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// bindingReader lists one TargetGroupBinding for Service web.
type bindingReader struct {
	client.Reader
	targetType string
	err        error
}

func (r bindingReader) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	if bindings, ok := list.(*unstructured.UnstructuredList); ok && r.err == nil {
		bindings.Items = []unstructured.Unstructured{{Object: map[string]any{
			"metadata": map[string]any{"name": "alb"},
			"spec":     map[string]any{"targetType": r.targetType, "serviceRef": map[string]any{"name": "web"}},
		}}}
	}
	return r.err
}

func TestLoadBalancer(t *testing.T) {
	nodes, down := bindingReader{targetType: "instance"}, bindingReader{err: errors.New("must not be read")}
	for name, c := range map[string]struct {
		key, value string
		reader     bindingReader
		edit       func(*Workload)
		want       string
	}{
		"NEG":       {key: negStatus, value: "{}", reader: nodes, want: "GKE network endpoint group"},
		"UnusedNEG": {key: negPrefix, value: `{"ingress":true}`, reader: nodes},
		"NLB":       {key: awsPrefix + "nlb-target-type", value: "ip", reader: nodes, want: "AWS NLB"},
		"Binding":   {reader: bindingReader{targetType: "ip"}, want: TargetGroup},
		"Forbidden": {reader: bindingReader{err: apierrors.NewForbidden(corev1.Resource("bindings"), "", errors.New("no"))}},
		"Rollback":  {reader: down, edit: func(w *Workload) { w.Rollout.Status.Release.Stage = v1alpha1.StageRollingBack }},
		"Idle": {reader: down, want: TargetGroup, edit: func(w *Workload) {
			w.Templates[stableHash], w.Rollout.Status.Traffic.LoadBalancer = w.Template, TargetGroup
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := withTemplates(rollout(), new(podTemplate("v2")), stableHash, new(podTemplate("v1")))
			if w.Rollout.Status.Release.Stage = v1alpha1.StageIdle; c.edit != nil {
				c.edit(w)
			}
			user := service(func(s *corev1.Service) { s.Annotations = map[string]string{c.key: c.value} })
			o := &Observer{Workload: w, Reader: c.reader, Cache: nodes, Services: map[string]*corev1.Service{"web": user}}
			var found Observation
			if err := o.observeLoadBalancer(t.Context(), []pair{{name: "web", user: user}}, &found); err != nil || found.LoadBalancer != c.want {
				t.Errorf("got %q and error %v, want %q", found.LoadBalancer, err, c.want)
			}
		})
	}
}

func TestSwitchNeedsDelay(t *testing.T) {
	for delay, want := range map[v1alpha1.Duration]int{"": 0, "20s": 0, "0s": 1} {
		r := rollout(func(r *v1alpha1.Rollout) {
			r.Spec.PropagationDelay, r.Spec.Traffic = delay, &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}
		})
		o := &Observer{Workload: withTemplates(r, new(podTemplate("v2")), stableHash, new(podTemplate("v1"))), Services: map[string]*corev1.Service{"web": service()}}
		if got := o.switchProblems(Observation{LoadBalancer: TargetGroup, bindings: map[string]string{"web": "alb"}}); len(got) != want {
			t.Errorf("with the delay %q, the problems are %+v", delay, got)
		}
	}
}
