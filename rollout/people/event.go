package people

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// Event is a notification for an external system.
type Event struct {
	// ID is the same when an event is sent again.
	ID string `json:"-"`
	// Type is the event type, such as "release.started".
	Type string `json:"-"`
	Facts
	// Gate names the waiting gate, if any.
	Gate string `json:"gate,omitempty"`
	// Bypassed is true if the version was promoted because it rolled out without Weir.
	Bypassed bool `json:"bypassed,omitempty"`
	// Message is the human-readable text.
	Message string `json:"message"`
}

// Feed is an Outlet that accepts structured events. Tell sends one event.
type Feed interface {
	Outlet
	Tell(ctx context.Context, event *Event) error
}

// eventTypes maps release events to values of Event.Type.
var eventTypes = map[v1alpha1.ReleaseEvent]string{
	v1alpha1.EventStarted: "release.started", v1alpha1.EventAdvanced: "release.advanced", v1alpha1.EventWaiting: "release.waiting",
	v1alpha1.EventHeld: "release.held", v1alpha1.EventRolledBack: "release.rolledBack", v1alpha1.EventPromoted: "release.promoted",
}

func eventOf(cluster string, r *explain.Subject, n notification, now time.Time) *Event {
	notice := noticeOf(r, n, now)
	// Hash the due time too, because a delayed notification can recur within a release.
	identity := fmt.Appendf(nil, "%s %d %s %d", r.UID, r.Release.Number, n.key(), n.due.Unix())
	event := &Event{
		ID: digest(identity, 16), Type: eventTypes[n.event], Facts: factsOf(cluster, r),
		Message: strings.Join(append([]string{notice.Headline}, notice.Details...), "\n"), Bypassed: n == bypassed,
	}
	if n.event == v1alpha1.EventWaiting {
		event.Gate = n.about
	}
	return event
}
