package controller

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/words"
)

// Reasons of the Ready condition of a class, besides InvalidSpec.
const (
	reasonUsable           = "Usable"
	reasonTemplateNotFound = "TemplateNotFound"
)

// classStatus maintains the Ready condition of RolloutClasses.
type classStatus struct{ client client.Client }

// Reconcile updates the status of a class if it has changed.
func (s classStatus) Reconcile(ctx context.Context, c *v1alpha1.RolloutClass) (reconcile.Result, error) {
	reason, message, err := s.check(ctx, c)
	if err != nil {
		return reconcile.Result{}, err
	}
	ready := metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: c.Generation,
		Reason: reason, Message: words.Clip(message, words.MaxNote),
	}
	if reason == reasonUsable {
		ready.Status = metav1.ConditionTrue
	}
	if !meta.SetStatusCondition(&c.Status.Conditions, ready) {
		return reconcile.Result{}, nil
	}
	c.Status.ObservedGeneration = c.Generation
	// After a conflict, the newer class causes another reconcile.
	if err := s.client.Status().Update(ctx, c); client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return reconcile.Result{}, fmt.Errorf("cannot write the status of RolloutClass %q: %w", c.Name, err)
	}
	return reconcile.Result{}, nil
}

// check returns the reason and message of Ready. It leaves AnalysisTemplates to the Rollouts of each namespace.
func (s classStatus) check(ctx context.Context, c *v1alpha1.RolloutClass) (reason, message string, err error) {
	if errs := class.Validate(c); len(errs) > 0 {
		return v1alpha1.ReasonInvalidSpec, errs.ToAggregate().Error(), nil
	}
	if a := c.Spec.Defaults.Analysis; a != nil {
		for i, ref := range a.TemplateRefs {
			if ref.Kind != clusterTemplateKind {
				continue
			}
			switch err := s.client.Get(ctx, client.ObjectKey{Name: ref.Name}, &v1alpha1.ClusterAnalysisTemplate{}); {
			case apierrors.IsNotFound(err):
				return reasonTemplateNotFound, fmt.Sprintf("spec.defaults.analysis.templateRefs[%d]: %s %q does not exist: create it, or correct the name", i, ref.Kind, ref.Name), nil
			case err != nil:
				return "", "", fmt.Errorf("cannot read %s %q: %w", ref.Kind, ref.Name, err)
			}
		}
	}
	return reasonUsable, "the defaults and the policy are valid", nil
}
