package render

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// briefHeight is the number of lines above which a brief report has no empty ones.
const briefHeight = 20

// Why prints what is happening, the evidence and what to do, in the layout of the live view. It appends clusterFlags
// to each command. withDetails adds the statistics, the class, and all gates and options.
func Why(w io.Writer, r *inspect.Report, clusterFlags string, withDetails bool, now time.Time) error {
	v := view{
		release: r.View, Palette: terminal.PaletteFor(w), clusterFlags: clusterFlags, now: now, width: textWidth,
		detail: detail{proseLines: math.MaxInt, statistics: withDetails, spacing: true, logs: true},
	}
	r.OmitRepeats()
	v.heading(r.Outage, r.Outdated)
	v.status()
	v.paragraphs("Related", r.Facts.Related...)
	v.paragraphs("Finished", r.Finished...)
	v.paragraphs("Traffic", strings.Join(traffic(r), " "))
	v.gates(slices.DeleteFunc(slices.Clone(r.StepGates), func(g explain.Gate) bool { return !withDetails && addsNothing(g, r.View) }))
	v.paragraphs("Pods", r.Facts.Pods...)
	v.paragraphs("Waiting", r.Facts.Waiting...)
	v.paragraphs("Problems", r.Facts.Obstacles...)
	v.paragraphs("Pending", r.Facts.Pending...)
	v.paragraphs("No access", r.Facts.Unseen...)
	if withDetails {
		v.paragraphs("Class", r.Facts.Class.Lines()...)
	}
	v.evidence()
	v.paragraphs("Checks", explain.CheckLines(r.Checks)...)
	v.gap()
	v.actions(slices.DeleteFunc(slices.Clone(r.Actions), func(a explain.Action) bool { return a.IsRare && !withDetails }))
	v.prose("", terminal.Plain, r.Denied)
	if !withDetails && r.HasRelease() {
		v.prose("", terminal.Faint, "For the statistics and all options, add --details.")
	}
	if !withDetails && len(v.lines) > briefHeight {
		v.lines = slices.DeleteFunc(v.lines, func(line string) bool { return line == "" })
	}
	_, err := io.WriteString(w, strings.TrimSpace(strings.Join(v.lines, "\n"))+"\n")
	return err
}

// addsNothing reports whether a gate has passed without remark, or the status says all about it.
func addsNothing(g explain.Gate, v *explain.View) bool {
	switch {
	case g.State == v1alpha1.GatePassed:
		return g.Reason == ""
	case g.Type == v1alpha1.GateHold:
		return g.Name == "" && v.Wait.Reason == v1alpha1.WaitHold
	case g.Type == v1alpha1.GateAnalysis:
		reason := v.Wait.Reason
		return reason == v1alpha1.WaitMissingData || reason == v1alpha1.WaitShare || reason == v1alpha1.WaitTimedOut && v.Wait.Gate == g.Name
	}
	isAwaited := v.Wait.Reason == v1alpha1.WaitApproval && len(g.Approvers) == 0 || v.Wait.Reason == v1alpha1.WaitJob && !g.Until.At.IsZero()
	return isAwaited && v.Wait.Gate == g.Name
}

// traffic describes the canary's share, and how it was measured.
func traffic(r *inspect.Report) (lines []string) {
	x := r.Facts.Exposure
	if isInStatus := r.Wait.Reason == v1alpha1.WaitShare && x.MeasuredRequests > 0; x.Desired != "" && !isInStatus {
		whole, events := "traffic", "requests"
		if r.Facts.ByPods {
			whole, events = "pods", "events"
		}
		share := fmt.Sprintf("%s is set to %s of the %s", cmp.Or(r.Canary, "The canary"), cmp.Or(x.Configured, "an unknown share"), whole)
		lines = append(lines, words.Join("; ", append([]string{share}, shareNotes(x, r.Facts.ByPods)...)...)+".")
		if x.MeasuredRequests > 0 && !r.Evidence.IsEarlier {
			lines = append(lines, fmt.Sprintf("It got %s of %d %s.", x.Measured, x.MeasuredRequests, events))
		} else if x.NotMeasured != "" && !r.Facts.ByPods && r.Analysis.Verdict != v1alpha1.VerdictNoData { // Missing metrics have their own remedy.
			lines = append(lines, "Its share is not measured because "+words.Sentence(x.NotMeasured))
		}
	}
	if r.Facts.Split != "" {
		lines = append(lines, r.Facts.Split+".")
	}
	return lines
}
