package disruption

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Reconciler writes the status of PodDisruptionBudgets. It works on budgets and not on Rollouts, because one budget may
// select the pods of many. It makes no request for a budget that no release loosens.
type Reconciler struct {
	// Cached has the budgets, the Rollouts, and their Deployments and ReplicaSets as package template strips them.
	Cached client.Reader
	// Live lists the pods.
	Live   client.Reader
	Writer client.StatusClient
	Now    func() time.Time
}

// Reconcile implements reconcile.Reconciler for the name of a budget.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	budget := &policyv1.PodDisruptionBudget{}
	err := r.Cached.Get(ctx, request.NamespacedName, budget)
	if apierrors.IsNotFound(err) {
		return reconcile.Result{}, nil
	}
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("cannot read PodDisruptionBudget %q: %w", request.Name, err)
	}

	selector := selectorOf(budget)
	releases, err := r.releases(ctx, budget.Namespace, selector)
	if err != nil || !NeedsPlan(budget, releases) {
		return reconcile.Result{}, err
	}

	pods, err := r.pods(ctx, budget.Namespace, selector)
	if err != nil {
		return reconcile.Result{}, err
	}

	if status := Plan(r.Now(), budget, releases, pods); status != nil {
		if err := r.write(ctx, budget, status); err != nil {
			return reconcile.Result{}, err
		}
	}

	return reconcile.Result{RequeueAfter: RenewalInterval}, nil
}

// write patches the status, because the cached budget lacks some metadata. After a conflict, a watch event follows.
func (r *Reconciler) write(ctx context.Context, budget *policyv1.PodDisruptionBudget, status *policyv1.PodDisruptionBudgetStatus) error {
	after := budget.DeepCopy()
	after.Status = *status

	err := r.Writer.Status().Patch(ctx, after, client.MergeFromWithOptions(budget, client.MergeFromWithOptimisticLock{}))
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("cannot write the status of PodDisruptionBudget %q, so a drain may evict too many pods: %w", budget.Name, err)
	}

	return nil
}

// Selects reports whether a budget selects the pods of a cached ReplicaSet.
func Selects(budget *policyv1.PodDisruptionBudget, set *appsv1.ReplicaSet) bool {
	return selectorOf(budget).Matches(template.PodLabels(set))
}

// selectorOf returns the selector of a budget. An invalid one selects nothing, as in the Eviction API.
func selectorOf(budget *policyv1.PodDisruptionBudget) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	if err != nil {
		return labels.Nothing()
	}

	return selector
}

// releases returns the releases of which a selector matches the main version and another.
func (r *Reconciler) releases(ctx context.Context, namespace string, selector labels.Selector) ([]Release, error) {
	var rollouts v1alpha1.RolloutList
	if err := r.Cached.List(ctx, &rollouts, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the Rollouts of namespace %q: %w", namespace, err)
	}

	// The order decides which pods are discounted, so it must not vary.
	rollouts.Items = slices.DeleteFunc(rollouts.Items, func(r v1alpha1.Rollout) bool { return !MayAddPods(&r) })
	slices.SortFunc(rollouts.Items, func(a, b v1alpha1.Rollout) int { return cmp.Compare(a.Name, b.Name) })

	var releases []Release
	for i := range rollouts.Items {
		rollout := &rollouts.Items[i]
		sets, err := r.sets(ctx, rollout, selector)
		if err != nil {
			return nil, err
		}
		if len(sets) < 2 || !slices.ContainsFunc(sets, func(s Set) bool { return s.IsMain }) {
			continue
		}

		replicas, isKnown, err := r.replicas(ctx, rollout)
		if err != nil {
			return nil, err
		}
		if isKnown {
			releases = append(releases, Release{Replicas: replicas, Sets: sets})
		}
	}

	return releases, nil
}

// MayAddPods reports whether a Rollout may have pods on top of its workload's. A StatefulSet never has.
func MayAddPods(rollout *v1alpha1.Rollout) bool {
	isIdle := cmp.Or(rollout.Status.Release.Stage, v1alpha1.StageIdle) == v1alpha1.StageIdle
	return !rollout.Spec.IsStatefulSet() && (!isIdle || rollout.Status.Record.StandIn != "")
}

// sets returns the ReplicaSets of a Rollout that have or want pods that a selector matches. They do not include the pod
// that a restart adds, which is there so that another can be evicted.
func (r *Reconciler) sets(ctx context.Context, rollout *v1alpha1.Rollout, selector labels.Selector) ([]Set, error) {
	var list appsv1.ReplicaSetList
	ofWorkload := client.MatchingFields{workload.OwnerIndex: string(rollout.Status.Workload.UID)}
	if err := r.Cached.List(ctx, &list, client.InNamespace(rollout.Namespace), ofWorkload, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the ReplicaSets of Rollout %q: %w", rollout.Name, err)
	}

	var sets []Set
	for i := range list.Items {
		set := &list.Items[i]
		if set.Spec.Replicas == nil || !selector.Matches(template.PodLabels(set)) {
			continue
		}

		controller := metav1.GetControllerOfNoCopy(set)
		sets = append(sets, Set{
			Name:        set.Name,
			Size:        *set.Spec.Replicas,
			Pods:        set.Status.Replicas,
			IsMain:      set.Labels[template.HashLabel] == MainRevision(&rollout.Status),
			IsUntried:   set.Labels[template.HashLabel] == UntriedRevision(&rollout.Status),
			HasOwnScale: controller == nil || controller.Kind != v1alpha1.KindDeployment,
			IsRefused:   slices.ContainsFunc(set.Status.Conditions, isReplicaFailure),
		})
	}

	slices.SortFunc(sets, func(a, b Set) int { return cmp.Compare(a.Name, b.Name) })

	return sets, nil
}

func isReplicaFailure(c appsv1.ReplicaSetCondition) bool {
	return c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue
}

// replicas returns spec.replicas of a Rollout's Deployment, unless that is gone or unmanaged.
func (r *Reconciler) replicas(ctx context.Context, rollout *v1alpha1.Rollout) (replicas int32, isKnown bool, _ error) {
	deployment := &unstructured.Unstructured{}
	deployment.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(v1alpha1.KindDeployment))

	key := client.ObjectKey{Namespace: rollout.Namespace, Name: rollout.Spec.WorkloadRef.Name}
	if err := r.Cached.Get(ctx, key, deployment, client.UnsafeDisableDeepCopy); client.IgnoreNotFound(err) != nil {
		return 0, false, fmt.Errorf("cannot read Deployment %q: %w", key.Name, err)
	}

	n, isKnown, _ := unstructured.NestedInt64(deployment.Object, "spec", "replicas")

	return int32(n), isKnown, nil
}

// pods returns the pods that a selector matches, sorted by name.
func (r *Reconciler) pods(ctx context.Context, namespace string, selector labels.Selector) ([]Pod, error) {
	if _, isSelectable := selector.Requirements(); !isSelectable {
		return nil, nil
	}

	var list corev1.PodList
	if err := r.Live.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return nil, fmt.Errorf("cannot list the pods of namespace %q: %w", namespace, err)
	}

	var pods []Pod
	for i := range list.Items {
		pod := &list.Items[i]
		if pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded {
			continue
		}

		found := Pod{Name: pod.Name, IsReady: objects.PodReadiness(pod).Status == corev1.ConditionTrue, Created: pod.CreationTimestamp.Time}
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
			found.Set = owner.Name
		}
		pods = append(pods, found)
	}

	slices.SortFunc(pods, func(a, b Pod) int { return cmp.Compare(a.Name, b.Name) })

	return pods, nil
}
