package dashboard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// fastRefresh is how often an open page reads pods. slowRefresh is for objects that rarely change unless
	// the release's status does too.
	fastRefresh = 5 * time.Second
	slowRefresh = 30 * time.Second
	// maxReads is the number of results that are kept. A page needs up to seven.
	maxReads = 256
)

// reads shares the results of API requests among all renders and windows. The zero value is ready to use.
type reads struct {
	mu      sync.Mutex
	results *lru.Cache
}

// query identifies a read.
type query struct {
	owner types.UID
	what  string
	// A result is used until version changes, for at most maxAge. If only resourceVersion changes, it is used
	// for minAge, which is at least fastRefresh.
	version, resourceVersion string
	minAge, maxAge           time.Duration
}

// result is the latest response to a query.
type result struct {
	mu                       sync.Mutex
	version, resourceVersion string
	readAt, expires          time.Time
	value                    any
	err                      error
}

func (r *result) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expires = time.Time{}
}

func (r *reads) of(q query) *result {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := query{owner: q.owner, what: q.what}
	found, ok := r.results.Get(key)
	if !ok {
		found = &result{}
		r.results.Add(key, found)
	}
	return found.(*result)
}

// query returns a query that is repeated as soon as the release reaches another step or state. Other changes
// are too frequent for that: the status counts every pod that becomes ready.
func (s *subject) query(what string, maxAge time.Duration) query {
	version := fmt.Sprintln(s.Generation, s.State, s.Release.Number, s.Release.Stage, s.Release.Position, s.Revision, s.Next.Revision)
	return query{owner: s.UID, what: what, version: version, resourceVersion: s.ResourceVersion, maxAge: maxAge}
}

// cached returns a recent result of read, which must not be modified. An error replaces the previous value, so
// that old data is never shown as current.
func cached[T any](ctx context.Context, d *dashboard, q query, read func() (T, error)) (T, error) {
	r := d.reads.of(q)
	r.mu.Lock()
	defer r.mu.Unlock()
	q.minAge = max(q.minAge, fastRefresh)
	changed := r.version != q.version || r.resourceVersion != q.resourceVersion && d.now().Sub(r.readAt) >= q.minAge
	if !d.now().Before(r.expires) || changed && !apierrors.IsForbidden(r.err) {
		r.value, r.err = read()
		switch {
		case errors.Is(ctx.Err(), context.Canceled): // This window was closed, but others may be open.
			q.maxAge = 0
		case apierrors.IsForbidden(r.err):
			q.maxAge = rightsTTL
		case changed, r.err != nil && !errors.Is(r.err, inspect.ErrGone): // Events and answers follow a status update.
			q.maxAge = min(q.maxAge, q.minAge)
		}
		r.version, r.resourceVersion = q.version, q.resourceVersion
		r.readAt, r.expires = d.now(), d.now().Add(q.maxAge)
	}
	value, _ := r.value.(T)
	return value, r.err
}

// isLocal reports whether the page runs as a user. The page in the cluster shows only the status.
func (d *dashboard) isLocal() bool { return d.Record != nil }

// unread returns a note on why things are not shown, or "" if err is nil.
func unread(things, permission string, err error) string {
	switch {
	case err == nil:
		return ""
	case apierrors.IsForbidden(err):
		return fmt.Sprintf("To see %s, you need %s.", things, permission)
	}
	return fmt.Sprintf("Cannot show %s: %s.", things, words.Line(err.Error()))
}
