package ownership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/metrics/safe"
)

const (
	// page is how many objects are in memory at a time.
	page = 500
	// sweepInterval is the time between sweeps, and retryInterval applies after a failed sweep.
	sweepInterval, retryInterval = time.Hour, time.Minute
)

// Sweeper releases the user's fields that Weir still owns. They remain if a process exits or loses the API
// server between its two writes, or if an older version made no second write. The previous owners are unknown,
// so the next apply takes the fields. The Rollout may be gone, so Sweeper scans the metadata of all objects.
type Sweeper struct {
	Live   client.Reader
	Client client.Client
	// Kinds lists the kinds to scan. Kinds that the cluster does not serve are skipped.
	Kinds []schema.GroupKind
	// Namespaces limits the scan. If it is empty, all namespaces are scanned.
	Namespaces []string
}

// Start sweeps immediately, and then periodically until ctx ends.
func (s *Sweeper) Start(ctx context.Context) error {
	for {
		next := sweepInterval
		if err := s.Sweep(ctx); err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "Cannot return all fields to their managers, trying again", "after", retryInterval.String())
			next = retryInterval
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait.Jitter(next, 0.1)):
		}
	}
}

// Sweep scans all objects once, continuing after errors.
func (s *Sweeper) Sweep(ctx context.Context) error {
	namespaces := s.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	var problems []error
	for _, kind := range s.Kinds {
		for _, namespace := range namespaces {
			problems = append(problems, s.sweep(ctx, kind, namespace))
		}
	}
	return errors.Join(problems...)
}

// sweep scans the objects of one kind, page by page.
func (s *Sweeper) sweep(ctx context.Context, of schema.GroupKind, namespace string) error {
	mapping, err := s.Client.RESTMapper().RESTMapping(of)
	switch {
	case meta.IsNoMatchError(err):
		return nil
	case err != nil:
		return fmt.Errorf("cannot tell whether the cluster knows the kind %s: %w", of.Kind, err)
	}
	kind := mapping.GroupVersionKind // All versions have the same metadata.
	var problems []error
	for next := ""; ; {
		list := &metav1.PartialObjectMetadataList{}
		list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		if err := s.Live.List(ctx, list, client.InNamespace(namespace), client.Limit(page), client.Continue(next)); err != nil {
			return errors.Join(append(problems, fmt.Errorf("cannot list objects of kind %s: %w", kind.Kind, err))...)
		}
		for i := range list.Items {
			object := &list.Items[i]
			object.SetGroupVersionKind(kind)
			problems = append(problems, safe.Call(func() error { return GiveBack(ctx, s.Live, s.Client, nil, object) }))
		}
		if next = list.Continue; next == "" {
			return errors.Join(problems...)
		}
	}
}
