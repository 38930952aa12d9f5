package controller

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// These limit how long a newly installed kind may go unnoticed.
const (
	// missingKindTTL is for kinds that are read only when a release starts, such as VerticalPodAutoscalers.
	missingKindTTL = time.Second
	// missingPolicyTTL is for the policies of gateways and meshes, which are read again for every decision.
	missingPolicyTTL = kindPollInterval
)

// missingKinds is a client.Reader that remembers which kinds are not installed. Each miss makes the client
// repeat its discovery and rebuild all mappings.
type missingKinds struct {
	client.Reader
	recent *utilcache.Expiring
	ttl    time.Duration
}

func withMissingKinds(live client.Reader, ttl time.Duration) client.Reader {
	return missingKinds{Reader: live, recent: utilcache.NewExpiring(), ttl: ttl}
}

// List implements client.Reader.
func (r missingKinds) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	kind := list.GetObjectKind().GroupVersionKind() // Typed lists have none.
	if err, ok := r.recent.Get(kind); ok {
		return err.(error)
	}
	err := r.Reader.List(ctx, list, opts...)
	if meta.IsNoMatchError(err) && !kind.Empty() {
		r.recent.Set(kind, err, r.ttl)
	}
	return err
}
