package gatewayapi

import (
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
)

const (
	// statusTimeout is how long to wait for a route that has never had a status.
	statusTimeout = 10 * time.Minute
	// maxSilent bounds how many such routes are remembered.
	maxSilent = 1024
)

// silence tracks how long routes have gone without any status. Some controllers never write one, and
// waiting for them would block a rollback forever and leave the Services pinned. The timeout must not
// apply if a controller has reported on an older generation. That controller is slow or down, and its
// proxies still send requests to the canary.
type silence struct {
	now   func() time.Time
	since *lru.Cache
}

// version identifies one generation of a route.
type version struct {
	uid        types.UID
	generation int64
}

func newSilence() *silence { return &silence{now: time.Now, since: lru.New(maxSilent)} }

// over reports whether statusTimeout has passed since the first call for this generation of the route.
func (s *silence) over(route *unstructured.Unstructured) bool {
	key := version{route.GetUID(), route.GetGeneration()}
	since, ok := s.since.Get(key)
	if !ok {
		s.since.Add(key, s.now())
		return false
	}
	return s.now().Sub(since.(time.Time)) >= statusTimeout
}
