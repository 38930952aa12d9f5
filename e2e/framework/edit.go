package framework

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Edit reads, changes and updates an object, retrying on conflicts until the context ends. On success,
// object holds the written version.
func Edit[T client.Object](ctx context.Context, c client.Client, object T, change func(T)) error {
	for {
		if err := c.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
			return fmt.Errorf("cannot read %T: %w", object, err)
		}
		change(object)
		err := c.Update(ctx, object)
		if err == nil {
			return nil
		}
		if !apierrors.IsConflict(err) {
			return fmt.Errorf("cannot update %T: %w", object, err)
		}
	}
}
