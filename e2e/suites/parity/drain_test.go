package parity

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// drain evicts the pods that the app has now, on both sides. Like kubectl drain, it tries all of them at once, and
// again while the budget refuses. Weir's side must finish if the other does.
func (p *play) drain() {
	left := map[*side][]corev1.Pod{}
	for _, s := range p.sides() {
		pods := slices.Clone(list(p.ctx, s, &corev1.PodList{}).Items)
		left[s] = slices.DeleteFunc(pods, func(q corev1.Pod) bool { return q.Labels["app"] != app })
	}

	evict := func(s *side) error {
		left[s] = slices.DeleteFunc(left[s], func(q corev1.Pod) bool { return p.evict(&q) })
		return framework.Expect(len(left[s]) == 0, "%d pods are left", len(left[s]))
	}

	p.checkTaken(func() { _ = errors.Join(evict(p.weir), evict(p.plain)) })

	_ = p.retry(patience/3, func() error { return errors.Join(evict(p.weir), evict(p.plain)) })
	if len(left[p.plain]) > 0 { // The budget spares no pod, or none can start.
		return
	}

	err := p.retry(patience, func() error { return evict(p.weir) })
	if err != nil && p.team.Whole() && !p.isConfigLost() {
		p.fail(ruleDrain, "it does not finish, and %v: %s", err, p.describeRollouts())
	}
}

// checkTaken checks that evictions during a waiting release take no more pods than the budget spares between releases.
func (p *play) checkTaken(evict func()) {
	rollouts := p.rollouts()
	isWaiting := len(rollouts) == 1 && framework.State(rollouts[0]) == v1alpha1.ReasonWaitingForApproval
	isSteady := isWaiting && p.team.Whole() && !p.autoscaling && int(rollouts[0].Status.Stable.AvailableReplicas) <= p.replicas

	before := p.readyPods()
	evict()
	if taken := before - p.readyPods(); isSteady && p.Spare && taken >= p.replicas {
		p.fail(ruleDrain, "it has taken %d of %d pods, but the budget spares %d between releases", taken, before, p.replicas-1)
	}
}

// readyPods counts the app's ready pods on Weir's side. It asks the API server, because the cache may lag.
func (p *play) readyPods() (n int) {
	var pods corev1.PodList
	if err := api.List(p.ctx, &pods, client.InNamespace(p.weir.namespace), client.MatchingLabels{"app": app}); err != nil {
		p.fail(ruleSetup, "cannot list the pods: %v", err)
	}

	for i := range pods.Items {
		if q := &pods.Items[i]; q.DeletionTimestamp == nil && objects.PodReadiness(q).Status == corev1.ConditionTrue {
			n++
		}
	}

	return n
}

// evict reports whether a pod is evicted or gone.
func (p *play) evict(q *corev1.Pod) bool {
	err := api.SubResource("eviction").Create(p.ctx, q.DeepCopy(), &policyv1.Eviction{})
	switch {
	case err == nil:
		p.logf("  evict %s/%s", q.Namespace, q.Name)
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		p.fail(ruleDrain, "kubectl drain would give up: %v", err)
	}

	return err == nil || apierrors.IsNotFound(err)
}
