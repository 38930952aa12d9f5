package stage

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// awaitChanges asks until the answer is true: soon after an object of a kind has changed in the
// shop's namespace, and once a second in case the watch has ended. Tests wait most of the time,
// and plain polling would keep the API server busy.
func (s *Shop) awaitChanges(ctx context.Context, kind client.ObjectList, timeout time.Duration, ask wait.ConditionWithContextFunc) error {
	fromCache := &client.ListOptions{Namespace: s.Namespace, Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	events, err := s.Admin.Watch(ctx, kind, fromCache)
	if err != nil {
		return fmt.Errorf("cannot watch %T: %w", kind, err)
	}
	defer events.Stop()
	var changed atomic.Bool
	go func() {
		for range events.ResultChan() {
			changed.Store(true)
		}
	}()
	var asked time.Time
	return wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, timeout, true, func(ctx context.Context) (bool, error) {
		if !changed.Swap(false) && time.Since(asked) < time.Second {
			return false, nil
		}
		asked = time.Now()
		return ask(ctx)
	})
}
