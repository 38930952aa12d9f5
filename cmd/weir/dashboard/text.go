package dashboard

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/words"
)

var (
	// restatement matches the beginning of a Ready message that only repeats the state, the step and the weight.
	restatement = regexp.MustCompile(`^(?:Release \d+ of revision \S+ (?:is at step [^;]*? with (?:\S+ of the traffic|\d+ of \d+ pods?|\d+ pods? beside \d+)|is being promoted)(?:[;.] |$)` +
		`|(?:Release \d+ of r|R)evision \S+ (?:(?:is|was) rolled back: |is stable(?:[;.] |$))|Release \d+ is in \S+[;.] |Release \d+(?: of revision \S+|:) |Revision \S+ (waits ))`)
	// lastAdvice matches a final clause that ends with a command.
	lastAdvice = regexp.MustCompile(`^(.*)[;.] .*('kubectl weir [^']+')$`)
	clauseEnd  = regexp.MustCompile(`[;.] `)
)

// headlineOf splits the Ready message into its main point and the rest. It omits only what the page shows
// elsewhere, such as the advice in next. Words that it does not know are kept.
func headlineOf(s *subject, next []string, now time.Time) (headline, detail string) {
	message := restatement.ReplaceAllString(s.Text(s.Message), "$1")
	if m := lastAdvice.FindStringSubmatch(message); m != nil && strings.Contains(strings.Join(next, " "), m[2]) {
		message = m[1]
	}
	clauses := clauseEnd.Split(progress.RelativeTimes(message, now), 2)
	headline, detail = clauses[0], strings.Join(clauses[1:], "")
	routine := []string{v1alpha1.ReasonReleasing, v1alpha1.ReasonPromoting, v1alpha1.ReasonWaitingForApproval, v1alpha1.ReasonWaitingForEvidence, v1alpha1.ReasonPaused}
	if r, ok := s.Object.(*v1alpha1.Rollout); ok && r.Status.WaitingFor != "" && slices.Contains(routine, s.State) {
		// The phrase is a shorter form of a clause about the wait, unless that has more than waitingFor.
		wait := regexp.MustCompile(`(?i)(^|; )waiting for ` + regexp.QuoteMeta(s.Text(r.Status.WaitingFor)) + `( until about \S+Z)?([;.] |$)`)
		if wait.MatchString(message) && !clauseEnd.MatchString(r.Status.WaitingFor) {
			headline, detail = progress.Phrase(s.Subject, now), progress.RelativeTimes(strings.Trim(wait.ReplaceAllString(message, "; "), "; "), now)
		}
	}
	return headline, detail
}

// makeRelative rewrites the timestamps in lines.
func makeRelative(lines []string, now time.Time) {
	for i := range lines {
		lines[i] = progress.RelativeTimes(lines[i], now)
	}
}

// span is a part of a sentence: text, followed by a command that can be copied.
type span struct{ Text, Command string }

var (
	// command matches a command in Weir's advice. No character in it has a meaning to a shell.
	command = regexp.MustCompile(`'(kubectl [\w ./=-]+ -n [\w ./=-]+)'\.?|: (kubectl weir [\w ./=-]+)$`)
	// clockAndRest matches a deadline in advice. The page shows it with its gate.
	clockAndRest = regexp.MustCompile(` \(until [\d:]+ UTC, \w+ left\)`)
)

// adviceOf marks the commands in the next steps, and appends flags to them. The status may quote users and their
// programs, so a line that takes a command from there stays text.
func adviceOf(s *subject, next []string, flags string, now time.Time) [][]span {
	quoted := []string{s.WaitingFor(now)}
	if r, ok := s.Object.(*v1alpha1.Rollout); ok {
		quoted[0] = r.Status.WaitingFor
	}
	deadlines := []*metav1.Time{(*metav1.Time)(s.Release.Deadline)}
	for i := range s.Release.Gates {
		quoted, deadlines = append(quoted, s.Release.Gates[i].Message), append(deadlines, s.Release.Gates[i].Deadline)
	}
	for i := range s.Conditions {
		quoted = append(quoted, s.Conditions[i].Message)
	}
	var all [][]span
	for _, line := range next {
		if progress.HasFault(s.Subject) { // The headline names the fault.
			line = strings.TrimPrefix(line, "The release is waiting for: "+quoted[0]+". ")
		}
		isQuote := slices.ContainsFunc(quoted, func(q string) bool { return strings.Contains(q, "kubectl") && strings.Contains(line, s.Text(q)) })
		line = clockAndRest.ReplaceAllString(line, "")
		for _, at := range deadlines {
			if at != nil {
				line = strings.ReplaceAll(line, at.UTC().Format("15:04:05 MST"), words.Clock(at.Time))
			}
		}
		line = progress.RelativeTimes(line, now)
		var spans []span
		for m := command.FindStringSubmatch(line); m != nil && !isQuote; m = command.FindStringSubmatch(line) {
			before, after, _ := strings.Cut(line, m[0])
			spans, line = append(spans, span{before, m[1] + m[2] + flags}), after
			if strings.HasSuffix(m[0], ".") && command.MatchString(line) { // Each sentence with a command gets its own line.
				all, spans = append(all, spans), nil
			}
		}
		all = append(all, append(spans, span{Text: line}))
	}
	return all
}

// link is text with an optional URL.
type link struct{ Text, URL string }

// commitHash matches a full Git hash at the end of a text.
var commitHash = regexp.MustCompile(`\b([0-9a-f]{7})[0-9a-f]{33}$`)

// linkOf returns a change reference as a link if it is a whole http or https URL. Anyone who can update the
// workload chooses it, so the text always shows the real host.
func linkOf(ref string) link {
	u, err := url.Parse(ref)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
		strings.ContainsFunc(ref, func(r rune) bool { return r <= ' ' || r > '~' || r == '\\' }) {
		return link{Text: words.Plain(ref)}
	}
	return link{Text: u.Host + commitHash.ReplaceAllString(u.EscapedPath(), "$1"), URL: ref}
}
