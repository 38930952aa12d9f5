package dashboard

import (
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
