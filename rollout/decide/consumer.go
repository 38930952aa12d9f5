package decide

import (
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// canaryHandled begins the sentence that withHandled adds.
const canaryHandled = "The canary handled at least "

// withHandled adds to the reason for a rollback how much work the canary has done, because a queue does
// not deliver committed messages again. It adds nothing if Weir directs the traffic, or for a StatefulSet,
// whose analysis covers only one step.
func (o *observation) withHandled(reason string) string {
	if o.verdict == nil || o.verdict.Handled.Events == 0 || o.stateful || o.st.Traffic.Provider != v1alpha1.ProviderKubernetes {
		return reason
	}
	h := o.verdict.Handled
	events := "events"
	if h.Events == 1 {
		events = "event"
	}
	end := h.End.Add(time.Second - 1) // Formatting rounds down.
	return fmt.Sprintf("%s. "+canaryHandled+"%d %s between %s and %s, according to %s",
		strings.TrimSuffix(reason, "."), h.Events, events, h.Start.UTC().Format(time.RFC3339), end.UTC().Format(time.RFC3339), h.Series)
}
