package parity

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func parse(t *testing.T, text string) Script {
	t.Helper()
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSameSeedSameScript(t *testing.T) {
	texts := map[string]bool{}
	for seed := range uint64(300) {
		s := Draw(seed)
		if diff := cmp.Diff(s, Draw(seed)); diff != "" {
			t.Errorf("seed %d gives two scripts:\n%s", seed, diff)
		}
		if diff := cmp.Diff(s, parse(t, s.String())); diff != "" {
			t.Errorf("the text %q is another script:\n%s", s, diff)
		}
		texts[s.String()] = true
	}
	if len(texts) < 295 {
		t.Errorf("300 seeds give only %d scripts", len(texts))
	}
}

func TestEverythingIsDrawn(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(300) {
		s := Draw(seed)
		for _, o := range s.options() {
			drawn[fmt.Sprint(s.Traffic, " ", o.word, " ", *o.set)] = true
		}
		for _, step := range s.Steps {
			drawn[string(step.Action)] = true
			drawn[fmt.Sprint(step.Action, step.Parts)] = true
			for _, part := range step.Lose {
				drawn["lose "+string(part)] = true
			}
			if step.Order != nil && step.Gap > 0 {
				drawn["first "+string(step.Order[0])] = true
			}
		}
	}
	var want []string
	for action, parts := range partsOf {
		want = append(want, string(action))
		for _, part := range parts {
			want = append(want, fmt.Sprint(action, []Part{part}))
		}
	}
	for _, part := range helmOrder {
		want = append(want, "lose "+string(part), "first "+string(part))
	}
	for _, traffic := range traffics {
		for _, o := range new(Setup).options() {
			want = append(want, fmt.Sprint(traffic, " ", o.word, " true"), fmt.Sprint(traffic, " ", o.word, " false"))
		}
	}
	for _, w := range want {
		refused := w == "service replace true" || strings.HasSuffix(w, "init true") && w != "route init true"
		if drawn[w] == refused {
			t.Errorf("%q is drawn: %t", w, drawn[w])
		}
	}
}

func TestBadScripts(t *testing.T) {
	for text, want := range map[string]string{
		"":                             "use one of [no-traffic",
		"route fast":                   `"fast"`,
		"route; jump":                  `"jump" is no action`,
		"route; delete":                "names nothing",
		"route; replace image":         `"image" does not fit`,
		"route; push image lose=image": `"image" does not fit`,
		"route; push image gap=x":      `"x"`,
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) returns %v, want an error with %q", text, err, want)
		}
	}
}

func TestWrites(t *testing.T) {
	for _, tc := range []struct {
		script string
		// want has the changes of the last step, and the waits between them.
		want  string
		whole bool
	}{
		{"route; push image,configmap gap=2", "+configmap/web 2 +deployment/app1", true},
		{"route; push image,configmap order=deployment", "+deployment/app1 +configmap/web", true},
		{"route hook; push image,configmap order=deployment", "+configmap/web +deployment/app1", true},
		{"route; push deployment gap=1", "+deployment/app2 1 +rollout/app2 1 -deployment/app1 -rollout/app1", true},
		{"route; push service", "+service/svc2 +route/route1 -service/svc1", true},
		{"service; push service", "+service/svc2 +route/route1 +rollout/app1 -service/svc1", true},
		{"alb; push route order=prune lose=rollout", "-route/route1 +route/route2", false},
		{"route; push route lose=prune", "+route/route2 +rollout/app1", false},
		{"route; push route lose=prune; sync", "-route/route1", true},
		{"route; push service; revert; push service", "+service/svc3 +route/route1 -service/svc1", true},
		{"route; push image lose=deployment; revert", "", true},
		{"route; replace service 3", "-service/svc1 3 +service/svc1", true},
		{"route; delete rollout", "-rollout/app1", false},
		{"route; push image; undo; sync", "", true},
		{"route hashed; push configmap", "+configmap/web-7h2k5m9b25 +deployment/app1 -configmap/web-7h2k5m9b24", true},
		{"route hashed; push configmap lose=deployment", "+configmap/web-7h2k5m9b25 -configmap/web-7h2k5m9b24", false},
		{"route; push image lose=deployment; reapply 3", "+deployment/app1 3 3", true},
		{"route; rotate", "+secret/web", true},
		{"route; reinstall 1 lose=secret,configmap,service,route", "-route/route1 -service/svc1 -deployment/app1 " +
			"-configmap/web -secret/web -rollout/app1 1 +deployment/app1 +rollout/app1", false},
	} {
		s := parse(t, tc.script)
		team := NewTeam(s.Setup)
		var got []string
		for _, step := range slices.Insert(s.Steps, 0, Step{Action: Sync}) {
			got = nil
			for _, w := range team.Plan(step) {
				if team.Record(w); w.After > 0 {
					got = append(got, fmt.Sprint(w.After))
				}
				if !w.Unchanged {
					got = append(got, map[bool]string{false: "+", true: "-"}[w.Delete]+w.key())
				}
			}
		}
		if text := strings.Join(got, " "); text != tc.want || team.Whole() != tc.whole {
			t.Errorf("%s: writes %q and is whole: %t, want %q and %t", tc.script, text, team.Whole(), tc.want, tc.whole)
		}
	}
}

func TestOutage(t *testing.T) {
	in := func(ticks ...int) Failures {
		f := Failures{}
		for _, tick := range ticks {
			f[tick]++
		}
		return f
	}
	for name, tc := range map[string]struct {
		weir, plain Failures
		want        []int
	}{
		"in flight":         {in(5, 5, 5, 6, 7), nil, nil},
		"too long":          {in(5, 6, 7, 8), nil, []int{5, 6, 7, 8}},
		"a small share":     {in(5, 8, 11, 14), nil, []int{5, 8, 11, 14}},
		"far apart":         {in(5, 6, 20, 21), nil, nil},
		"on both sides":     {in(5, 6, 7, 8, 9, 10, 11), in(8), nil},
		"slow to recover":   {in(5, 6, 7, 8, 9, 10, 11, 12), in(5), []int{9, 10, 11, 12}},
		"only without Weir": {nil, in(5, 6, 7, 8), nil},
	} {
		if got := Outage(Unmatched(tc.weir, tc.plain, 0, 30)); !slices.Equal(got, tc.want) {
			t.Errorf("%s: the outage is %v, want %v", name, got, tc.want)
		}
	}
}

func TestShrink(t *testing.T) {
	long := parse(t, "route delay versioned; scale 3; push image,chart lose=route; settle; wait 2; rotate; abort; sync")
	fails := func(s Script) bool { // It needs either of two waits.
		text := s.String()
		return s.Delay && strings.Contains(text, "image") && strings.Contains(text, "abort") &&
			(strings.Contains(text, "settle") || strings.Contains(text, "wait"))
	}
	if got, want := Shrink(long, 9, fails).String(), "route delay; push image; settle; abort"; got != want {
		t.Errorf("the shortest script is %q, want %q", got, want)
	}
	if got := Shrink(long, 0, fails); got.String() != long.String() {
		t.Errorf("without rounds, the script becomes %q", got)
	}
}

func TestChainNeedsBothWrites(t *testing.T) {
	for text, want := range map[string]bool{
		"route; sync; push image lose=api":             true,
		"route chain; sync; push image":                true,
		"route chain; sync; push chart lose=api":       false,
		"route chain; sync; revert lose=deployment":    false,
		"route chain; sync; reinstall lose=api":        false,
		"route chain; sync; push image lose=api; sync": true,
	} {
		s := parse(t, text)
		team := NewTeam(s.Setup)
		for _, step := range s.Steps {
			for _, w := range team.Plan(step) {
				team.Record(w)
			}
		}
		if team.Whole() != want {
			t.Errorf("after %q, Whole is %t", text, !want)
		}
	}
}
