package cli

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/statustest"
)

// screens holds what the commands show about one object.
type screens struct {
	get, why, watch, status, fleet string
	// values are the conclusions without the texts.
	values []any
}

// showAll runs the reads and layouts of the commands on a cluster that has only o.
func showAll(t *testing.T, empty client.WithWatch, o explain.Object, now time.Time) screens {
	t.Helper()
	c := interceptor.NewClient(empty, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
			if reflect.TypeOf(into) != reflect.TypeOf(o) {
				return c.Get(ctx, key, into)
			}
			reflect.ValueOf(into).Elem().Set(reflect.ValueOf(o).Elem())
			return nil
		},
		List: func(_ context.Context, _ client.WithWatch, into client.ObjectList, _ ...client.ListOption) error {
			r, _ := o.(*v1alpha1.Rollout)
			if list, ok := into.(*v1alpha1.RolloutList); ok && r != nil {
				list.Items = []v1alpha1.Rollout{*r}
			}
			return nil
		},
	})
	s := explain.SubjectOf(o)
	shot := inspect.ReadSnapshot(t.Context(), inspect.Clusters{"": c}, s)
	report, reportErr := inspect.ReadReport(t.Context(), c, s, now)
	counts, fleetErr := inspect.ReadFleet(t.Context(), c, "", "")
	waiters, err := inspect.ReadWaiters(t.Context(), c, []*explain.Subject{s}, now)
	if err := errors.Join(shot.Err, reportErr, fleetErr, err); err != nil {
		t.Fatal(err)
	}
	var why, watch, status, fleet strings.Builder
	if err := errors.Join(render.Why(&why, report, "", true, now), render.ChangeLog(&watch, "")(shot, now), render.Status(&status, report.View, now), render.Fleet(&fleet, counts)); err != nil {
		t.Fatal(err)
	}
	header, rows := render.List{Kind: s.Kind}.States([]*explain.Subject{s}, now)
	get := strings.Join(rows[0][:slices.Index(header, "WAITING FOR")], " ")
	for i := range counts.Classes {
		counts.Classes[i].Notes = nil
	}
	return screens{get, why.String(), watch.String(), status.String(), fleet.String(), []any{
		ExitCode(exitError("", shot.State)), get, len(waiters), counts.Classes, report.Denied,
		strings.Split(why.String(), "\n")[0], strings.Split(watch.String(), "\n")[0], strings.Fields(status.String())[0],
	}}
}

func TestScrambledMessagesChangeNoState(t *testing.T) {
	empty := fixture.Client().Build()
	statustest.Unchanged(t, func(o explain.Object, now time.Time) any { return showAll(t, empty, o, now).values })
}

func TestUnhealthyServiceShowsEverywhere(t *testing.T) {
	const finding = "The pods keep crashing"
	for _, tc := range []struct{ state, word, badge, fleet string }{
		{v1alpha1.ReasonStable, "Degraded", "Degraded", "1 0 0 0 0 1 1 degraded: shop/web"},
		{v1alpha1.ReasonServiceDown, "ServiceDown", "Service down", "1 0 0 0 0 1 1 down: shop/web"},
	} {
		r := fixture.Rollout(tc.state, finding, nil)
		r.Status.Analysis.Verdict = v1alpha1.VerdictNoFailure
		r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Message: finding})
		got := showAll(t, fixture.Client().Build(), r, fixture.Noon)
		if strings.TrimSpace(got.get) != "web "+tc.word {
			t.Errorf("get shows %q, want %s without a verdict", got.get, tc.word)
		}
		fixture.WantTexts(t, got.why, "shop/web "+tc.badge+" a person must act Status "+finding)
		fixture.WantTexts(t, got.watch, "shop/web "+tc.badge+" a person must act Status "+finding)
		fixture.WantTexts(t, got.status, tc.word+": "+finding)
		fixture.WantTexts(t, got.fleet, tc.fleet)
	}
}
