package people

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/apierror"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// reported is a rollout and the events that a Channel reports for it.
type reported struct {
	*explain.Subject
	events []v1alpha1.ReleaseEvent
}

// selectRollouts returns the rollouts that a Channel reports. They are shared with the cache and must
// not be modified.
func selectRollouts(ctx context.Context, cached, classReader client.Reader, kinds []explain.Kind, channel *v1alpha1.Channel) ([]reported, error) {
	admits, err := namespaceFilter(ctx, cached, channel)
	if err != nil {
		return nil, err
	}
	classes, err := listClasses(ctx, classReader)
	if err != nil {
		return nil, err
	}
	var found []reported
	for _, kind := range kinds {
		list := kind.NewList()
		if err := cached.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("cannot list the %ss for Channel %q: %w", kind.Name, channel.Name, err)
		}
		items, err := meta.ExtractList(list)
		if err != nil {
			return nil, fmt.Errorf("cannot read the list of %ss: %w", kind.Name, err)
		}
		for _, item := range items {
			r := subjectAmong(item, classes)
			if events, ok := subscription(r, channel); ok && admits(r.Namespace) {
				found = append(found, reported{Subject: r, events: events})
			}
		}
	}
	return found, nil
}

// readSubject reads one subject. If it does not exist, the result is empty and waits for nothing.
func readSubject(ctx context.Context, cached, classReader client.Reader, key v1alpha1.Key) (*explain.Subject, error) {
	kind, ok := explain.KindNamed(key.Kind)
	if !ok {
		return nil, fmt.Errorf("kind %q has no releases", key.Kind)
	}
	object := kind.New()
	if err := cached.Get(ctx, key.NamespacedName, object); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("cannot read %s %s: %w", key.Kind, key.NamespacedName, err)
	}
	classes, err := listClasses(ctx, classReader)
	if err != nil {
		return nil, err
	}
	return subjectAmong(object, classes), nil
}

// subscription returns the events of r to report in a Channel, and whether r uses the Channel at all. A
// rollout that names no Channel uses the default ones.
func subscription(r *explain.Subject, channel *v1alpha1.Channel) ([]v1alpha1.ReleaseEvent, bool) {
	if len(r.Notifications) == 0 {
		return channel.Spec.Events, channel.Annotations[v1alpha1.DefaultChannelAnnotation] == "true"
	}
	i := slices.IndexFunc(r.Notifications, func(n v1alpha1.Notification) bool { return n.ChannelRef.Name == channel.Name })
	if i < 0 {
		return nil, false
	}
	if events := r.Notifications[i].Events; len(events) > 0 {
		return events, true
	}
	return channel.Spec.Events, true
}

// namespaceFilter returns a function that reports whether a Channel accepts a namespace.
func namespaceFilter(ctx context.Context, cached client.Reader, channel *v1alpha1.Channel) (func(namespace string) bool, error) {
	if channel.Spec.NamespaceSelector == nil {
		return func(string) bool { return true }, nil
	}
	selector, err := metav1.LabelSelectorAsSelector(channel.Spec.NamespaceSelector)
	if err != nil {
		return nil, &Refusal{Reason: "InvalidSelector", Message: fmt.Sprintf("spec.namespaceSelector cannot be used: %s", apierror.Message(err))}
	}
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NamespaceList"))
	if err := cached.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the namespaces for Channel %q: %w", channel.Name, err)
	}
	admitted := map[string]bool{}
	for i := range list.Items {
		admitted[list.Items[i].Name] = selector.Matches(labels.Set(list.Items[i].Labels))
	}
	return func(namespace string) bool { return admitted[namespace] }, nil
}
