package main

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// TestShare checks that the confidence intervals match reference values.
func TestShare(t *testing.T) {
	cases := map[string]struct {
		k, n   int
		want   Share
		reason string
	}{
		"None":   {0, 3000, Share{0, 0, 0.1229}, "1 - 0.025^(1/3000)"},
		"Some":   {3, 10, Share{30, 6.674, 65.2453}, "a small sample"},
		"Target": {9, 3000, Share{0.3, 0.1373, 0.5688}, "a rate of 0.3 % is surely below 1 %"},
		"All":    {60, 60, Share{100, 94.0377, 100}, "as none, mirrored"},
	}
	for name, c := range cases {
		got := share(c.k, c.n)
		for _, d := range []float64{got.Percent - c.want.Percent, got.Low - c.want.Low, got.High - c.want.High} {
			if math.Abs(d) > 0.001 {
				t.Errorf("%s: got %+v, want %+v: %s", name, got, c.want, c.reason)
				break
			}
		}
	}
}

// script is a fake judge that returns its verdicts in order and then repeats the last one.
type script []rival.Verdict

func (s script) Name() string            { return "script" }
func (s script) Begin(int) rival.Session { return &s }

func (s *script) Evaluate(time.Duration, []synthetic.Scrape) rival.Verdict {
	verdict := (*s)[0]
	if len(*s) > 1 {
		*s = (*s)[1:]
	}
	return verdict
}

// TestRivalController checks that a rival's verdicts cause a rollback or promotion at the right time.
func TestRivalController(t *testing.T) {
	const wait, back, pass = rival.Undecided, rival.Rollback, rival.Pass
	cases := map[string]struct {
		judge               script
		rollback, promotion time.Duration
	}{
		"Rollback":  {judge: script{pass, wait, back}, rollback: 45 * time.Second},
		"Undecided": {judge: script{wait}},
		"Promotion": {judge: script{pass, wait, pass}, promotion: 90 * time.Second},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got := (&cell{Scenario: healthy(name)}).run(rivalController{c.judge, defaultWeights}, 1)
			if got.rollback != c.rollback || got.promotion != c.promotion {
				t.Errorf("rolled back after %s and promoted after %s, want %s and %s", got.rollback, got.promotion, c.rollback, c.promotion)
			}
		})
	}
}

// TestFailuresAfterPromotion checks that a bad version's failed requests still count after its promotion.
func TestFailuresAfterPromotion(t *testing.T) {
	s := healthy("")
	s.Canary, s.AfterPromotion = 0.5, true
	got := (&cell{Scenario: s}).run(rivalController{script{rival.Pass}, []float64{0.01}}, 1)
	if want := 0.5 * usualRate * postPromotionTime.Seconds(); math.Abs(got.failed/want-1) > 0.02 {
		t.Errorf("%g requests failed, want about %g", got.failed, want)
	}
}

// TestTargets checks that a target reports its worst row and how many other rows miss it.
func TestTargets(t *testing.T) {
	f := Figures{Rows: []Row{
		{Group: "noise", Scenario: "one", Judge: "Weir", Good: true, RolledBack: Share{High: 0.4}},
		{Group: "noise", Scenario: "two", Judge: "Weir", Good: true, RolledBack: Share{Low: 2, High: 3}},
		{Group: "noise", Scenario: "two", Judge: "Argo", Good: true, RolledBack: Share{Low: 90, High: 100}},
		{Group: "noise", Scenario: "three", Judge: "Weir", Good: true, RolledBack: Share{Low: 1.5, High: 2}},
		{Group: "errors", Scenario: "20 % errors", Judge: "Weir", SecondsToRollback: 45, RolledBack: Share{Percent: 100}},
	}}
	want := []Target{{Measured: "2.00-3.00 % (two), and 1 more above"}, {Measured: "45s", Kept: true}}
	if diff := cmp.Diff(want, f.targets(), cmpopts.IgnoreFields(Target{}, "Target")); diff != "" {
		t.Error(diff)
	}
}

// TestRepeatable checks that two runs give the same results, and that every table and plot is rendered.
func TestRepeatable(t *testing.T) {
	var runs [2]Figures
	for i := range runs {
		last := group("")
		for _, c := range cells(2) {
			if c.group == last && c.group != groupMixed {
				continue
			}
			last = c.group
			for judge, outcomes := range c.runAll() {
				runs[i].Rows = append(runs[i].Rows, c.row(judge, outcomes))
			}
		}
	}
	if diff := cmp.Diff(runs[0], runs[1]); diff != "" {
		t.Error(diff)
	}
	var text strings.Builder
	runs[0].print(&text)
	for _, table := range tables {
		if !strings.Contains(text.String(), table.title) {
			t.Errorf("there is no table %q", table.title)
		}
	}
	for _, c := range []chart{runs[0].costs(), runs[0].delays()} {
		if len(c.series) == 0 {
			t.Errorf("nothing is in the plot %q", c.title)
		}
		for decoder := xml.NewDecoder(strings.NewReader(c.svg())); ; {
			if _, err := decoder.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("the plot %q is not XML: %v", c.title, err)
			}
		}
	}
}

// TestScenarios checks that row names are unique, because results are compared by name.
func TestScenarios(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range cells(1) {
		for _, judge := range c.judges {
			name := string(c.group) + "/" + c.Name + "/" + judge.Name()
			if seen[name] {
				t.Errorf("there are two rows %q", name)
			}
			seen[name] = true
		}
	}
}
