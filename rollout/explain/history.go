package explain

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// HistoryHeader returns the column titles for [History].
func HistoryHeader() []string {
	return []string{"Release", "Revision", "Result", "Ended", "Took", "Approved by", "Why"}
}

// History returns a table row for each finished release, newest first.
func History(history []v1alpha1.HistoryEntry, now time.Time) [][]string {
	rows := make([][]string, 0, len(history))
	for i := range history {
		h := &history[i]
		var ended, took string
		if h.EndTime != nil {
			ended = duration.HumanDuration(now.Sub(h.EndTime.Time)) + " ago"
			if h.StartTime != nil {
				took = duration.HumanDuration(h.EndTime.Sub(h.StartTime.Time))
			}
		}
		result, approvers := string(h.Result), strings.Join(h.Approvers, ", ")
		why := h.Message
		if why == "" && h.Tag != "" && h.Result == v1alpha1.ResultPromoted {
			why = "became the stable version"
		}
		if h.Bypassed {
			result += " (bypassed)"
		}
		if h.ExpeditedBy != "" {
			approvers = strings.TrimSpace(approvers + " (expedited by " + h.ExpeditedBy + ")")
		}
		if len(h.SkippedApprovals) > 0 {
			approvers = strings.TrimSpace(approvers + " (skipped: " + strings.Join(h.SkippedApprovals, ", ") + ")")
		}
		rows = append(rows, []string{
			strconv.FormatInt(h.Number, 10), h.Revision, result, ended, took, words.Line(approvers), words.Line(words.Join(": ", h.Tag, why)),
		})
	}
	return rows
}

// HistoryRows is like [History], but does not show a release as rolled back while its pods keep serving.
func (s *Subject) HistoryRows(now time.Time) [][]string {
	history := slices.Clone(s.History)
	if s.KeepsUpdatedPods && s.Ending() != nil {
		history[0].Result = "Failed (pods kept)"
	}
	return History(history, now)
}
