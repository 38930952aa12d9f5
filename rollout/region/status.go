package region

import (
	"context"
	"fmt"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// probeEvery is how often each cluster is probed.
const probeEvery = 30 * time.Second

// Status maintains the Ready condition of RemoteClusters. The condition is informational: no decision
// depends on it.
type Status struct {
	Clusters *Clusters
	Writer   client.StatusClient
}

// Reconcile probes one cluster.
func (s *Status) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	remote := &v1alpha1.RemoteCluster{}
	switch err := s.Clusters.local.Get(ctx, request.NamespacedName, remote); {
	case apierrors.IsNotFound(err):
		s.Clusters.forget(request.Name)
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("cannot read RemoteCluster %q: %w", request.Name, err)
	}
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, ObservedGeneration: remote.Generation}
	expires := remote.Status.ExpirationTime
	ready.Status, ready.Reason, ready.Message = s.probe(ctx, remote)
	ready.Message = words.Clip(ready.Message, 1024)
	if meta.SetStatusCondition(&remote.Status.Conditions, ready) || !expires.Equal(remote.Status.ExpirationTime) {
		remote.Status.ObservedGeneration = remote.Generation
		if err := s.Writer.Status().Update(ctx, remote); err != nil {
			return reconcile.Result{}, fmt.Errorf("cannot update the status of RemoteCluster %q: %w", remote.Name, err)
		}
	}
	return reconcile.Result{RequeueAfter: probeEvery}, nil
}

// probe tries the credentials, and notes in the status when they expire.
func (s *Status) probe(ctx context.Context, remote *v1alpha1.RemoteCluster) (status metav1.ConditionStatus, reason, message string) {
	remote.Status.ExpirationTime = nil
	cluster, err := s.Clusters.connect(ctx, remote)
	if err == nil {
		remote.Status.ExpirationTime = expiration(cluster.config)
		_, err = allowedNamespaces(remote)
	}
	if err != nil {
		return metav1.ConditionFalse, v1alpha1.ReasonInvalidSpec, err.Error()
	}
	user, err := cluster.username(ctx)
	switch {
	case apierrors.IsUnauthorized(err):
		return metav1.ConditionFalse, "Unauthorized", fmt.Sprintf(unauthorizedFormat+".", cluster.config.Host, "Secret "+remote.Spec.KubeconfigSecretRef.Name)
	case err != nil:
		return metav1.ConditionFalse, "Unreachable", fmt.Sprintf("Cannot reach %s: %s", cluster.config.Host, err)
	}
	message = fmt.Sprintf("Connected to %s as %s.", cluster.config.Host, user)
	if at := remote.Status.ExpirationTime; at != nil {
		message += fmt.Sprintf(" The credentials expire at %s: renew them in Secret %s before that.", words.Clock(at.Time), remote.Spec.KubeconfigSecretRef.Name)
	}
	if remote.Spec.AllowedNamespaces == nil {
		message += " No namespace may use this cluster until you set spec.allowedNamespaces."
	}
	return metav1.ConditionTrue, "Connected", message
}

// username asks the cluster whose credentials it gets. It does not ask again while a watch proves the connection.
func (c *Cluster) username(ctx context.Context) (string, error) {
	if known := c.user.Load(); known != nil && c.watching.Load() > 0 {
		return *known, nil
	}
	review := &authenticationv1.SelfSubjectReview{}
	if err := c.Create(ctx, review); err != nil {
		return "", err //nolint:wrapcheck // The caller names the server.
	}
	c.user.Store(&review.Status.UserInfo.Username)
	return review.Status.UserInfo.Username, nil
}
