package progress

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// Connection is a connection that is broken or not proven. Its ends have the form "pod (datacenter)".
type Connection struct {
	From, To string
	IsBroken bool
}

// Connections lists the connections that the status of a ring names.
type Connections []Connection

// The status names connections only in its messages.
var (
	brokenConnection   = regexp.MustCompile(`(\S+ \([^()]+\)) has received nothing from (\S+ \([^()]+\))`)
	unprovenConnection = regexp.MustCompile(`whether messages from (\S+ \([^()]+\)) reach (\S+ \([^()]+\))`)
)

// RingMessages returns the messages that describe the ring now. That excludes why a release failed, and
// checks that ran before the latest release ended.
func RingMessages(r *v1alpha1.CassandraRollout) string {
	status := &r.Status
	var text string
	if status.Release.Stage != v1alpha1.StageAborted {
		_, text = explain.RingState(r)
	}
	if status.Release.Stage.UnderWay() || len(status.History) > 0 && status.CheckedAt.Before(status.History[0].EndTime) {
		return text
	}
	messages := []string{text}
	for _, check := range status.Checks {
		messages = append(messages, check.Message)
	}
	return strings.Join(messages, "\n")
}

// ConnectionsIn returns the connections that messages name.
func ConnectionsIn(messages string) (all Connections) {
	for _, ends := range brokenConnection.FindAllStringSubmatch(messages, -1) {
		all = append(all, Connection{From: ends[2], To: ends[1], IsBroken: true})
	}
	for _, ends := range unprovenConnection.FindAllStringSubmatch(messages, -1) {
		all = append(all, Connection{From: ends[1], To: ends[2]})
	}
	return slices.Compact(all)
}

// IsCut reports whether n is one end of a broken connection.
func (all Connections) IsCut(n *v1alpha1.CassandraNodeStatus) bool {
	end := n.Name + " (" + n.Datacenter + ")"
	return slices.ContainsFunc(all, func(c Connection) bool { return c.IsBroken && (c.From == end || c.To == end) })
}
