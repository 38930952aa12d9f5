package class

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestFrozen(t *testing.T) {
	type list = []v1alpha1.Freeze
	freeze := func(name, start, end, spec string) v1alpha1.Freeze {
		f := parse[v1alpha1.Freeze](t, "spec: {"+spec+"}")
		if f.Name, f.Spec.Reason, f.Spec.EndTime.Time = name, name, at(t, end); start != "" {
			f.Spec.StartTime = &metav1.Time{Time: at(t, start)}
		}
		return *f
	}
	const (
		now, sat, sun, mon, tue = "12-18 20:00", "12-19 12:00", "12-20 12:00", "12-21 12:00", "12-22 12:00"
		windows                 = "windows: [" + office + "]"
		frozen, closed          = "Freeze a to end at 2026-12-19T12:00Z (a)", "class c to open at 2026-12-21T07:00Z ()"
	)
	a := freeze("a", "", sat, "")
	for name, tc := range map[string]struct {
		freezes                      list
		policy, start, growth, until string
	}{
		"PastAndFuture":   {freezes: list{freeze("a", "", now, ""), freeze("b", sat, sun, "")}},
		"Elsewhere":       {freezes: list{freeze("a", "", sat, "namespaceSelector: {matchLabels: {tier: tools}}")}},
		"Selected":        {freezes: list{freeze("a", now, sat, "namespaceSelector: {matchLabels: {tier: shop}}")}, start: frozen, until: sat},
		"InvalidSelector": {freezes: list{freeze("a", "", sat, "namespaceSelector: {matchExpressions: [{key: a, operator: In}]}")}, start: frozen, until: sat},
		"SameEnd":         {freezes: list{freeze("b", "", sat, ""), a}, start: frozen, until: sat},
		"Gap":             {freezes: list{a, freeze("b", sun, mon, "")}, start: frozen, until: sat},
		"Overlapping": {freezes: list{freeze("a", "", sat, "hold: AllProgress"), freeze("b", "", sun, "")},
			start: "Freeze b to end at 2026-12-20T12:00Z (b)", growth: frozen, until: sat},
		"Adjoining": {freezes: list{a, freeze("b", sat, sun, "hold: AllProgress"), freeze("c", sun, mon, "")},
			start: "Freeze a to end, and Freeze c to end at 2026-12-21T12:00Z (a)", until: sat},
		"Open":         {policy: `windows: [{from: "19:00", to: "21:00", timeZone: UTC}]`},
		"Closed":       {policy: windows, start: closed, until: "12-21 07:00"},
		"ClosedForAll": {policy: windows + ", holdOutsideWindows: AllProgress", start: closed, growth: closed, until: "12-21 07:00"},
		"EndsClosed":   {freezes: list{a}, policy: windows, start: "Freeze a to end, and class c to open at 2026-12-21T07:00Z (a)", until: sat},
		"OpensFrozen": {freezes: list{freeze("a", sun, tue, "")}, policy: windows,
			start: "class c to open, and Freeze a to end at 2026-12-22T12:00Z (a)", until: "12-21 07:00"},
		"InvalidWindow": {policy: `windows: [{from: "19:00", to: "21:00", timeZone: Mars}]`, start: "class c to open, which needs a valid window ()"},
	} {
		var c *v1alpha1.RolloutClass
		if tc.policy != "" {
			c = parse[v1alpha1.RolloutClass](t, "{metadata: {name: c}, spec: {policy: {"+tc.policy+"}}}")
		}
		text := func(f *gate.Freeze) string {
			if f == nil {
				return ""
			}
			return f.WaitingFor + " (" + f.Reason + ")"
		}
		got := Frozen(tc.freezes, map[string]string{"tier": "shop"}, c, at(t, now))
		if text(got.NoStart) != tc.start || text(got.NoGrowth) != tc.growth || !got.Until.Equal(at(t, tc.until)) {
			t.Errorf("%s: got %q and %q until %s, want %q and %q until %q", name, text(got.NoStart), text(got.NoGrowth), got.Until, tc.start, tc.growth, tc.until)
		}
	}
}
