package render

import (
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// headline returns the headline as a sentence, with the end of the wait.
func headline(v *explain.View, now time.Time) string {
	if end := v.Deadline.Relative(now); end != "" {
		return v.Headline + " (" + end + ")."
	}
	return words.Sentence(v.Headline)
}

// position says how far the release is.
func position(v *explain.View) string {
	where := words.Join(" ", v.Datacenter, v.Updated)
	if where == "" && v.Release.Position != "" {
		where = "step " + v.Release.Position
	}
	return words.Join(", ", fmt.Sprint("release ", v.Release.Number), where)
}

// gateText describes a gate, given when it ends.
func gateText(g explain.Gate, until string) string {
	if len(g.Approvers) > 0 {
		g.Text = words.Join(" ", g.Text, "("+strings.Join(g.Approvers, ", ")+")")
	}
	return words.Join(": ", g.Title, words.Join(", ", g.Text, until))
}

// shareNotes says how the configured share differs from the desired one, and from the one in effect.
func shareNotes(x v1alpha1.ExposureStatus, byPods bool) (notes []string) {
	if x.Desired != x.Configured {
		notes = append(notes, "the release allows "+x.Desired)
	}
	switch {
	case byPods, x.Accepted == x.Configured:
		return notes
	case x.Accepted == "", x.Accepted == "unknown":
		return append(notes, "not confirmed yet")
	}
	return append(notes, "in effect so far: "+x.Accepted)
}

// asOf dates the metrics, because the controller does not record every evaluation.
func asOf(e *explain.Findings, now time.Time) string {
	switch {
	case e.AsOf.IsZero():
		return ""
	case e.IsEarlier:
		return "as of " + age(now, e.AsOf) + " ago, before this step"
	}
	return "as of " + age(now, e.AsOf) + " ago"
}
