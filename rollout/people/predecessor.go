package people

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// predecessorFor is how long a version waits for a predecessor before users are told. The objects of one push
// arrive one after another.
const predecessorFor = time.Minute

// predecessorNotifications returns one notification for the whole wait of a version, whatever its predecessors do
// meanwhile. If the wait will not end by itself, one that says so comes first.
func predecessorNotifications(r *explain.Subject) []notification {
	p := r.Wait.Predecessor
	if p == nil {
		return nil
	}
	wait := notification{
		event: v1alpha1.EventStarted, about: string(v1alpha1.WaitPredecessor), round: "@" + cmp.Or(r.Next.Revision, r.Revision),
		due: cmp.Or(r.Wait.Since, &metav1.Time{}).Add(predecessorFor), predecessor: p,
		isSilent: p.State == v1alpha1.PredecessorSettling || p.State == v1alpha1.PredecessorConnecting,
	}
	if !p.NeedsPerson() && p.State != v1alpha1.PredecessorRolledBack && p.State != v1alpha1.PredecessorDegraded {
		return []notification{wait}
	}
	held := wait
	gate, _ := r.Hold() // A gate that blocks a running release as well is news.
	held.event, held.about = v1alpha1.EventHeld, p.Title()+"#"+string(p.State)+gate
	return []notification{held, wait}
}

// isBeforeRelease reports whether n is about a version that waits to begin, and not about the latest release of r.
func (n notification) isBeforeRelease(r *explain.Subject) bool {
	return (n.predecessor != nil || n.isAboutSource) && !r.Release.Stage.UnderWay()
}

// predecessorNotice says what a version waits for, and how that one is doing.
func predecessorNotice(r *explain.Subject, n notification, now time.Time) explain.Notice {
	notice := explain.Notice{Headline: r.Title + " waits for " + n.predecessor.Title(), Commands: r.Notice(n.event, v1alpha1.ReasonHeld, now).Commands}
	if n.event == v1alpha1.EventHeld {
		notice.Headline = r.Title + " is held by " + n.predecessor.Title()
	}
	lines := []string{words.Sentence(words.Line(r.Wait.Summary)), words.Line(r.Wait.Detail), words.Line(r.Wait.Remedy)}
	if n.predecessor.State == v1alpha1.PredecessorSoaking && r.Wait.Until != nil {
		lines = append(lines, "The soak time ends at "+r.Wait.Until.UTC().Format("2006-01-02 15:04 MST")+".")
	}
	notice.Details = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	return notice
}
