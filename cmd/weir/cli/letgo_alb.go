package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/shell"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout/words"
)

// formerRollout returns the name of the Rollout that made a canary Service for d, or "".
func formerRollout(d *appsv1.Deployment, services []corev1.Service) string {
	for i := range services {
		if name := services[i].Labels[v1alpha1.ManagedLabel]; name != "" && objects.Selects(&services[i], d.Spec.Template.Labels, revisionLabel) {
			return name
		}
	}
	return ""
}

// restoreALBIngresses drains and then removes the canary's target groups of the Rollout named owner.
func (s rolloutOperations) restoreALBIngresses(ctx context.Context, namespace, owner string, dryRun bool) error {
	gone := s.Rollout.Name == ""
	if owner == "" || !gone && s.Rollout.Status.Traffic.Provider != v1alpha1.ProviderIngress {
		return nil
	}
	var list networkingv1.IngressList
	if err := s.api.List(ctx, &list, client.InNamespace(namespace), client.HasLabels{v1alpha1.SplitAnnotation}); gone && apierrors.IsForbidden(err) {
		return s.printf("You may not list Ingresses, so an ALB Ingress would keep its split.\n")
	} else if err != nil {
		return fmt.Errorf("cannot list the split Ingresses: %w", err)
	}
	ingresses := slices.DeleteFunc(list.Items, func(i networkingv1.Ingress) bool { return !slices.Contains(split.Owners(&i), owner) })
	if len(ingresses) == 0 {
		return nil
	}
	if err := s.changeIngresses(ctx, ingresses, owner, alb.Drained, dryRun); err != nil {
		return err
	}
	delay := s.Rollout.Spec.PropagationDelay.Or(v1alpha1.DefaultPropagationDelay)
	if err := s.printf("$ sleep %g  # AWS deletes a target group without draining it\n", delay.Seconds()); err != nil {
		return err
	}
	if !dryRun {
		select {
		case <-ctx.Done():
			return fmt.Errorf("the canary has weight 0; run letgo again to remove its target group: %w", ctx.Err())
		case <-time.After(delay):
		}
	}
	return s.changeIngresses(ctx, ingresses, owner, alb.Restored, dryRun)
}

// changeIngresses applies change to each Ingress, with the split policy turned off for that write.
func (s rolloutOperations) changeIngresses(ctx context.Context, ingresses []networkingv1.Ingress, owner string, change func(*networkingv1.Ingress, string) *networkingv1.Ingress, dryRun bool) error {
	for i := range ingresses {
		current := &ingresses[i]
		err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
			if !dryRun {
				if err := s.api.Get(ctx, client.ObjectKeyFromObject(current), current); err != nil {
					return err
				}
			}
			want := change(current, owner)
			if maps.Equal(current.Annotations, want.Annotations) {
				return nil
			}
			steps, err := ingressSteps(current, want)
			if err != nil {
				return err
			}
			if err := s.runSteps(ctx, steps, dryRun); err != nil || dryRun {
				*current = *want
				return err
			}
			return ownership.GiveBack(ctx, s.api, s.api, want.ManagedFields, current)
		})
		if client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	return nil
}

// ingressSteps returns the patches that turn current into want.
func ingressSteps(current, want *networkingv1.Ingress) ([]patchStep, error) {
	const label = v1alpha1.SplitAnnotation
	off := want.DeepCopy()
	off.Labels[label] = "off"
	shown, err := client.MergeFrom(current).Data(off)
	if err != nil {
		return nil, fmt.Errorf("cannot write the patch: %w", err)
	}
	locked, err := client.MergeFromWithOptions(current, client.MergeFromWithOptimisticLock{}).Data(off)
	if err != nil {
		return nil, fmt.Errorf("cannot write the patch: %w", err)
	}
	name := words.Reference(current.Namespace, "ingress/"+current.Name)
	relabel := patchStep{fmt.Sprintf("label %s %s-", name, label), current, metadataPatch("labels", label, nil)}
	if value, ok := want.Labels[label]; ok {
		relabel = labelStep(name, current, label, value)
	}
	return []patchStep{{fmt.Sprintf("patch %s -p %s", name, shell.Quote(string(shown))), current, json.RawMessage(locked)}, relabel}, nil
}
