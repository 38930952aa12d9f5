package people

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Facts are what another system reads of a release.
type Facts struct {
	Cluster string `json:"cluster"`
	// Kind is Rollout or CassandraRollout.
	Kind string `json:"kind"`
	// Rollout as namespace/name.
	Rollout      string `json:"rollout"`
	Release      int64  `json:"release"`
	Change       string `json:"change,omitempty"`
	OtherChanges string `json:"otherChanges,omitempty"`
	ChangeRef    string `json:"changeRef,omitempty"`
	ChangeAuthor string `json:"changeAuthor,omitempty"`
	Step         string `json:"step,omitempty"`
	Weight       string `json:"weight,omitempty"`
	// Datacenter and Updated say how far a CassandraRollout is.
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

// Question is whether a release may pass a gate. Another system answers it.
type Question struct {
	// ID stays the same however often the question is asked.
	ID string `json:"question"`
	Facts
	Gate string `json:"gate"`
	// Verdict of the analysis, and Message what it rests on.
	Verdict  v1alpha1.VerdictValue `json:"verdict,omitempty"`
	Message  string                `json:"message,omitempty"`
	Deadline time.Time             `json:"deadline,omitzero"`
}

// Reply is the answer to a question: an action, or none to ask again later.
type Reply struct {
	Action v1alpha1.ApprovalAction
	Reason string
	// RetryAfter is how long to wait before the question is asked again; zero if that was
	// not said.
	RetryAfter time.Duration
}

// System answers questions.
type System interface {
	// Ask asks once. The error is a Refusal for whatever is no clear answer.
	Ask(ctx context.Context, question *Question) (Reply, error)
}

// questionOf returns what to ask about a gate now, and which Channel. It returns nil for nothing.
func questionOf(cluster string, r *explain.Subject, gate string, now time.Time) (question *Question, channel string) {
	g, channel := r.Waiting(gate), r.ChannelOf(gate)
	// An answer given during a pause would be old when the release continues.
	if g == nil || channel == "" || r.IsPaused {
		return nil, ""
	}
	q := &Question{Facts: factsOf(cluster, r), Gate: gate, Verdict: r.Analysis.Verdict, Message: words.Line(r.Analysis.Message)}
	if g.Deadline != nil {
		q.Deadline = g.Deadline.UTC()
		if now.After(q.Deadline) {
			return nil, "" // An approval would not count any more.
		}
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s %s %s", r.UID, r.Release.Number, r.Revision, gate, channel))
	q.ID = hex.EncodeToString(sum[:16])
	return q, channel
}
