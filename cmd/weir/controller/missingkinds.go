package controller

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// missingKindTTL is how long a newly installed kind may go unnoticed.
const missingKindTTL = time.Second

// missingKinds is a client.Reader that remembers which kinds are not installed. Every release looks for
// VerticalPodAutoscalers, and each miss makes the client repeat its discovery and rebuild all mappings.
type missingKinds struct {
	client.Reader
	recent *utilcache.Expiring
}

func withMissingKinds(live client.Reader) client.Reader {
	return missingKinds{Reader: live, recent: utilcache.NewExpiring()}
}

// List implements client.Reader.
func (r missingKinds) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	kind := list.GetObjectKind().GroupVersionKind() // Typed lists have none.
	if err, ok := r.recent.Get(kind); ok {
		return err.(error)
	}
	err := r.Reader.List(ctx, list, opts...)
	if meta.IsNoMatchError(err) && !kind.Empty() {
		r.recent.Set(kind, err, missingKindTTL)
	}
	return err
}
