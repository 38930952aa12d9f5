package lint

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/rollout/workload"
)

// service returns the named Service, or nil.
func (f *reader) service(ctx context.Context, name string) *corev1.Service {
	s := &corev1.Service{}
	if f.Get(ctx, f.key(name), s) != nil {
		return nil
	}
	delete(s.Spec.Selector, workload.HashLabel) // It may have been exported during a release.
	return s
}

// showsSelection reports whether the files show if s selects the workload's pods. Kustomize may add the labels later.
func (f *reader) showsSelection(s *corev1.Service) bool {
	return s != nil && len(s.Spec.Selector) > 0 && len(f.pod.Labels) > 0
}

// classify returns the backends of a route that are the workload's Services, and those that may be.
func (f *reader) classify(ctx context.Context, backends []string) (own, unknown []string) {
	refs, isWeirs := f.rollout.Spec.Traffic.ServiceRefs, map[string]bool{f.rollout.Spec.PreviewServiceName(): true}
	for _, name := range backends {
		isWeirs[workload.CanaryServiceName(name)] = true
	}
	for _, name := range backends {
		switch s := f.service(ctx, name); {
		case slices.Contains(refs, v1alpha1.ServiceReference{Name: name}):
			own = append(own, name)
		case len(refs) > 0, isWeirs[name] && len(backends) > 1:
		case !f.showsSelection(s):
			unknown = append(unknown, name)
		case labels.ValidatedSetSelector(s.Spec.Selector).Matches(labels.Set(f.pod.Labels)):
			own = append(own, name)
		}
	}
	if len(own) == 0 && len(unknown) == 1 { // Every route must lead to the workload.
		return unknown, nil
	}
	return own, unknown
}

// serviceFindings checks the routed Services and their policies. They are assumed to exist and to select the
// workload's pods, unless the files show otherwise. behind names the backends of the routes.
func (f *reader) serviceFindings(ctx context.Context, routed, behind []string) (findings []Finding) {
	pod := f.pod
	if len(pod.Labels) == 0 {
		pod.Labels = labels.Set{v1alpha1.RolloutLabel: f.rollout.Name}
	}
	var backends []corev1.Service
	listed, copies := map[string]*corev1.Service{}, []string{f.rollout.Spec.PreviewServiceName()}
	for _, name := range routed {
		s := f.service(ctx, name)
		if s != nil {
			backends = append(backends, *s)
		}
		if s = cmp.Or(s, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}}); !f.showsSelection(s) {
			s.Spec.Selector = pod.Labels
		}
		listed[name], copies = s, append(copies, workload.CanaryServiceName(name))
	}
	for _, name := range copies {
		if s := f.service(ctx, name); s != nil && listed[name] == nil {
			listed[name] = s
		}
	}
	problems, _ := workload.ServiceProblems(ctx, f, f.rollout, &pod, listed, behind) // A failed read shows nothing.
	for _, p := range problems {
		findings = append(findings, f.finding(p.Field, p.Message))
	}
	refusals, _ := (&discovery.Cluster{Client: f, Policies: &discovery.Policies{Namespace: f.rollout.Namespace, Lists: f.attached}}).Bypasses(ctx, f.rollout, &discovery.Workload{}, backends, discovery.Routing{Backends: backends})
	for _, text := range refusals {
		findings = append(findings, f.finding("spec.traffic", text))
	}
	return findings
}
