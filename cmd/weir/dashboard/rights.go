package dashboard

import (
	"context"
	"fmt"
	"sync"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// rightsTTL is how long an access review is cached. The API server still authorizes every decision.
const rightsTTL = time.Minute

// rights caches the user's access reviews.
type rights struct {
	client client.Client
	now    func() time.Time

	mu    sync.Mutex
	known map[authorizationv1.ResourceAttributes]answered
}

type answered struct {
	isAllowed bool
	at        time.Time
}

// refusal returns why the user may not make decision d, or "" if it is allowed.
func (r *rights) refusal(ctx context.Context, s *subject, d explain.Decision) string {
	for _, right := range []explain.Right{explain.RightTo(s.Kind, d.Action, d.Gate), explain.RightToRecord()} {
		may, err := r.may(ctx, *inspect.Attributes(s.Subject, right))
		if err != nil {
			return err.Error()
		}
		if !may {
			return explain.Refusal(s.Kind, s.Name, d.Action, d.Gate, right)
		}
	}
	return ""
}

// may reports whether the user has a permission. If the API server is unavailable, it uses an expired
// cache entry.
func (r *rights) may(ctx context.Context, asked authorizationv1.ResourceAttributes) (bool, error) {
	r.mu.Lock()
	last, found := r.known[asked]
	r.mu.Unlock()
	if found && r.now().Sub(last.at) < rightsTTL {
		return last.isAllowed, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &asked}}
	if err := r.client.Create(ctx, review); err != nil {
		if found {
			return last.isAllowed, nil
		}
		return false, fmt.Errorf("cannot ask the API server whether you may %s %s: %w", asked.Verb, asked.Resource, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.known[asked] = answered{isAllowed: review.Status.Allowed, at: r.now()}
	return review.Status.Allowed, nil
}
