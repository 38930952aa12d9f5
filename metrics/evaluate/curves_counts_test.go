package evaluate

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
)

// totals returns the canary's share of bad events in a curve, and its limit.
func (c Curve) totals() (share, limit float64, ok bool) {
	var sum Window
	for _, w := range c.Windows {
		sum = sum.Plus(w)
	}
	limit, ok = c.Limit.Of(sum)
	return sum.Canary.Bad / sum.Canary.Total, limit, ok
}

// TestCurvesOfGoodVersions checks that a version that passes by an allowance is drawn within its limit, at the
// verdict's threshold.
func TestCurvesOfGoodVersions(t *testing.T) {
	for seed := range uint64(5) {
		rng := rand.New(rand.NewPCG(seed, 8))
		rate, median := 30+20*rng.Float64(), 0.05+0.1*rng.Float64()
		for name, tc := range map[string]struct {
			stable, canary []phase
			isJVM, isAlone bool
		}{
			"Equal":      {stable: []phase{{600, rate, median}}, canary: []phase{{600, rate, median}}},
			"Cold":       {stable: []phase{{600, rate, median}}, canary: []phase{{40, rate, 20 * median}, {600, rate, median}}},
			"Busier":     {stable: []phase{{0, rate, median}, {600, rate / 5, median / 2}}, canary: []phase{{600, 0.8 * rate, median}}},
			"JVM":        {stable: []phase{{600, rate, median}}, canary: []phase{{200, 20, 2 * median}, {600, 20, median}}, isJVM: true},
			"AllTraffic": {stable: []phase{{0, rate, median}}, canary: []phase{{600, rate, 1.1 * median}}, isAlone: true},
		} {
			f := newPhased(tc.stable, tc.canary)
			if tc.isJVM {
				f.names = []string{"jvm_memory_used_bytes"}
			}
			e, r := evaluatorOn(f), f.request(600, template(slowness()))
			r.WarmUp, r.AllTraffic = time.Minute, tc.isAlone
			v, c := verdictOf(t, e, r), curvesOf(t, e, r)[0]
			if share, limit, ok := c.totals(); v.Step != pass || !ok || share > limit {
				t.Errorf("%s, seed %d: the curve has %.4f with the limit %.4f (%t), the verdict is %s %q", name, seed, share, limit, ok, v.Step, v.Message)
			}
			if words := strings.Fields(strings.ReplaceAll(c.What, ",", "")); len(words) < 3 || words[2] != v.Metrics[0].Threshold {
				t.Errorf("%s, seed %d: the curve shows %q, the verdict %q", name, seed, c.What, v.Metrics[0].CanaryValue)
			}
		}
	}
}

// TestCurvesWithoutLimit checks that no limit is drawn while none can fail the canary.
func TestCurvesWithoutLimit(t *testing.T) {
	cold := newPhased([]phase{{600, 50, 0.1}}, []phase{{600, 1, 0.3}})
	cold.names = []string{"jvm_memory_used_bytes"}
	for name, f := range map[string]*phased{"ColdJVM": cold, "Overload": newPhased([]phase{{0, 50, 0.1}, {600, 10, 0.05}}, []phase{{600, 90, 0.3}})} {
		r := f.request(600, template(slowness()))
		r.WarmUp = time.Minute
		if share, limit, ok := curvesOf(t, evaluatorOn(f), r)[0].totals(); ok || !(share > 0) {
			t.Errorf("%s: the curve has %.4f with the limit %.4f (%t)", name, share, limit, ok)
		}
	}
}

// TestCurvesOfApps checks that a curve shows the requests that decide.
func TestCurvesOfApps(t *testing.T) {
	probed := &app{series: []exported{answers(everyPod, "", "200", 2), answers(everyPod, "", "500", 0.01)}}
	for name, tc := range map[string]struct {
		source *app
		metric v1alpha1.Metric
		what   string
		want   v1alpha1.VerdictValue
	}{
		"Slice":           {busyApp(checkout(stablePair, "200"), checkout(canaryPair, "500")), httpErrors(slicedBy("handler")), "/checkout: bad events", fail},
		"Refusals":        {busyApp(checkout(stablePair, "200"), checkout(canaryPair, "404")), httpErrors(withRefused, slicedBy("handler")), "/checkout: refused events", fail},
		"Probes":          {probed, httpErrors(), "bad events", pass},
		"ProbesWithLimit": {probed, httpErrors(withLimit), "bad events", pass},
	} {
		e, r := evaluatorOn(tc.source), sliceRequest(tc.metric, 480)
		r.Probes = []metrics.Probe{{Path: "/healthz", Period: time.Second}}
		v, c := verdictOf(t, e, r), curvesOf(t, e, r)[0]
		share, limit, ok := c.totals()
		if v.Step != tc.want || c.What != tc.what || !ok || share > limit != (tc.want == fail) {
			t.Errorf("%s: got %q with %.4f and the limit %.4f (%t), the verdict is %s %q", name, c.What, share, limit, ok, v.Step, v.Message)
		}
		// The counts of a failed slice end with the proof, and its curve goes on.
		if canary, _ := c.all(); tc.want == fail && share != 1 || tc.want == pass && fraction(canary.Bad, canary.Total) != v.Metrics[0].Canary {
			t.Errorf("%s: the curve has %+v, the verdict %s", name, canary, v.Metrics[0].Canary)
		}
	}
}

// TestCurvesOfOtherFindings checks that no healthy line stands for a finding that the bad events do not show.
func TestCurvesOfOtherFindings(t *testing.T) {
	for name, canary := range map[string]exported{
		"Uncounted":  answers(canaryPair, "/items", "200", 3.5),
		"Redirected": answers(canaryPair, "/items", "302", 5),
		"Refused":    answers(canaryPair, "/items", "404", 5),
	} {
		e, r := evaluatorOn(&app{series: []exported{stableFrom("/items", "200", 10, 5), canary}}), sliceRequest(httpErrors(withRefused), 480)
		r.Weight, r.StableServices, r.CanaryServices = 5000, []string{"web"}, []string{"web-canary"}
		v, c := verdictOf(t, e, r), curvesOf(t, e, r)[0]
		curves := []Curve{c}
		if name != "Refused" { // The hold has taken the canary's traffic.
			r.Weight, r.StepStart, r.Holding = 0, time.Time{}, v.Findings
			curves = append(curves, curvesOf(t, e, r)[0])
		}
		for i, c := range curves {
			own, others := c.all()
			isShown := c.What == strings.ToLower(name)+" requests" && own.Bad > 0 && own.Bad == own.Total && others.Bad == 0 && others.Total > 0
			if name == "Uncounted" {
				isShown = len(c.Windows) == 0 && (c.Missing == v.Metrics[0].Message || i > 0 && strings.Contains(c.Missing, "not counted"))
			}
			if v.Step != fail && v.Doubt == "" || !isShown {
				t.Errorf("%s: got %q with %v and %v, or %q; the verdict is %s %q", name, c.What, own, others, c.Missing, v.Step, v.Message)
			}
		}
	}
}

// TestCurveOfLevelsWithAllTraffic checks that a gauge has the limit of its comparison with the past.
func TestCurveOfLevelsWithAllTraffic(t *testing.T) {
	f := fixture{scrape: 15, pods: withPods(using("stable", 6, -4000, 100e6), using("canary", 2, 0, 150e6)...)}
	r := f.request(600, template(inUse()))
	r.AllTraffic = true
	c := curvesOf(t, f.evaluator(), r)[0]
	last := c.Windows[len(c.Windows)-2]
	if limit, _ := c.Limit.Of(last); limit < last.Canary.Bad || limit > 130e6*judge.Levels.Drift() {
		t.Errorf("got %+v with the limit %g", last, limit)
	}
}
