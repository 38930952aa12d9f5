package progress

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// maxPhrase is the length limit of a phrase, in bytes.
const maxPhrase = 160

// Phrase returns in a few words what s waits for or why it has failed, or "" if [State] says it all.
func Phrase(s *explain.Subject, now time.Time) string {
	return words.Clip(RelativeTimes(words.Line(phrase(s, now)), now), maxPhrase)
}

func phrase(s *explain.Subject, now time.Time) string {
	switch {
	case s.IsLetGo:
		return "the workload rolls out without steps"
	case needsApproval(s):
		return approvals(s)
	case explain.Unable(s.State), s.State == v1alpha1.ReasonKnownBad:
		return firstClause(strings.TrimPrefix(s.Message, "No release could begin now. "))
	case s.State == v1alpha1.ReasonServiceDown:
		return "no stable pod is available"
	case hasFailed(s):
		return failure(s, now)
	case IsDegraded(s):
		return firstClause(s.Degraded())
	case s.State == v1alpha1.ReasonStable && s.Bypass() != nil:
		return "bypassed Weir and rolled out unchecked"
	case s.State == v1alpha1.ReasonStable:
		return ""
	}
	return wait(s, now)
}

// firstClause returns a message without the advice that follows it, and without the pods of containers.
func firstClause(message string) string {
	first, _, _ := strings.Cut(words.Headline(message), "; ")
	return podName.ReplaceAllString(first, "$1")
}

// approvals lists the gates that wait for approval.
func approvals(s *explain.Subject) string {
	gates := s.PendingApprovals()
	for i, name := range gates {
		if gates[i] = "gate " + name; s.Approval(name) != nil {
			gates[i] += fmt.Sprintf(", %d of %d approved", len(s.Waiting(name).Approvers), max(s.Approval(name).MinApprovals, 1))
		}
	}
	return strings.Join(gates, "; ")
}

// podName matches the name of a failed pod, which is long and soon gone.
var podName = regexp.MustCompile(`(container \S+) of (?:canary )?pod \S+`)

// failure returns why a release has failed, after anything that keeps its rollback from ending.
func failure(s *explain.Subject, now time.Time) string {
	why := firstClause(cmp.Or(s.Release.Message, s.Message))
	if finding, ok := strings.CutPrefix(why, "the analysis failed: "); ok {
		why, _, _ = strings.Cut(finding, ", at least ")
	}
	switch {
	case s.KeepsUpdatedPods:
		return "failed pods still serve: " + why
	case s.Release.Recheck.Outage != "":
		return "rolled back, but stable fails too: " + why
	case s.State == v1alpha1.ReasonHeld && s.WaitingFor(now) != "":
		return wait(s, now) + "; failed: " + why
	}
	return why
}

// wait returns what s waits for.
func wait(s *explain.Subject, now time.Time) string {
	what := s.WaitingFor(now)
	if until, ok := strings.CutPrefix(what, "hold until "); ok {
		if end, ok := parseTime(until); ok && end.After(now) {
			return "soak time ends " + Relative(end, now)
		}
		return "soak time is over"
	}
	// After a timeout, waitingFor has room for little more than the commands.
	if strings.Contains(what, "'kubectl weir promote ") && s.State == v1alpha1.ReasonHeld {
		if _, why, ok := strings.Cut(s.Message, "': "); ok {
			return firstClause(why)
		}
	}
	if obstacle, ok := strings.CutPrefix(what, explain.PodObstacle); ok {
		return firstClause(obstacle)
	}
	if ends := brokenConnection.FindStringSubmatch(s.Message); ends != nil && strings.HasSuffix(what, " to connect") {
		return "broken connection from " + ends[2] + " to " + ends[1]
	}
	switch what {
	case "":
		return firstClause(s.Message)
	case "spec.paused to be false":
		return "until someone resumes it"
	}
	return "waits for " + firstClause(what)
}
