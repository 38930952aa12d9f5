package people

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
)

// listClasses returns all RolloutClasses, or none if cached is nil. They must not be modified.
func listClasses(ctx context.Context, cached client.Reader) ([]v1alpha1.RolloutClass, error) {
	if cached == nil {
		return nil, nil
	}
	var list v1alpha1.RolloutClassList
	if err := cached.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the RolloutClasses: %w", err)
	}
	return list.Items, nil
}

// subjectAmong returns the subject for o with the class that its status names.
func subjectAmong(o runtime.Object, classes []v1alpha1.RolloutClass) *explain.Subject {
	return explain.SubjectIn(o, class.Find(classes, explain.ClassName(o)))
}

// AffectedGates returns the gates to reconcile after a change of a rollout or a RolloutClass.
func (a *Asker) AffectedGates(ctx context.Context, changed client.Object) []GateKey {
	c, isClass := changed.(*v1alpha1.RolloutClass)
	if !isClass {
		classes, err := listClasses(ctx, a.Classes)
		if err != nil {
			log.FromContext(ctx).Error(err, "Cannot find the gates of a class")
		}
		return AskedGates(subjectAmong(changed, classes))
	}
	var list v1alpha1.RolloutList
	if err := a.Cached.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		log.FromContext(ctx).Error(err, "Cannot list the Rollouts of a class", "class", c.Name)
	}
	var keys []GateKey
	for i := range list.Items {
		if r := &list.Items[i]; r.Status.Class.Name == c.Name && r.Status.Release.Stage.UnderWay() {
			keys = append(keys, AskedGates(explain.SubjectIn(r, c))...)
		}
	}
	return keys
}
