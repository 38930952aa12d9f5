package dashboard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// subject is a Rollout or CassandraRollout with its summary.
type subject struct {
	*explain.Subject
	// summary is the phrase that follows the title.
	summary   string
	attention explain.Attention
	change    string
}

// subjectOf returns the subject for a stored object, with its class applied.
func (d *dashboard) subjectOf(o client.Object, now time.Time) *subject {
	cached, _, _ := d.classes.store.GetByKey(explain.ClassName(o)) // The store returns no errors.
	c, _ := cached.(*v1alpha1.RolloutClass)
	s := &subject{Subject: explain.SubjectIn(o, c)}
	s.summary, s.attention = s.Summary(now)
	if s.Release.Stage != v1alpha1.StageIdle && !s.IsBeforeRelease() {
		s.change = s.Change()
	}
	return s
}

// name returns namespace/name.
func (s *subject) name() string { return s.Namespace + "/" + s.Name }

// path returns the URL path of the subject's page.
func (s *subject) path() string { return "/" + explain.Resource(s.Kind) + "/" + s.name() }

// ago formats the time in the current state. It truncates to minutes, because a page that changes every
// second is hard to read.
func (s *subject) ago(now time.Time) string {
	since := s.Since()
	if since.IsZero() {
		return ""
	}
	passed := duration.HumanDuration(now.Sub(since).Truncate(time.Minute))
	switch {
	case now.Sub(since) < time.Minute:
		return "just now"
	case now.Sub(since) < 2*time.Minute:
		passed = "1m" // HumanDuration would return "60s".
	}
	if s.Release.Stage.UnderWay() || s.HasWaitingVersion() {
		return "for " + passed
	}
	return passed + " ago"
}

// choice is the form for one decision. It names the displayed release, so it cannot apply to a newer release.
type choice struct {
	explain.Decision
	// Refusal explains why the user may not make this decision.
	Refusal string
	// Verb is the action's name.
	Verb string
	// AsksFirst is true if the user must confirm. NeedsReason is true if a reason is required.
	AsksFirst, NeedsReason bool

	ID, Kind, Namespace, Name, UID, Revision string
	Release, Occasion                        int64
}

// choices returns the forms for decisions, or nil if the page is read-only.
func (d *dashboard) choices(ctx context.Context, s *subject, decisions []explain.Decision) []choice {
	if d.Record == nil {
		return nil
	}
	all := make([]choice, 0, len(decisions))
	for _, decision := range decisions {
		all = append(all, choice{
			Decision: decision, Refusal: d.rights.refusal(ctx, s, decision), Verb: string(decision.Action),
			AsksFirst: decision.Action != v1alpha1.ActionApprove || decision.Consequence != "", NeedsReason: decision.Action == v1alpha1.ActionReject,
			ID:   strings.ToLower(fmt.Sprintf("%s-%s-%s-%d-%s-%s", s.Kind, s.Namespace, s.Name, s.Release.Number, decision.Action, decision.Gate)),
			Kind: s.Kind, Namespace: s.Namespace, Name: s.Name, UID: string(s.UID),
			Release: s.Release.Number, Revision: s.Revision, Occasion: s.Occasion(decision.Gate),
		})
	}
	return all
}

// approvals returns the forms for the gates that the user may approve.
func (d *dashboard) approvals(ctx context.Context, s *subject) []choice {
	decisions := slices.DeleteFunc(s.Decisions(), func(one explain.Decision) bool { return one.Action != v1alpha1.ActionApprove })
	return slices.DeleteFunc(d.choices(ctx, s, decisions), func(c choice) bool { return c.Refusal != "" })
}
