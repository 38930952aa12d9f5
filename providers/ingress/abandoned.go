package ingress

import (
	"context"
	"math"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
)

// Abandoned returns the canary Ingresses of a Rollout that is gone, sorted by name.
func (p *Provider) Abandoned(ctx context.Context, namespace, rollout string) ([]client.Object, error) {
	if p.Checker == nil {
		return nil, nil
	}
	v := &view{Target: providers.Target{Namespace: namespace, Owner: rollout}}
	if err := v.read(ctx, p.Live); err != nil {
		return nil, err
	}
	var canaries []client.Object
	for _, name := range v.names() {
		canaries = append(canaries, v.canaries[name])
	}
	return canaries, nil
}

// DeleteAbandoned deletes the canary Ingresses of a deleted Rollout. That only takes traffic away from a
// canary, so it ignores fencing tokens.
func (p *Provider) DeleteAbandoned(ctx context.Context, namespace, rollout string) error {
	if p.Checker == nil {
		return nil
	}
	w, err := p.begin(ctx, providers.Target{Namespace: namespace, Owner: rollout}, math.MaxInt64, nil)
	if err != nil {
		return err
	}
	return w.changeAll(ctx, deleted)
}
