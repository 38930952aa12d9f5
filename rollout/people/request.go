package people

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Facts describes a release to an external system.
type Facts struct {
	Cluster string `json:"cluster"`
	// Kind is Rollout or CassandraRollout.
	Kind string `json:"kind"`
	// Rollout has the form namespace/name.
	Rollout      string `json:"rollout"`
	Release      int64  `json:"release"`
	Change       string `json:"change,omitempty"`
	OtherChanges string `json:"otherChanges,omitempty"`
	ChangeRef    string `json:"changeRef,omitempty"`
	ChangeAuthor string `json:"changeAuthor,omitempty"`
	Step         string `json:"step,omitempty"`
	Weight       string `json:"weight,omitempty"`
	// Datacenter and Updated give the progress of a CassandraRollout.
	Datacenter string `json:"datacenter,omitempty"`
	Updated    string `json:"updated,omitempty"`
}

func factsOf(cluster string, r *explain.Subject) Facts {
	release := r.Release
	return Facts{
		Cluster: cluster, Kind: r.Kind, Rollout: r.Namespace + "/" + r.Name, Release: release.Number,
		Change: words.Line(release.Change), OtherChanges: words.Line(release.OtherChanges),
		ChangeRef: words.Line(release.ChangeRef), ChangeAuthor: r.Author(),
		Step: release.Position, Weight: r.Weight, Datacenter: r.Datacenter, Updated: r.Updated,
	}
}

// ApprovalRequest asks an external system whether a release may pass a gate.
type ApprovalRequest = Question

// Question is the former name of ApprovalRequest. It remains the defined type, because the signatures of
// other packages name it.
//
// Deprecated: Use [ApprovalRequest].
type Question struct {
	// ID is the same each time the request is repeated.
	ID string `json:"question"`
	Facts
	Gate string `json:"gate"`
	// Verdict is the result of the analysis, and Message explains it.
	Verdict  v1alpha1.VerdictValue `json:"verdict,omitempty"`
	Message  string                `json:"message,omitempty"`
	Deadline time.Time             `json:"deadline,omitzero"`
	// Notices has a line for each difference from the stable version that did not fail the release.
	Notices string `json:"notices,omitempty"`
}

// Reply is the answer to an approval request. An empty Action means to ask again later.
type Reply struct {
	Action v1alpha1.ApprovalAction
	Reason string
	// RetryAfter is the requested delay before the next request, or zero.
	RetryAfter time.Duration
}

// System is an external system that answers approval requests.
type System interface {
	// Ask sends one request. It returns a Refusal unless it gets a valid answer.
	Ask(ctx context.Context, request *ApprovalRequest) (Reply, error)
}

// requestOf returns the approval request for a gate and the Channel to send it to, or nil if none is needed.
func requestOf(cluster string, r *explain.Subject, gate string, now time.Time) (request *ApprovalRequest, channel string) {
	g, channel := r.Waiting(gate), r.ChannelOf(gate)
	// An answer given during a pause would be old when the release continues.
	if g == nil || channel == "" || r.IsPaused {
		return nil, ""
	}
	q := &ApprovalRequest{Facts: factsOf(cluster, r), Gate: gate, Verdict: r.Analysis.Verdict, Message: words.Line(r.Analysis.Message)}
	for _, n := range r.Release.Notices {
		q.Notices = strings.TrimPrefix(q.Notices+"\n"+words.Line(n.Message), "\n")
	}
	if g.Deadline != nil {
		q.Deadline = g.Deadline.UTC()
		if now.After(q.Deadline) {
			return nil, "" // An approval would not count any more.
		}
	}
	q.ID = digest(fmt.Appendf(nil, "%s %d %s %s %s", r.UID, r.Release.Number, r.Revision, gate, channel), 16)
	return q, channel
}
