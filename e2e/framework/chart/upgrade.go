package chart

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Upgrade replaces one installation with another. Like Helm, it applies the new objects, and then
// deletes those that only the old installation has.
func Upgrade(ctx context.Context, c client.Client, from, to InstallOptions) error {
	previous, err := from.objects(c)
	if err != nil {
		return err
	}
	current, err := to.objects(c)
	if err != nil {
		return err
	}
	if err := Install(ctx, c, to); err != nil {
		return err
	}
	for _, old := range previous {
		if slices.ContainsFunc(current, func(o *unstructured.Unstructured) bool {
			return o.GetKind() == old.GetKind() && client.ObjectKeyFromObject(o) == client.ObjectKeyFromObject(old)
		}) {
			continue
		}
		if err := c.Delete(ctx, old); err != nil {
			return fmt.Errorf("cannot delete %s %s: %w", old.GetKind(), old.GetName(), err)
		}
	}
	return nil
}
