package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/words"
)

// View is the account of a subject that the terminal, the dashboard and chats lay out. Its texts are printable
// and on one line. They may quote users, so nothing may be concluded from them.
type View struct {
	*Subject
	Standing
	// Headline says what has happened or is awaited, and Detail adds the cause. With an older controller,
	// Headline is the whole message of the Ready condition.
	Headline, Detail string
	// Impact says whether users are affected. It may be empty.
	Impact string
	// Age is when the state began, and Deadline is when the wait ends. Either may be zero.
	Age, Deadline Time
	// TimeLeft estimates the remaining steps, as in "at least 5m", if the release advances by itself. See [View.SetPlan].
	TimeLeft string
	// Stable and Canary name the versions by their tags, or else by their revisions. Canary is the version that
	// is being released, has failed or waits, if any.
	Stable, Canary string
	Steps          []Step
	StepGates      []Gate
	Evidence       Findings
	// Warnings and Pods are as in an [Explanation].
	Warnings, Pods []string
	// Checks are the checks of a ring that did not pass.
	Checks    []v1alpha1.CassandraCheck
	Obstacles Obstacles
	// Finished says how each finished datacenter of a ring has fared, while that matters for a decision.
	Finished []string
	// Actions begin with the next step. The others are further options.
	Actions []Action
	// Logs prints the logs of the canary's pods. It is nil if there are none.
	Logs *Action

	now time.Time
}

// View returns the view of s at the given time.
func (s *Subject) View(now time.Time) *View {
	v := &View{Subject: s, Standing: s.Standing(now), Headline: s.Message, Warnings: s.warnings(), now: now}
	v.Stable, v.Canary = s.versions()
	v.Age, v.Deadline, v.Impact = v.age(), v.deadline(), v.impact()
	if s.Wait.Summary != "" {
		v.Headline, v.Detail = words.Line(s.Wait.Summary), words.Line(s.Wait.Detail)
	}
	switch gates := s.PendingApprovals(); {
	case v.Health == Down: // The deadline is not that of the outage.
		v.Deadline = Time{}
	case s.isOnlyDegraded(now):
		v.leadWith(s.finding(), s.State != v1alpha1.ReasonStable)
	case v.Health == Degraded:
		v.Warnings = slices.Insert(v.Warnings, 0, "The service is degraded. "+words.Sentence(s.finding()))
	case s.Wait.Reason == "":
	case s.needsOnlyApproval() && s.Occasion(gates[0]) == 0 && !s.IsPaused:
		v.leadWith("Waiting for approval "+words.Line(gates[0])+s.approvalCount(gates[0]), s.Wait.Reason != v1alpha1.WaitApproval)
	case s.IsOverdue(now):
		v.Headline = "The soak time is over, but the controller has not continued"
	case s.State == v1alpha1.ReasonStable && s.Bypass() != nil:
		v.Headline = v.Stable + " bypassed Weir and rolled out unchecked"
	}
	if s.LooksWorse() && s.Analysis.Verdict != v1alpha1.VerdictFail && !s.looksHarmful() {
		v.Detail = words.Join(" ", words.Line(cmp.Or(s.Tag(s.Revision), "The new version"))+" shows signs of a fault, but that is not proven.", v.Detail)
	}
	if !s.expectsVerdict() || v.Deadline.At.IsZero() { // The soak times alone would contradict the estimate of the analysis.
		v.TimeLeft = timeLeft(s, nil, now)
	}
	if s.HasRelease() {
		v.Steps, v.Evidence = v.steps(), s.findings()
	}
	for i := range s.Gates {
		v.StepGates = append(v.StepGates, gateOf(&s.Gates[i], now))
	}
	if r := s.rollout; r != nil {
		v.Warnings, v.Pods = slices.Concat(v.Warnings, s.IgnoredDefaults(), s.queueNotes(r, now), s.withdrawals()), printable(podNotes(r))
		v.Logs = logsOf(r)
	} else {
		v.Obstacles, v.Finished = obstaclesOf(&s.ring.Status), s.describeFinished(now)
		v.Checks = slices.DeleteFunc(slices.Clone(s.ring.Status.Checks), func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckPass })
	}
	v.Warnings = printable(v.Warnings)
	v.addActions()
	return v
}

// Overview returns a sentence such as "shop/web is Releasing at step 2/5."
func (v *View) Overview() string {
	text := v.Namespace + "/" + v.Name + " is " + v.Status
	switch {
	case v.HasRelease() && v.Datacenter != "":
		text += fmt.Sprintf(": release %d, %s %s", v.Release.Number, v.Datacenter, v.Updated)
	case v.HasRelease() && v.Release.Position != "":
		text += " at step " + v.Release.Position
	}
	return text + "."
}

// leadWith replaces the headline. If keep is true, the former one begins the detail.
func (v *View) leadWith(headline string, keep bool) {
	if keep {
		v.Detail, v.Deadline = strings.TrimSpace(words.Sentence(v.Headline)+" "+v.Detail), Time{}
	}
	v.Headline = headline
}

// SetControllerDown withdraws the promise that the release goes on by itself.
func (v *View) SetControllerDown() {
	if v.TimeLeft = ""; v.goesOn() {
		v.NothingToDo, v.Actions[0] = false, Action{Note: "Start Weir's controller."}
	}
	if v.NeedsPerson = v.Group != GroupStable; v.Impact != "" {
		v.Impact = unknownImpact
	}
}

// goesOn reports whether a release or a rollback is known to go on by itself.
func (v *View) goesOn() bool { return !v.NeedsPerson && v.isRoutine(v.now) && !v.LooksWorse() }

// finding says how the service has degraded.
func (s *Subject) finding() string {
	return words.Capitalize(words.Line(cmp.Or(s.Release.Watch.Degraded, conditions.Find(s.Conditions, v1alpha1.ConditionDegraded).Message)))
}

// versions returns View.Stable and View.Canary.
func (s *Subject) versions() (stable, canary string) {
	from, to := image.Names(s.Release.Images)
	if s.HasRelease() {
		stable, canary = from, cmp.Or(to, s.Revision)
	} else {
		stable, canary = image.Names(s.Wait.Images)
		canary = cmp.Or(canary, s.Next.Revision)
	}
	if s.ring != nil {
		return words.Line(cmp.Or(stable, nodeVersions(s.ring))), words.Line(canary)
	}
	recorded := &s.rollout.Status.Stable
	switch end := s.Ending(); {
	case stable != "", end == nil, end.Bypassed, recorded.FailedBefore:
	case end.Result != v1alpha1.ResultPromoted:
		stable = from
	case end.Revision == recorded.Revision:
		stable = to
	}
	if stable == "" && canary == "" { // Beside a canary with the same image, only the revisions tell the two apart.
		stable = s.pastTag(recorded.Revision)
	}
	return words.Line(cmp.Or(stable, recorded.Revision)), words.Line(canary)
}

// Gate is a gate of the current step.
type Gate struct {
	*v1alpha1.GateStatus
	Badge Badge
	// Title has the gate's type and name. Text says what it waits for, unless Until says it all.
	Title, Text string
	Until       Time
}

func gateOf(status *v1alpha1.GateStatus, now time.Time) Gate {
	g := Gate{GateStatus: status, Badge: GateBadge(status), Title: words.Line(strings.TrimSpace(string(status.Type) + " " + status.Name)), Text: words.Line(status.Message)}
	switch {
	case g.Type == v1alpha1.GateHold && g.Name != "": // The analysis has extended it.
		g.Title, g.Until = "Extra time", upcoming("ends at the latest", g.Deadline, now)
	case g.Type == v1alpha1.GateHold:
		g.Title, g.Text, g.Until = "Soak time", "", upcoming("ends", g.Deadline, now)
	case gate.IsSkew(*status):
		g.Title, g.Text = string(g.Type), "version skew: "+g.Text
	case gate.IsRename(*status):
		g.Title, g.Text = string(g.Type), "renamed metric: "+g.Text
	case gate.IsRingFinding(*status): // No analysis has found it.
		g.Title = needsDecision.Text
	case gate.WasHarm(*status):
		g.Title, g.Text = string(g.Type), "looks harmful: "+g.Text
	case g.State != v1alpha1.GateWaiting:
	case g.Reason == v1alpha1.GateNoData: // The evidence has the cause.
		g.Text = "needs metrics"
	case g.Type == v1alpha1.GateJob && g.Reason == "" && g.Deadline != nil:
		g.Text, g.Until = "runs as job/"+words.Line(g.Job), upcoming("times out", g.Deadline, now)
	case g.Type == v1alpha1.GateApproval:
		g.Until = upcoming("times out", g.Deadline, now)
	}
	return g
}

// printable applies [words.Line] to lines in place, and drops the empty ones.
func printable(lines []string) []string {
	for i := range lines {
		lines[i] = words.Line(lines[i])
	}
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}
