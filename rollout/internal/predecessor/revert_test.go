package predecessor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A repository says which templates carry their commit, and whether the workloads have a change-ref.
type repository struct{ stampsAPI, stampsWeb, usesRefs bool }

// forEachRepository runs a test for each kind of repository.
func forEachRepository(t *testing.T, test func(*testing.T, repository)) {
	t.Helper()
	for bits := range 8 {
		r := repository{bits&1 != 0, bits&2 != 0, bits&4 != 0}
		t.Run(fmt.Sprintf("%+v", r), func(t *testing.T) { test(t, r) })
	}
}

// script expands words such as "api=v2#b", which is the version v2 of api in the commit b, for play.
func (r repository) script(text string) string {
	words := strings.Fields(text)
	for i, word := range words {
		name, rest, isPush := strings.Cut(word, "=")
		if !isPush {
			continue
		}

		version, commit, _ := strings.Cut(rest, "#")
		if name == "api" && r.stampsAPI || name == "web" && r.stampsWeb {
			version += "+" + commit
		}
		if r.usesRefs {
			version += "@" + commit
		}
		words[i] = name + ":" + version
	}

	return strings.Join(words, " ")
}

// stateOfScript returns what web waits for at the end of a script.
func stateOfScript(t *testing.T, script string) v1alpha1.PredecessorState {
	t.Helper()
	v, entries, now := play(t, script)
	if w := v.Await(entries, now); w != nil {
		return w.State
	}

	return ""
}

// Histories that end with v3 in both workloads.
const (
	installed   = "api=v1#a web=v1#a 1h api=v2#b web=v2#b "
	third       = "api=v3#c web=v3#c 1m promote:api 1m promote:web 1h "
	promotedAll = installed + "1m promote:api 1m promote:web 1h " + third
	webSkipped  = installed + "10s promote:api 10s " + third
	bothSkipped = installed + "20s " + third
)

// restamps returns commits that change nothing but their own name.
func restamps(n int) string {
	var script strings.Builder
	for i := range n {
		fmt.Fprintf(&script, "api=v3#%[1]d web=v3#%[1]d 1m promote:api 1m promote:web ", i)
	}

	return script.String()
}

func TestJointRevert(t *testing.T) {
	forEachRepository(t, func(t *testing.T, r repository) {
		t.Helper()
		for _, history := range []string{promotedAll, webSkipped, bothSkipped, webSkipped + restamps(12)} {
			for _, revert := range []string{
				"api=v2#d web=v2#d",
				"web=v2#d api=v2#d",
				"web=v2#d 2h begin api=v2#d",
				"api=v2#d 10s promote:api 5m web=v2#d",
				"api=v2#d 10s promote:api web=v2#d api=v2#e web=v2#e",
			} {
				script := r.script(history + revert)
				if v, entries, now := play(t, script); !v.FollowsRevert(entries) || v.Await(entries, now) != nil {
					t.Errorf("%s: does not follow at once", script)
				}
			}
		}
	})
}

func TestFixAfterJointRevert(t *testing.T) {
	forEachRepository(t, func(t *testing.T, r repository) {
		t.Helper()
		script := r.script(webSkipped + "api=v2#d 10s promote:api web=v2#d api=v4#e web=v2#e")
		if v, entries, _ := play(t, script); !v.FollowsRevert(entries) {
			t.Errorf("%s: no longer follows the revert", script)
		}
	})
}

func TestNewVersionFollowsNoRevert(t *testing.T) {
	forEachRepository(t, func(t *testing.T, r repository) {
		t.Helper()
		for _, text := range []string{
			webSkipped + "api=v2#d web=v4#d",
			webSkipped + "web=v4#d api=v2#d",
			webSkipped + "api=v2#d web=v3+flag#d",
			webSkipped + "api=v2#d promote:api 3h web=v2#e",
			webSkipped + "api=v2#d promote:api 3h api=v2#e web=v2#e",
			webSkipped + "api=v3#d web=v2#d",
			webSkipped + "api=v4#d web=v2#d",
			webSkipped + "api=v4#d promote:api api=v3#e web=v2#e",
			webSkipped + "remote api=v2#d web=v2#d",
			bothSkipped + "api=v2#d state:RolledBack web=v2#d",
			installed + "promote:api api=v3#c web=v3#c promote:api api=v2#d web=v2#d", // The stable version needs neither.
		} {
			if v, entries, _ := play(t, r.script(text)); v.FollowsRevert(entries) {
				t.Errorf("%s: follows a revert", r.script(text))
			}
		}
	})
}

func TestRevertOfSettings(t *testing.T) {
	const promoted = "api=v1#a web=v1#a 1h api=v2#b web=v1+flag#b 1m promote:api 1m promote:web 1h "
	forEachRepository(t, func(t *testing.T, r repository) {
		t.Helper()
		for text, want := range map[string]bool{
			"api=v1#c web=v1#c":          true,
			"api=v1#c 5m web=v1+other#d": false,
			"api=v1#c web=v1#c promote:api promote:web 1h api=v2#d web=v1+flag#d": false,
		} {
			if v, entries, _ := play(t, r.script(promoted+text)); v.FollowsRevert(entries) != want {
				t.Errorf("%s: got %t, want %t", r.script(text), !want, want)
			}
		}
	})
}

func TestLandedAgain(t *testing.T) {
	forEachRepository(t, func(t *testing.T, r repository) {
		t.Helper()
		for _, history := range []string{promotedAll, webSkipped, bothSkipped, webSkipped + restamps(7), webSkipped + restamps(12)} {
			for _, revert := range []string{
				"api=v2#d web=v2#d 9s promote:api promote:web ",
				"api=v2#d web=v2#d 9s promote:web promote:api ",
				"web=v2#d 9m promote:web api=v2#d 9s promote:api ",
			} {
				again := history + revert + "1h web=v3#e api=v3#e 1m "
				for text, want := range map[string]v1alpha1.PredecessorState{again: "Releasing", again + "promote:api": ""} {
					script := r.script(text)
					if v, entries, _ := play(t, script); v.FollowsRevert(entries) {
						t.Errorf("%s: follows a revert", script)
					}
					if got := stateOfScript(t, script); got != want {
						t.Errorf("%s: got state %q, want %q", script, got, want)
					}
				}

				script := r.script(again + "promote:api 1m promote:web 1h api=v2#f web=v2#f")
				if v, entries, _ := play(t, script); !v.FollowsRevert(entries) {
					t.Errorf("%s: does not follow the second revert", script)
				}
			}
		}
	})
}

func TestLeavesWithRevert(t *testing.T) {
	const running = installed + "10s promote:api 10s api=v3#c web=v3#c 1m promote:api 1m "
	forEachRepository(t, func(t *testing.T, r repository) {
		t.Helper()
		canary := "v3"
		if r.stampsWeb {
			canary += "+c"
		}

		for text, want := range map[string]bool{
			"api=v2#d web=v2#d":             true,
			"api=v2#d promote:api web=v2#d": true,
			"api=v2#d web=v4#d":             false,
			"api=v3#d web=v2#d":             false,
		} {
			if v, entries, _ := play(t, r.script(running+text)); v.LeavesWithRevert(canary, entries) != want {
				t.Errorf("%s: got %t, want %t", r.script(text), !want, want)
			}
		}

		for _, text := range []string{"api=v2#d web=v2#d 1m promote:api", "api=v1#d web=v1#d 1m promote:api"} {
			if got := stateOfScript(t, r.script(running+text)); got != "" {
				t.Errorf("%s: got state %q after the predecessor's promotion", r.script(text), got)
			}
		}
	})
}

func TestHeldAfterRevert(t *testing.T) {
	const (
		plain = "api:v1 web:v1 1h api:v2 web:v2 5m api:v1 5m "
		refs  = "api:v1@a web:v1@a 1h api:v2@b web:v2@b 5m "
	)
	for _, c := range []struct {
		name, script string
		want         v1alpha1.PredecessorState
	}{
		{"edit", plain + "api:v1+memory 1m promote:api", "Abandoned"},
		{"second edit", plain + "api:v1+memory 1m promote:api api:v1+cpu 1m promote:api", "Abandoned"},
		{"during a second edit", plain + "api:v1+memory 1m promote:api api:v1+cpu 1m", "Abandoned"},
		{"edit and a failed fix", plain + "api:v1+memory 1m promote:api api:v3 5m api:v1+memory 1m", "Abandoned"},
		{"edit and a fix", plain + "api:v1+memory 1m promote:api api:v3 1m promote:api", ""},
		{"edit after a fix", plain + "api:v3 1m promote:api api:v3+memory 1m promote:api", ""},
		{"new stamp here", plain + "web:v2+stamp 1m", "Abandoned"},
		{"new images here", plain + "api:v1+memory 1m promote:api web:v3 1m", ""},
		{"stamped revert", "api:v1+a web:v1 1h api:v2+b web:v2 5m api:v1+c 1m promote:api", "Abandoned"},
		{"stamped revert of a later change", "api:v1+a web:v1 1h api:v2+b web:v2 1m promote:api api:v3+c 5m api:v2+d 1m promote:api", ""},
		{"only a stamp here", "api:v1+a web:v1+a 1h api:v2+b web:v1+b 5m api:v1+c web:v1+c 1m promote:api", ""},
		{"revert with settings that fail", "api:v1 web:v1 1h api:v2 web:v2 promote:api 1h api:v1+flag web:v1+flag 5m api:v2 1m", "Abandoned"},
		{"settings landed again", "api:v1 web:v1 1h api:v1+flag web:v2 5m api:v1 5m api:v1+flag 1m promote:api", ""},

		{"edit with the old annotation", refs + "api:v1@b api:v1+memory@b 1m promote:api", "Abandoned"},
		{"edit after a commit that reverts", refs + "api:v1@c web:v2@c api:v1+memory@c 1m promote:api", "Abandoned"},
		{"settings with a new annotation", refs + "api:v1@b api:v1+flag@c web:v2@c 1m promote:api", ""},
		{"new image with the old annotation", refs + "api:v1@b api:v3@b 1m promote:api", ""},
		{"settings with the stable images", refs + "api:v1+flag@c web:v1+flag@c 5m api:v1@d web:v1+flag@d 1m", "Abandoned"},
		{"stamped commit that reverts", refs + "api:v1+c@c web:v2+c@c 1m promote:api", "Abandoned"},
		{"stamped revert after the promotion", refs + "promote:api api:v1+c@c 1m promote:api", "Abandoned"},
	} {
		if got := stateOfScript(t, c.script); got != c.want {
			t.Errorf("%s: got state %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRemedyAfterRevert(t *testing.T) {
	for script, want := range map[string]string{
		"api:v1 web:v1 1h api:v2 web:v2 5m api:v1 5m":           "a fix with a new image to Rollout api",
		"api:v1@a web:v1@a 1h api:v2@b web:v2@b 5m api:v1@b 5m": "the same new value of the annotation",
	} {
		v, entries, now := play(t, script)
		if got := v.Await(entries, now).Freeze().Remedy; !strings.Contains(got, want) {
			t.Errorf("%s: the remedy %q lacks %q", script, got, want)
		}
	}
}
