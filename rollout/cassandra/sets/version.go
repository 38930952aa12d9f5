package sets

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// readSameVersion returns the value of decide.Set.SameVersion. It reads nothing unless the template is new to the
// status, and another has failed or still can.
func (c *cluster) readSameVersion(ctx context.Context, set *appsv1.StatefulSet, known *v1alpha1.StatefulSetStatus) (same []string, err error) {
	newest := set.Status.UpdateRevision
	if known == nil || known.Revision == newest || cmp.Or(known.From, known.FailedRevision, known.OtherFailedRevision) == "" {
		return nil, nil
	}
	version, err := c.readTemplate(ctx, set.Namespace, newest) // The spec may be ahead of the status.
	if version == nil {
		return nil, err
	}
	names := []string{known.From, known.Revision, known.FailedRevision, known.OtherFailedRevision}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		other, err := c.readTemplate(ctx, set.Namespace, name)
		if err != nil {
			return nil, err
		}
		if other != nil && template.Equal(template.WithoutInformational(other), template.WithoutInformational(version)) {
			same = append(same, name)
		}
	}
	return same, nil
}

// readTemplate returns the template of a ControllerRevision. It returns an error only if another attempt may
// succeed, and otherwise nil for a template that cannot be had.
func (c *cluster) readTemplate(ctx context.Context, namespace, name string) (*corev1.PodTemplateSpec, error) {
	if name == "" {
		return nil, nil
	}
	revision := &appsv1.ControllerRevision{}
	switch err := c.live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, revision); {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err):
	case err != nil:
		return nil, fmt.Errorf("cannot read ControllerRevision %s: %w", name, err)
	default:
		if t, err := template.DecodeRevision(revision); err == nil {
			return t, nil
		}
	}
	return nil, nil
}
