package podstatus

import (
	"context"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// eventsTimeout bounds the wait for events, which must not delay a rollback.
const eventsTimeout = 2 * time.Second

// Events returns a pod's events. They only add detail, so it returns nil if they cannot be read.
func Events(ctx context.Context, c client.Reader, pod *corev1.Pod) []corev1.Event {
	return eventsOf(ctx, c, pod)
}

// eventsOf is Events for any object.
func eventsOf(ctx context.Context, c client.Reader, obj client.Object) []corev1.Event {
	ctx, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	var list corev1.EventList
	if err := c.List(ctx, &list, client.InNamespace(obj.GetNamespace()), client.MatchingFields{"involvedObject.uid": string(obj.GetUID())}); err != nil {
		return nil
	}
	return list.Items
}

// newest returns the latest event that matches, or nil.
func newest(events []corev1.Event, matches func(*corev1.Event) bool) *corev1.Event {
	var found *corev1.Event
	for i := range events {
		if e := &events[i]; matches(e) && (found == nil || timeOf(e).After(timeOf(found))) {
			found = e
		}
	}
	return found
}

// timeOf returns when an event last happened, whichever API wrote it.
func timeOf(e *corev1.Event) time.Time {
	switch {
	case e.Series != nil:
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	default:
		return e.EventTime.Time
	}
}

// isAbout reports whether an event is about a container.
func isAbout(e *corev1.Event, container string) bool {
	return strings.HasSuffix(e.InvolvedObject.FieldPath, "{"+container+"}")
}

// StatefulSetRefusal returns why a StatefulSet cannot create the named pod. It returns ""
// if the last attempt succeeded. Only events have this information.
func StatefulSetRefusal(ctx context.Context, c client.Reader, set client.Object, pod string) string {
	events, about := eventsOf(ctx, c, set), "reate Pod "+pod+" in StatefulSet " // Older versions begin in lower case.
	last := func(reason string) *corev1.Event {
		return newest(events, func(e *corev1.Event) bool { return e.Reason == reason && strings.Contains(e.Message, about) })
	}
	failed, created := last("FailedCreate"), last("SuccessfulCreate")
	if failed == nil || created != nil && !timeOf(failed).After(timeOf(created)) {
		return ""
	}
	_, message, _ := strings.Cut(failed.Message, " failed error: ")
	return message
}
