package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout/explain"
)

// kindInterval is how often the server checks which kinds it can read.
const kindInterval = time.Minute

// readable lists what the server can read in this cluster.
type readable struct {
	kinds              []explain.Kind
	classes, approvals bool
}

// findReadable asks the API server what can be listed. It omits a kind whose CRD or permission is missing,
// because its watch would never sync and would block all notifications. Only Rollouts are required.
func findReadable(ctx context.Context, live client.Reader, namespaces []string) (readable, error) {
	lists := map[string]client.ObjectList{"RolloutClass": &v1alpha1.RolloutClassList{}, "Approval": &v1alpha1.ApprovalList{}}
	for _, kind := range explain.Kinds() {
		lists[kind.Name] = kind.NewList()
	}
	isMissing := map[string]bool{}
	for kind, list := range lists {
		err := daemon.TryList(ctx, live, list, namespaces) // The client ignores the namespaces for a cluster-scoped kind.
		if isMissing[kind] = daemon.IsMissing(err) && kind != v1alpha1.KindRollout; err != nil && !isMissing[kind] {
			return readable{}, fmt.Errorf("cannot list the kind %s: %w", kind, err)
		}
	}
	kinds := slices.DeleteFunc(explain.Kinds(), func(k explain.Kind) bool { return isMissing[k.Name] })
	return readable{kinds: kinds, classes: !isMissing["RolloutClass"], approvals: !isMissing["Approval"]}, nil
}

// followKinds returns the kinds that the server can read now, and makes the server start over
// when they change.
func followKinds(ctx context.Context, mgr manager.Manager, namespaces []string) (readable, error) {
	found, err := findReadable(ctx, mgr.GetAPIReader(), namespaces)
	if err != nil {
		return readable{}, err
	}
	if !found.classes {
		log.FromContext(ctx).Info("Cannot list RolloutClasses, so the Channels that they name are ignored: upgrade the CRDs and the chart")
	}
	if !found.approvals {
		log.FromContext(ctx).Info("Cannot list Approvals, so chats are not told who has approved a gate: upgrade the chart")
	}
	return found, daemon.Poll(mgr, kindInterval, func(ctx context.Context) (bool, error) {
		if now, err := findReadable(ctx, mgr.GetAPIReader(), namespaces); err == nil && (len(now.kinds) != len(found.kinds) || now.classes != found.classes || now.approvals != found.approvals) {
			return false, errors.New("the kinds that it can read have changed")
		}
		return false, nil
	})
}
