package controller

import (
	"context"
	"reflect"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/metrics/safe"
)

// coalescingReader is a client.Reader that coalesces concurrent List calls for the same type and namespace. Live
// reads list whole namespaces, for example all Services, so parallel releases would
// otherwise repeat the same requests.
//
// A caller never gets the result of a request that began before its call, so results are never stale.
// It waits for that request to end, unless its reconcile is urgent.
type coalescingReader struct {
	client.Reader

	mutex sync.Mutex
	// lists has an entry while a request is in flight. It is the following request, or nil if no caller is waiting.
	lists map[listKey]*listResult
}

// listKey identifies List calls that can share a request.
type listKey struct {
	of        reflect.Type
	namespace string
}

// listResult is the result of one request. It is immutable once done is closed.
type listResult struct {
	// ctx is the first caller's context without its cancellation, because other callers share the request.
	ctx  context.Context
	done chan struct{}
	list client.ObjectList
	err  error
}

func newCoalescingReader(live client.Reader) *coalescingReader {
	return &coalescingReader{Reader: live, lists: map[listKey]*listResult{}}
}

// List implements client.Reader. The items of a whole-namespace list are shared between callers and must
// not be modified.
func (j *coalescingReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	of := client.ListOptions{}
	of.ApplyOptions(opts)
	out := reflect.ValueOf(list).Elem()
	typed := list.GetObjectKind().GroupVersionKind().Empty() // Otherwise the Go type does not identify the kind.
	if !typed || ctx.Value(urgentKey{}) != nil || of.Namespace == "" || of.LabelSelector != nil || of.FieldSelector != nil || of.Raw != nil || of.Limit != 0 || !out.FieldByName("Items").IsValid() {
		return j.Reader.List(ctx, list, opts...)
	}
	next := j.join(ctx, listKey{out.Type(), of.Namespace})
	select {
	case <-next.done:
	case <-ctx.Done():
		return ctx.Err() // The caller adds context.
	}
	if next.err != nil {
		return next.err
	}
	out.Set(reflect.ValueOf(next.list).Elem())
	items := out.FieldByName("Items") // Copy the slice, because the caller may sort or filter it.
	items.Set(reflect.AppendSlice(reflect.MakeSlice(items.Type(), 0, items.Len()), items))
	return nil
}

// join joins the next request for a list, which has not started yet.
func (j *coalescingReader) join(ctx context.Context, which listKey) *listResult {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	next, busy := j.lists[which]
	if next == nil {
		empty, _ := reflect.New(which.of).Interface().(client.ObjectList)
		next = &listResult{ctx: context.WithoutCancel(ctx), done: make(chan struct{}), list: empty}
		j.lists[which] = next
	}
	if !busy {
		safe.Go(func() { j.sendRequests(which) })
	}
	return next
}

// sendRequests sends one request after another until no caller is waiting.
func (j *coalescingReader) sendRequests(which listKey) {
	for {
		j.mutex.Lock()
		next := j.lists[which]
		j.lists[which] = nil
		if next == nil {
			delete(j.lists, which)
			j.mutex.Unlock()
			return
		}
		j.mutex.Unlock()
		ctx, cancel := context.WithTimeout(next.ctx, reconcileTimeout)
		next.err = safe.Call(func() error { return j.Reader.List(ctx, next.list, client.InNamespace(which.namespace)) })
		cancel()
		close(next.done)
	}
}
