package predecessor

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// workload records pushes as a Rollout does.
type workload struct {
	Status
	stable, running string
}

// push takes a version such as "v2", "v2+config" or "v2@ref". The part before the plus sign is its image.
func (w *workload) push(text string, now time.Time) {
	version, ref, _ := strings.Cut(text, "@")
	image, _, _ := strings.Cut(version, "+")
	if w.stable == "" {
		w.stable = version
	}
	w.Pushes = Trim(Record(w.Pushes, v1alpha1.Push{VersionHash: version, ChangeRef: ref, ImagesHash: image}, w.stable, now), w.stable, w.running)
	if w.State = ""; version != w.stable {
		w.State = v1alpha1.PredecessorReleasing
	}
}

// play runs a script, one word a second, and returns the latest version of web, its predecessor and the time.
func play(t *testing.T, script string) (Version, []Entry, time.Time) {
	t.Helper()
	now, api, web := time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC), &workload{}, &workload{}
	entry, v := v1alpha1.Predecessor{PredecessorReference: v1alpha1.PredecessorReference{Name: "api"}}, Version{Rollout: "web"}
	for word := range strings.FieldsSeq(script) {
		now = now.Add(time.Second)
		verb, arg, _ := strings.Cut(word, ":")
		switch named := map[string]*workload{"api": api, "web": web}; verb {
		case "api", "web":
			named[verb].push(arg, now)
		case "promote":
			w := named[arg]
			w.stable, w.State = cmp.Or(w.running, w.Pushes[0].VersionHash), ""
			w.Pushes = Promote(w.Pushes, w.stable, now)
		case "run":
			api.running, api.Released = api.Pushes[0].VersionHash, api.Pushes[0].VersionHash
		case "state":
			api.State = v1alpha1.PredecessorState(arg)
		case "cause":
			api.State, api.Cause = v1alpha1.PredecessorWaiting, arg
		case "degrade":
			api.Pushes = Degrade(api.Pushes, api.stable)
		case "waits-for":
			api.Chain = []types.UID{"api", types.UID(arg)}
		case "remote":
			entry.ClusterRef.Name = "us"
		case "hold":
			entry.Hold = v1alpha1.Duration(arg)
		case "begin":
			v.HasBegun = true
		case "restart":
			v.ObservedSince = now
		default:
			d, err := time.ParseDuration(word)
			if err != nil {
				t.Fatal(err)
			}
			now = now.Add(d)
		}
	}
	v.Push, v.Earlier = web.Pushes[0], web.Pushes[1:]
	return v, []Entry{{Predecessor: entry, Status: api.Status}}, now
}

// commits returns the script of commits that change only api.
func commits(from, to int) string {
	var script strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&script, "40s api:w%[1]d@%[1]d web:v2@%[1]d ", i)
	}
	return script.String()
}

func TestFollowsRevert(t *testing.T) {
	const promoted = "api:v1 web:v1 api:v2 web:v2 promote:api promote:web 1h "
	for script, want := range map[string]bool{
		"api:v1 web:v1":             true,
		"web:v1 api:v1 promote:api": true,
		"web:v1":                    false,
		"api:v1 web:v3":             false,
		"api:v3 api:v2 web:v1":      false,
		"api:v3 promote:api api:v2 promote:api 1h web:v1": false,
		"remote api:v1 web:v1":                            false,
		"api:v1 promote:api web:v3 promote:web web:v2":    false,
	} {
		if v, entries, _ := play(t, promoted+script); v.FollowsRevert(entries) != want {
			t.Errorf("%s: got %t, want %t", script, !want, want)
		}
	}
}

// TestFallingBehind checks when a version is worth keeping while it waits.
func TestFallingBehind(t *testing.T) {
	const (
		first  = "remote api:v1 web:v1 1h api:v2 web:v2 run 40s api:v3 web:v3 "
		second = first + "promote:api state:Releasing "
	)
	for script, want := range map[string]struct{ isUnderWay, isBehind bool }{
		"remote api:v1 web:v1 1h api:v2 web:v2 run": {true, false},
		first:                         {false, false},
		first + "run":                 {true, false},
		second:                        {false, true},
		second + "run":                {true, true},
		second + "run state:Waiting":  {true, true},
		second + "run state:Degraded": {false, true},
		second + "run api:v4 run":     {false, true},
		second + "run hold:1h 1m promote:api api:v4 run": {true, true},
	} {
		v, entries, now := play(t, script)
		if w := v.Await(entries, now); w.IsUnderWay != want.isUnderWay || v.IsBehind(entries) != want.isBehind {
			t.Errorf("%s: got under way %t and behind %t, want %+v", script, w.IsUnderWay, v.IsBehind(entries), want)
		}
	}
}

func TestAwait(t *testing.T) {
	const (
		plain  = "api:v1 web:v1 1h "
		refs   = "api:v1@a web:v1@a 1h "
		remote = "remote " + plain
	)
	for _, c := range []struct {
		name, script string
		want         v1alpha1.PredecessorState
	}{
		{"quiet time", plain + "web:v2 20s", "Settling"},
		{"no other push", plain + "web:v2 30s", ""},
		{"controller was down", plain + "web:v2 5m restart", "Settling"},
		{"second write", plain + "web:v2 api:v2 5m", "Releasing"},
		{"promoted", plain + "web:v2 api:v2 5m promote:api", ""},
		{"late push", plain + "web:v2 1m begin api:v2", "Releasing"},
		{"half of a revert", plain + "web:v2 api:v2 5m api:v1 5m", "Abandoned"},
		{"own push after a revert", plain + "api:v2 5m api:v1 5m web:v2 1m", ""},
		{"fix", plain + "web:v2 api:v2 5m api:v3 5m promote:api", ""},
		{"revert", plain + "web:v2 promote:web web:v3 promote:web state:Degraded web:v1", ""},
		{"revert after a canceled one", plain + "web:v2 promote:web web:v3 promote:web web:v1 web:v3 state:Degraded web:v2", ""},
		{"restart", plain + "state:RolledBack web:v1", ""},
		{"reverted version again", plain + "web:v2 promote:web web:v1 promote:web api:v2 web:v2", "Releasing"},
		{"predecessor's reverted version again", plain + "api:v2 promote:api api:v1 promote:api web:v2 api:v2 5m promote:api", ""},

		{"sync wave", refs + "web:v2@b 10m", "NotPushed"},
		{"change never comes", refs + "web:v2@b 30m", "Overdue"},
		{"changes never come", refs + "web:v2@b 20m web:v2@c 20m", "Overdue"},
		{"only a later change is late", refs + "web:v2@b api:v2@b 1h promote:api web:v2@c 5m", ""},
		{"busy with a later commit", refs + "api:v2@b web:v2@b promote:api api:v3@c web:v2@c", ""},
		{"skipped for a later commit", refs + "api:v2@b web:v2@b api:v3@c web:v2@c promote:api api:v4@d web:v2@d", ""},
		{"skipped for a commit that has yet to arrive", refs + "api:v2@b web:v2@b api:v3@c promote:api api:v4@d", "Releasing"},
		{"revert of an earlier commit", refs + "api:v2@b web:v1@b api:v2@c web:v2@c api:v1@d web:v2@d 1m", ""},
		{"later push without annotations", plain + "api:v2 web:v2 1m api:v3 1m promote:api api:v4", ""},
		{"earlier push without annotations", plain + "api:v2 1m web:v2 promote:api api:v3 5m", "Releasing"},
		{"many commits during one release", refs + "api:v2@b web:v2@b run " + commits(0, 20) + "promote:api state:Releasing", ""},
		{"many commits during an earlier release", refs + "api:v2@b web:v1@b run api:v3@c web:v2@c " + commits(0, 20) + "promote:api state:Releasing", "Releasing"},
		{"many commits during a later release", refs + "api:v2@b web:v2@b " + commits(0, 20) + "run " + commits(20, 40) + "promote:api state:Releasing", ""},
		{"canceled revert", refs + "api:v2@b promote:api web:v2@b api:v1@c api:v2@d 5m", ""},
		{"same change", refs + "api:v2@b promote:api web:v2@b", ""},
		{"only the annotation", refs + "web:v2@b 5m api:v1@b 30s", ""},
		{"template may follow the annotation", refs + "web:v2@b 5m api:v1@b", "Settling"},
		{"own annotation came first", refs + "web:v1@b web:v2@b 5m", "NotPushed"},
		{"stale annotation", refs + "web:v2@a", "Settling"},
		{"fix after a stale annotation", refs + "api:v2@b web:v2@b web:v3@b 5m api:v3@c promote:api", ""},
		{"reverted by hand", refs + "api:v2@b 5m api:v1@b 5m web:v2@b 5m", "Abandoned"},
		{"reverted after its promotion", refs + "api:v2@b promote:api api:v1@c promote:api web:v2@b", "Abandoned"},
		{"commit that reverts only the predecessor", refs + "api:v2@b web:v2@b 5m api:v1@c web:v2@c 5m", "Abandoned"},
		{"such a revert after a return to the commit", refs + "api:v2@b web:v2@b api:v2@x api:v2@b 5m api:v1@c web:v2@c 5m", "Abandoned"},
		{"commit after such a revert", refs + "api:v2@b web:v2@b 5m api:v1@c web:v2@c api:v1@d web:v2@d 5m", "Abandoned"},
		{"fix after such a revert", refs + "api:v2@b web:v2@b 5m api:v1@c web:v2@c api:v3@d web:v2@d promote:api 5m", ""},
		{"next change of a running release", refs + "api:v2@b promote:api web:v2@b begin api:v3@c", ""},
		{"revert during a release", refs + "api:v2@b promote:api web:v2@b begin api:v1@c", "Abandoned"},
		{"new annotation during a release", refs + "api:v2@b promote:api web:v2@b begin web:v2@d", ""},
		{"revert after that annotation", refs + "api:v2@b promote:api web:v2@b begin web:v2@d api:v1@c promote:api", "Abandoned"},
		{"fix with that annotation", refs + "api:v2@b promote:api web:v2@b begin web:v2@d api:v1@c promote:api api:v3@d promote:api", ""},
		{"paused with a later commit", refs + "api:v2@b promote:api api:v3@c cause:Paused web:v2@b", ""},
		{"deleted with a later commit", refs + "api:v2@b promote:api api:v3@c cause:WorkloadNotFound web:v2@b", "Waiting"},
		{"deleted during a release", refs + "api:v2@b promote:api web:v2@b begin cause:WorkloadNotFound", "Waiting"},
		{"degraded during a release", refs + "api:v2@b promote:api web:v2@b begin state:Degraded", "Degraded"},

		{"other images", remote + "web:v2 5m", "NotPushed"},
		{"same images", remote + "web:v2 api:v2+us 5m promote:api", ""},
		{"own configuration", remote + "web:v1+eu 1m", ""},
		{"soak", remote + "hold:1h web:v2 api:v2 30m promote:api 59m", "Soaking"},
		{"soaked", remote + "hold:1h web:v2 api:v2 30m promote:api 1h", ""},
		{"never recovered", remote + "web:v2 api:v2 promote:api degrade api:v3 5m promote:api", "Abandoned"},
		{"behind", remote + "api:v2 promote:api api:v3 promote:api web:v2 1m", ""},
		{"skipped here", remote + "api:v2 promote:api api:v3 promote:api web:v3 1m", ""},
		{"skipped there", remote + "web:v2 api:v2 api:v3 5m promote:api", "Abandoned"},
		{"skipped in both", remote + "web:v2 api:v2 api:v3 5m promote:api web:v3 1m", ""},
		{"new images under a used annotation", "remote " + refs + "api:v2@b promote:api web:v2@b web:v3@b 5m", "NotPushed"},
		{"degraded by configuration", remote + "api:v1+c web:v1+c 5m promote:api degrade", "Abandoned"},
		{"degraded by an earlier change", refs + "api:v2@b promote:api degrade 1h api:v2@c web:v7@c 1m", ""},
		{"degraded, then another commit", refs + "api:v2@b web:v7@b promote:api degrade 1h api:v2@c web:v7@c 1m", "Abandoned"},
		{"revert to a skipped version", remote + "api:v2 promote:api api:v3 promote:api web:v3 promote:web api:v2 web:v2", ""},
		{"the same after an attempt to fix it", remote + "api:v2 promote:api api:v3 promote:api web:v3 promote:web api:v3+c api:v2 web:v2", ""},
		{"revert of a later change", plain + "api:v2 web:v7 5m promote:api api:v3 5m api:v2 1m", ""},
		{"half of a revert, then a later change", plain + "api:v2 web:v2 promote:api 1h api:v1 promote:api 1h api:v3 5m api:v1 1m", "Abandoned"},
		{"own push after a revert, then a later change", plain + "api:v2 promote:api api:v1 2m web:v2 promote:api 1h api:v3 5m api:v1 1m", ""},
		{"revert of the shared configuration", remote + "api:v2 web:v2 promote:api api:v2+c web:v2+c 5m api:v2 1m", "Abandoned"},
		{"canceled revert of a degraded version", remote + "web:v2 api:v2 promote:api api:v1 api:v2 state:Degraded", "Degraded"},
		{"canceled revert in the soak time", remote + "hold:1h web:v2 api:v2 promote:api api:v1 api:v2 5m", "Soaking"},
		{"cycle", remote + "web:v2 api:v2 waits-for:web", "Cycle"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got v1alpha1.PredecessorState
			v, entries, now := play(t, c.script)
			if w := v.Await(entries, now); w != nil {
				if got = w.State; !strings.Contains(w.Freeze().WaitingFor, "Rollout api") {
					t.Errorf("%q does not name the predecessor", w.Freeze().WaitingFor)
				}
			}
			if got != c.want {
				t.Errorf("%s: got state %q, want %q", c.script, got, c.want)
			}
		})
	}
}

func TestAwaitNamesTheWorst(t *testing.T) {
	entries := []Entry{{Status: Status{State: "Releasing"}}, {Status: Status{State: "NotFound"}}, {}}
	if w := new(Version).Await(entries, time.Unix(0, 0)); w == nil || w.State != "NotFound" {
		t.Errorf("got %+v, want the missing predecessor", w)
	}
}
