package controller

import (
	"context"
	"reflect"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// deniedFor exceeds the longest backoff of an informer, after which it has either caught up or failed again.
const deniedFor = 70 * time.Second

// deniedWatches remembers the informers that have lost their permission. Their caches keep answering, but
// miss all changes. The zero value is ready to use.
type deniedWatches struct {
	// last maps a Go type's name to the time of its last denial.
	last sync.Map
}

// handle is the informers' error handler.
func (d *deniedWatches) handle(ctx context.Context, r *toolscache.Reflector, err error) {
	if apierrors.IsForbidden(err) {
		d.last.Store(r.TypeDescription(), time.Now())
	}
	toolscache.DefaultWatchErrorHandler(ctx, r, err)
}

// has reports whether the informer for the type of obj was denied lately.
func (d *deniedWatches) has(obj client.Object) bool {
	value, _ := d.last.Load(reflect.TypeOf(obj).String())
	at, ok := value.(time.Time)
	return ok && time.Since(at) < deniedFor
}
