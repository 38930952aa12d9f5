// Package discovery finds what a release of a workload depends on: its Services, its routes, and the
// Prometheus that has its metrics. It reads with the user's rights, and writes nothing.
package discovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload"
)

// A Cluster holds the user's connections.
type Cluster struct {
	client.Client
	API *rest.Config
	// Flags holds the address and the labels of Prometheus, as far as the user has given them.
	Flags v1alpha1.PrometheusSource
	// HasCredentials is true if Direct sends any.
	HasCredentials bool
	// Direct returns a client that connects from the user's machine.
	Direct func(v1alpha1.PrometheusSource) (*prometheus.Source, error)
	// Policies caches the policies of one namespace. Those of another are read when they are needed.
	Policies *Policies
}

// A Workload is a Deployment or a StatefulSet.
type Workload struct {
	metav1.ObjectMeta
	Kind     string
	Replicas int32
	Template *corev1.PodTemplateSpec
	Probes   []metrics.Probe
	// Pods names its oldest running pods, or else the workload.
	Pods metrics.Owners
	// Problems are the settings for which the controller refuses it.
	Problems []decide.Problem

	// podLabels are those of the template, and runningLabels those of the oldest running pod, if any.
	podLabels, runningLabels labels.Set
	selector                 *metav1.LabelSelector
	// ignoredLabel is one that another tool adds to the selectors of Services.
	ignoredLabel string
}

// HasPodLabel reports whether the oldest running pod has a value for a label, or else the pod template.
func (w *Workload) HasPodLabel(key string) bool {
	return w.runningLabels[key] != "" || w.runningLabels == nil && w.podLabels[key] != ""
}

// OneVersion explains [Workload.RunsOneVersion].
const OneVersion = "no counters can be compared, because the only pod of a StatefulSet is replaced at once: run at least two"

// RunsOneVersion reports whether a release never runs a canary pod beside a stable one.
func (w *Workload) RunsOneVersion() bool { return w.Kind == v1alpha1.KindStatefulSet && w.Replicas < 2 }

// ServesUsers reports whether the pods' requests are worth one of the fitting analyses. Many workers answer probes
// and scrapes. A StatefulSet is taken to have a Service.
func (w *Workload) ServesUsers(services []corev1.Service, fitting []exporters.Analysis) bool {
	return len(fitting) > 0 && (len(services) > 0 || w.Kind == v1alpha1.KindStatefulSet || slices.ContainsFunc(fitting, exporters.Analysis.HasUsers))
}

// String returns the kind and the name.
func (w *Workload) String() string { return w.Kind + " " + w.Name }

// Workload reads a workload. An empty kind means a Deployment, or else a StatefulSet.
func (c *Cluster) Workload(ctx context.Context, kind string, key client.ObjectKey) (*Workload, error) {
	var err error
	if d := new(appsv1.Deployment); kind != v1alpha1.KindStatefulSet {
		if err = c.Get(ctx, key, d); err == nil {
			return c.deployment(ctx, d), nil
		}
	}
	if s := new(appsv1.StatefulSet); kind != v1alpha1.KindDeployment && client.IgnoreNotFound(err) == nil {
		if err = c.Get(ctx, key, s); err == nil {
			var rings v1alpha1.CassandraRolloutList
			_ = c.List(ctx, &rings, client.InNamespace(key.Namespace)) // The controller repeats this check.
			w := &Workload{ObjectMeta: s.ObjectMeta, Kind: v1alpha1.KindStatefulSet, Replicas: ptr.Deref(s.Spec.Replicas, 1), Problems: workload.StatefulSetProblems(s, rings.Items)}
			return c.withPods(ctx, w, &s.Spec.Template, s.Spec.Selector), nil
		}
	}
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%s %q does not exist in namespace %q: 'kubectl get deploy,sts -A' lists all", cmp.Or(kind, "workload"), key.Name, key.Namespace)
	}
	return nil, explain.Cannot("read workload "+key.Name, err)
}

func (c *Cluster) deployment(ctx context.Context, d *appsv1.Deployment) *Workload {
	w := &Workload{ObjectMeta: d.ObjectMeta, Kind: v1alpha1.KindDeployment, Replicas: ptr.Deref(d.Spec.Replicas, 1), Problems: workload.DeploymentProblems(d)}
	return c.withPods(ctx, w, &d.Spec.Template, d.Spec.Selector)
}

func (c *Cluster) withPods(ctx context.Context, w *Workload, template *corev1.PodTemplateSpec, selector *metav1.LabelSelector) *Workload {
	const maxPods = 20
	w.Template, w.Probes, w.podLabels, w.selector = template, probes.Of(template), template.Labels, selector
	w.Pods = metrics.Owners{Namespace: w.Namespace, Workload: w.Name, WorkloadKind: w.Kind}
	var pods corev1.PodList
	own, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil || c.List(ctx, &pods, client.InNamespace(w.Namespace), client.MatchingLabelsSelector{Selector: own}) != nil {
		return w
	}
	slices.SortStableFunc(pods.Items, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	for i := range pods.Items {
		if p := &pods.Items[i]; w.Owns(p) && isRunning(p) && len(w.Pods.Names) < maxPods {
			w.Pods.Names, w.Pods.Workload = append(w.Pods.Names, p.Name), ""
			if w.runningLabels == nil {
				w.runningLabels = p.Labels
			}
		}
	}
	return w
}

// Owns reports whether a pod belongs to w. Many charts give the pods of workers and Jobs the same labels.
func (w *Workload) Owns(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	if owner == nil {
		return false
	}
	if w.Kind == v1alpha1.KindStatefulSet {
		return owner.Kind == w.Kind && owner.Name == w.Name
	}
	hash, ok := strings.CutPrefix(owner.Name, w.Name+"-")
	return ok && owner.Kind == "ReplicaSet" && !strings.Contains(hash, "-")
}

// Services returns the user's Services that select the workload's pods.
func (c *Cluster) Services(ctx context.Context, w *Workload) ([]corev1.Service, error) {
	var list corev1.ServiceList
	if err := c.List(ctx, &list, client.InNamespace(w.Namespace)); err != nil {
		return nil, explain.Cannot("list Services", err)
	}
	return slices.DeleteFunc(list.Items, func(s corev1.Service) bool {
		return s.Labels[v1alpha1.ManagedLabel] != "" || !objects.Selects(&s, w.podLabels, w.ignoredLabel, workload.HashLabel)
	}), nil
}

// ForeignPod returns the name of a running pod that a Service selects and w does not own, or "".
func (c *Cluster) ForeignPod(ctx context.Context, w *Workload, s *corev1.Service) string {
	var pods corev1.PodList
	_ = c.List(ctx, &pods, client.InNamespace(w.Namespace), client.MatchingLabels(s.Spec.Selector)) // Preflight reports the error.
	for i := range pods.Items {
		if p := &pods.Items[i]; isRunning(p) && !w.Owns(p) {
			return p.Name
		}
	}
	return ""
}

func isRunning(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil
}
