package people

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/statustest"
)

// toldOf returns the notifications that a Channel gets about o, and its history afterward.
func toldOf(o explain.Object, known *entry, now time.Time) (told []notification, after *entry) {
	for {
		out := reviewNotifications(explain.SubjectOf(o), known, listener{}, now)
		if known = out.entry; out.pending == nil {
			return told, known
		}
		told, known.Sent = append(told, *out.pending), append(known.Sent, out.pending.key())
	}
}

func TestScrambledNotifications(t *testing.T) {
	statustest.Unchanged(t, func(o explain.Object, now time.Time) any {
		s := explain.SubjectOf(o)
		told, _ := toldOf(o, nil, now.Add(unableFor))
		card := cardOf("prod", "team", s)
		all := []any{told, card.Buttons, card.Commands}
		for _, n := range told {
			all = append(all, eventOf("prod", s, n, now).ID, s.Notice(n.event, n.about, now).Commands)
		}
		return all
	})
}

func TestWhoeverIsNeededIsTold(t *testing.T) {
	for _, s := range statustest.Samples(t) {
		told, _ := toldOf(s.Object(), nil, s.Now.Add(unableFor))
		isTold := slices.ContainsFunc(told, func(n notification) bool { return n.needsAction() || n.event == v1alpha1.EventRolledBack })
		if explain.SubjectOf(s.Object()).Standing(s.Now).NeedsPerson && !isTold {
			t.Errorf("%s: the chat gets only %+v", s, told)
		}
	}
}

// TestFaultReturns checks that a second occurrence is reported at once, and further ones after a pause.
func TestFaultReturns(t *testing.T) {
	for stage, state := range map[v1alpha1.Stage]string{v1alpha1.StageIdle: v1alpha1.ReasonStable, v1alpha1.StageProgressing: v1alpha1.ReasonReleasing, v1alpha1.StageAborted: v1alpha1.ReasonRolledBack} {
		for name, fault := range map[string]*v1alpha1.Rollout{
			"is down": rolloutIn("pay", v1alpha1.ReasonServiceDown, stage),
			"is held": rolloutIn("pay", v1alpha1.ReasonHeld, stage, func(r *v1alpha1.Rollout) { r.Status.Wait.Reason = v1alpha1.WaitWrite }),
			"is degraded": rolloutIn("pay", state, stage, func(r *v1alpha1.Rollout) {
				r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue})
			}),
		} {
			var known *entry
			var minutes []int
			ids := map[string]bool{}
			for minute, mark := range "xx.x.x.xxxxxxxxxx" {
				r, now := fault, noon.Add(time.Duration(minute)*time.Minute)
				if mark == '.' {
					r = rolloutIn("pay", state, stage)
				}
				var told []notification
				told, known = toldOf(r, known, now)
				for _, n := range told {
					if e := eventOf("prod", explain.SubjectOf(r), n, now); strings.HasPrefix(e.Message, "shop/pay "+name) {
						minutes, ids[e.ID] = append(minutes, minute), true
					}
				}
			}
			if !slices.Equal(minutes, []int{0, 3, 7}) || len(ids) != 3 {
				t.Errorf("%s in %s: told in the minutes %v, with %d IDs", name, stage, minutes, len(ids))
			}
		}
	}
}

// TestUpgradeRepeatsNoHold begins with the keys of the previous version, and upgrades the server and then the controller.
func TestUpgradeRepeatsNoHold(t *testing.T) {
	for key, o := range map[string]explain.Object{
		"Held/pods":                     rolloutIn("pay", v1alpha1.ReasonHeld, v1alpha1.StageProgressing),
		"Held/db-1 (eu) to be up@of-eu": ringIn("eu", v1alpha1.ReasonHeld, func(*v1alpha1.CassandraRolloutStatus) {}),
	} {
		known := &entry{Release: 7, Sent: []string{"Started", key}}
		for _, reason := range []v1alpha1.WaitReason{"", v1alpha1.WaitHeld, v1alpha1.WaitWrite} {
			explain.SubjectOf(o).Wait.Reason = reason
			var told []notification
			if told, known = toldOf(o, known, noon); (len(told) > 0) != (reason == v1alpha1.WaitWrite) {
				t.Errorf("%s, then %q: told %+v", key, reason, told)
			}
		}
	}
}

func TestTagStaysText(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonServiceDown, v1alpha1.StageProgressing)
	r.Status.Release.Images = v1alpha1.Images{Stable: "web:1", Canary: "web:`id`<!here>"}
	got := message("prod", explain.SubjectOf(r), notification{event: v1alpha1.EventHeld}, noon)
	if !strings.Contains(got, "here") || strings.Contains(got, "`id`") || strings.Contains(got, "<!here>") {
		t.Errorf("got %s", got)
	}
}

func TestCardAfterOutageWithoutRelease(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle, func(r *v1alpha1.Rollout) { r.Status.Release.Number = 0 })
	expect(t, "Nothing was rolled back.", []string{"prod: shop/pay is Stable"}, []string{cardOf("prod", "team", explain.SubjectOf(r)).Headline})
}
