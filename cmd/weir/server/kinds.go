package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// kindInterval is how often the server checks which kinds it can read.
const kindInterval = time.Minute

// followKinds returns the kinds that the server can read now, and makes the server start over
// when they change.
func followKinds(ctx context.Context, mgr manager.Manager, namespaces []string) ([]explain.Kind, error) {
	kinds, err := readableKinds(ctx, mgr.GetAPIReader(), namespaces)
	if err != nil {
		return nil, err
	}
	err = mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		for ticker := time.Tick(kindInterval); ; {
			select {
			case <-ctx.Done():
				return nil
			case <-ticker:
			}
			if now, err := readableKinds(ctx, mgr.GetAPIReader(), namespaces); err == nil && len(now) != len(kinds) {
				return errors.New("the kinds that it can read have changed")
			}
		}
	}))
	if err != nil {
		return nil, fmt.Errorf("cannot watch for new kinds: %w", err)
	}
	return kinds, nil
}

// readableKinds returns the kinds that can be listed. It omits a kind whose CRD or permission is missing,
// because its watch would never sync and would block all notifications. Only Rollouts are required.
func readableKinds(ctx context.Context, live client.Reader, namespaces []string) ([]explain.Kind, error) {
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	var kinds []explain.Kind
	for _, kind := range explain.Kinds() {
		var err error
		for _, namespace := range namespaces {
			if err = live.List(ctx, kind.NewList(), client.InNamespace(namespace), client.Limit(1)); err != nil {
				break
			}
		}
		isMissing := meta.IsNoMatchError(err) || apierrors.IsNotFound(err) || apierrors.IsForbidden(err)
		switch {
		case err == nil:
			kinds = append(kinds, kind)
		case !isMissing, kind.Name == v1alpha1.KindRollout:
			return nil, fmt.Errorf("cannot list %ss: %w", kind.Name, err)
		}
	}
	return kinds, nil
}
