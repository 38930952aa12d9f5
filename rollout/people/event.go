package people

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// Event is a piece of news as another system reads it.
type Event struct {
	// ID is the same when an event is sent again.
	ID string `json:"-"`
	// Type such as release.started.
	Type string `json:"-"`
	Facts
	// Gate that waits, if one does.
	Gate string `json:"gate,omitempty"`
	// Bypassed is true if the version was promoted because it rolled out without Weir.
	Bypassed bool `json:"bypassed,omitempty"`
	// Message says it to people.
	Message string `json:"message"`
}

// Feed is a system that takes events instead of texts.
type Feed interface {
	Outlet
	Tell(ctx context.Context, event *Event) error
}

// eventTypes are the events as other systems know them.
var eventTypes = map[v1alpha1.ReleaseEvent]string{
	v1alpha1.EventStarted: "release.started", v1alpha1.EventAdvanced: "release.advanced", v1alpha1.EventWaiting: "release.waiting",
	v1alpha1.EventHeld: "release.held", v1alpha1.EventRolledBack: "release.rolledBack", v1alpha1.EventPromoted: "release.promoted",
}

// eventOf is a piece of news for another system.
func eventOf(cluster string, r *explain.Subject, n news, now time.Time) *Event {
	notice := r.Notice(n.event, n.about, now)
	// What is due later may happen again in a release, at another time.
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s %d", r.UID, r.Release.Number, n.key(), n.due.Unix()))
	event := &Event{
		ID: hex.EncodeToString(sum[:16]), Type: eventTypes[n.event], Facts: factsOf(cluster, r),
		Message: strings.Join(append([]string{notice.Headline}, notice.Details...), "\n"), Bypassed: n == bypassed,
	}
	if n.event == v1alpha1.EventWaiting {
		event.Gate = n.about
	}
	return event
}
