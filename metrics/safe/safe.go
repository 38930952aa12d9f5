// Package safe keeps a panic in the work for one object from ending the process, which serves all others.
//
// controller-runtime and net/http recover only in their own goroutines. Code that they call starts its
// goroutines with [Go] or a [Group].
package safe

import (
	"context"
	"fmt"
	"runtime/debug"

	"golang.org/x/sync/errgroup"
	"k8s.io/klog/v2"
)

// Call returns the result of f. If f panics, Call logs the stack and returns an error.
func Call(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
			klog.ErrorS(err, "Recovered from a bug in Weir, please report it", "stack", string(debug.Stack()))
		}
	}()
	return f()
}

// Value is like [Call] for a function with a result, which is zero after a panic.
func Value[T any](f func() (T, error)) (value T, err error) {
	err = Call(func() (err error) {
		value, err = f()
		return err
	})
	return value, err
}

// Do calls f, and only logs a panic.
func Do(f func()) {
	_ = Call(func() error { f(); return nil })
}

// Go calls [Do] in a new goroutine. If others wait for f, it must release them also after a panic.
func Go(f func()) { go Do(f) }

// A Group is an [errgroup.Group] in which a panic is an error. The zero value is ready to use.
type Group errgroup.Group

// WithContext is like [errgroup.WithContext].
func WithContext(ctx context.Context) (*Group, context.Context) {
	g, ctx := errgroup.WithContext(ctx)
	return (*Group)(g), ctx
}

// Go calls f through [Call] in a new goroutine.
func (g *Group) Go(f func() error) { (*errgroup.Group)(g).Go(func() error { return Call(f) }) }

// SetLimit limits the number of active goroutines.
func (g *Group) SetLimit(n int) { (*errgroup.Group)(g).SetLimit(n) }

// Wait waits for all goroutines, and returns the first error.
func (g *Group) Wait() error { return (*errgroup.Group)(g).Wait() } //nolint:wrapcheck // It is the caller's own error.
