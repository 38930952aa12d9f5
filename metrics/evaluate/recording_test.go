package evaluate

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// replay evaluates a recording after each scrape, until a verdict holds or fails the release. It returns how long after the
// start of the first step the canary passed and was stopped. Zero means never.
func (r *recording) replay(t *testing.T) (passed, stopped time.Duration) {
	t.Helper()
	const scrape = 15
	e := NewSequential(func(context.Context, string) (metrics.Source, error) { return r, nil })
	for seconds := r.Steps[0].At + scrape; seconds < r.End+scrape; seconds += scrape {
		request := r.request(min(seconds, r.End))
		v, age := verdictOf(t, e, request), request.Now.Sub(request.Start)
		t.Logf("%s: %s, %s: %s (waits for %q) %v", age, v.Step, v.Reason, v.Message, v.Wait.For, v.Notices)
		if v.Value == fail || v.Doubt != "" || len(v.Declines) > 0 {
			return passed, age
		}
		if passed == 0 && v.Step == pass {
			passed = age
		}
	}
	return passed, 0
}

// removeProbeFilters removes the matchers by which a template leaves out probes.
func (r *recording) removeProbeFilters() (hadAny bool) {
	filter := regexp.MustCompile(`\w+!~"[^"]*",?`)
	for _, m := range r.Template.Metrics {
		var selectors []*v1alpha1.Selector
		if m.Ratio != nil {
			selectors = append(selectors, &m.Ratio.Bad, &m.Ratio.Total, &m.Ratio.Refused)
		} else if m.Latency != nil {
			selectors = append(selectors, &m.Latency.Histogram)
		}
		for _, s := range selectors {
			hadAny = hadAny || filter.MatchString(string(*s))
			*s = v1alpha1.Selector(filter.ReplaceAllString(string(*s), ""))
		}
	}
	return hadAny
}

func TestRecordings(t *testing.T) {
	t.Parallel()
	const stopLimit, passLimit = 4 * time.Minute, 6 * time.Minute
	paths, _ := filepath.Glob("testdata/recordings/*.json.gz")
	if len(paths) == 0 {
		t.Fatal("found no recordings")
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".json.gz"), func(t *testing.T) {
			t.Parallel()
			r := readRecording(t, path)
			passed, stopped := r.replay(t)
			switch {
			case r.Right == "stop" && (passed > 0 || stopped == 0 || stopped > stopLimit):
				t.Errorf("passed after %s and stopped after %s, want only a stop within %s", passed, stopped, stopLimit)
			case r.Right == "stop":
			case stopped > 0:
				t.Errorf("a good version was stopped after %s", stopped)
			case r.End-r.Steps[0].At > passLimit.Seconds() && (passed == 0 || passed > passLimit):
				t.Errorf("passed after %s, want a pass within %s", passed, passLimit)
			}
			if r.Right == "pass" {
				first := *r
				first.PromotedCounters = nil
				if _, stopped := first.replay(t); stopped > 0 {
					t.Errorf("as a first release, a good version was stopped after %s", stopped)
				}
			}
			if !r.removeProbeFilters() {
				return
			}
			if p, s := r.replay(t); p != passed || s != stopped {
				t.Errorf("without the filter for probes: passed after %s and stopped after %s, want %s and %s", p, s, passed, stopped)
			}
		})
	}
}
