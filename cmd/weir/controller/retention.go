package controller

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
)

const (
	defaultApprovalRetention = 90 * 24 * time.Hour
	// pruneInterval is how often to look for expired Approvals.
	pruneInterval = time.Hour
)

// managerKeys are the labels and annotations with which Helm, Argo CD, Flux and others mark their objects.
var managerKeys = []string{
	"app.kubernetes.io/managed-by", "app.kubernetes.io/instance", "applyset.kubernetes.io/part-of", "config.k8s.io/owning-inventory",
	"argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance", "kustomize.toolkit.fluxcd.io/name",
}

// approvalPruner deletes Approvals that are older than retention, and that nothing needs. It sends one request
// at a time, outside the work queue, so a backlog delays no release.
type approvalPruner struct {
	// client reads from the cache.
	client    client.Client
	live      client.Reader
	retention time.Duration
}

// Start implements manager.Runnable. It runs only on the leader.
func (p approvalPruner) Start(ctx context.Context) error {
	if p.retention == 0 {
		return nil
	}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		round, cancel := context.WithTimeout(ctx, pruneInterval)
		defer cancel()
		if err := safe.Call(func() error { return p.prune(round) }); err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "Cannot delete all expired Approvals: check Weir's permissions, or set --approval-retention=0")
		}
	}, min(p.retention, pruneInterval))
	return nil
}

func (p approvalPruner) prune(ctx context.Context) error {
	list := &v1alpha1.ApprovalList{}
	if err := p.client.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list Approvals: %w", err)
	}
	type target struct {
		namespace string
		ref       v1alpha1.ApprovalTarget
	}
	expired := map[target][]*v1alpha1.Approval{}
	for i := range list.Items {
		if a := &list.Items[i]; time.Since(a.CreationTimestamp.Time) > p.retention && !isKeptByOthers(a) {
			of := target{a.Namespace, a.Spec.TargetRef}
			expired[of] = append(expired[of], a)
		}
	}
	var first error
	for _, approvals := range expired {
		first = cmp.Or(first, p.pruneTarget(ctx, approvals))
	}
	return first
}

// pruneTarget deletes those of a target's expired Approvals that it does not need.
func (p approvalPruner) pruneTarget(ctx context.Context, approvals []*v1alpha1.Approval) error {
	// The cache can only show that there is nothing to do: it may lack a target or have its predecessor.
	if approvals[0].Spec.TargetRef.Kind == v1alpha1.KindRollout {
		oldest, err := oldestRelease(ctx, p.client, approvals[0])
		if err == nil && !slices.ContainsFunc(approvals, func(a *v1alpha1.Approval) bool { return a.Spec.Release < oldest }) {
			return nil
		}
	}
	oldest, err := oldestRelease(ctx, p.live, approvals[0])
	if err != nil {
		return err
	}
	for _, a := range approvals {
		if a.Spec.Release >= oldest {
			continue
		}
		switch err := p.client.Delete(ctx, a.DeepCopy(), client.Preconditions{UID: &a.UID, ResourceVersion: &a.ResourceVersion}); {
		case err == nil:
			log.FromContext(ctx).Info("Deleted an expired Approval", "namespace", a.Namespace, "name", a.Name,
				"created", a.CreationTimestamp.Time, "spec", a.Spec, "status", a.Status)
		case !apierrors.IsNotFound(err) && !apierrors.IsConflict(err):
			return fmt.Errorf("cannot delete Approval %s/%s: %w", a.Namespace, a.Name, err)
		}
	}
	return nil
}

// oldestRelease returns the lowest release number in the status of an Approval's target, or the highest
// possible number if the target is gone.
func oldestRelease(ctx context.Context, reader client.Reader, a *v1alpha1.Approval) (int64, error) {
	ref, rollout := a.Spec.TargetRef, &v1alpha1.Rollout{}
	target, number, history := client.Object(rollout), &rollout.Status.Release.Number, &rollout.Status.History
	if ref.Kind == v1alpha1.KindCassandraRollout {
		ring := &v1alpha1.CassandraRollout{}
		target, number, history = ring, &ring.Status.Release.Number, &ring.Status.History
	}
	key := client.ObjectKey{Namespace: a.Namespace, Name: ref.Name}
	switch err := reader.Get(ctx, key, target); {
	case apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err), err == nil && target.GetUID() != ref.UID:
		return math.MaxInt64, nil
	case err != nil: // This includes the 404 of an API server that does not serve the kind yet.
		return 0, fmt.Errorf("cannot read %s %s: %w", ref.Kind, key, err)
	}
	oldest := *number
	for _, entry := range *history {
		oldest = min(oldest, entry.Number)
	}
	return oldest, nil
}

// isKeptByOthers reports whether another tool decides how long an Approval lives. It would create it again.
func isKeptByOthers(a *v1alpha1.Approval) bool {
	return len(a.OwnerReferences) > 0 || len(a.Finalizers) > 0 ||
		slices.ContainsFunc(managerKeys, func(key string) bool { return a.Labels[key] != "" || a.Annotations[key] != "" })
}
