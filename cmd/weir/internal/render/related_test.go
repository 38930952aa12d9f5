package render

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestWhyRelated(t *testing.T) {
	now := fixture.Noon
	web, api := fixture.Failed("web", now), fixture.Failed("api", now.Add(-50*time.Second))
	remote := fixture.Successor("web", "api", v1alpha1.PredecessorUnreachable)
	remote.Status.Wait.Predecessor.ClusterRef.Name = "us"
	ended, ordered, aborted := fixture.Failed("api", now.Add(time.Hour)), web.DeepCopy(), web.DeepCopy()
	ended.Status.History = []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted, StartTime: &metav1.Time{Time: now}}}
	ordered.Spec, aborted.Status.Release.Cause = remote.Spec, v1alpha1.CauseUserAbort
	for name, tc := range map[string]struct {
		// The first of objects is explained.
		objects []client.Object
		related int
		want    []string
	}{
		"Chain": {
			[]client.Object{fixture.Successor("worker", "web", v1alpha1.PredecessorWaiting), fixture.Successor("web", "api", v1alpha1.PredecessorRolledBack), api}, 2,
			[]string{"v2 waits for Rollout api. shop/api is RolledBack at step 1/3. v2 was rolled back.", "kubectl weir why web -n shop", "kubectl weir expedite worker"},
		},
		"RolledBack":   {[]client.Object{fixture.Successor("web", "api", v1alpha1.PredecessorRolledBack), api}, 1, []string{"Next Fix Rollout api first"}},
		"Cycle":        {[]client.Object{fixture.Successor("web", "api", v1alpha1.PredecessorCycle), fixture.Successor("api", "web", v1alpha1.PredecessorCycle)}, 1, nil},
		"Remote":       {[]client.Object{remote, api}, 0, []string{"from reading Rollout api in cluster us"}},
		"Simultaneous": {[]client.Object{web, api}, 1, []string{"Rollout api began a release within a minute", "add {name: api} to spec.releaseAfter of web"}},
		"Several":      {[]client.Object{web, api, fixture.Failed("db", now)}, 1, []string{"Rollouts api", "db began releases", "spec.releaseAfter of web."}},
		"Ended":        {[]client.Object{web, ended}, 1, []string{"Rollout api began"}},
		"Later":        {[]client.Object{web, fixture.Failed("api", now.Add(61*time.Second))}, 0, nil},
		"Ordered":      {[]client.Object{ordered, api}, 0, nil},
		"LatePush":     {[]client.Object{ordered, fixture.Failed("api", now.Add(15*time.Second))}, 1, []string{"got its version after this release began"}},
		"WouldBeCycle": {[]client.Object{api, ordered}, 0, nil},
		"Aborted":      {[]client.Object{aborted, api}, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			report, err := inspect.ReadReport(t.Context(), fixture.Client().WithObjects(tc.objects...).Build(), explain.SubjectOf(tc.objects[0]), now)
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			if err := Why(&out, report, "", false, now); err != nil || len(report.Facts.Related) != tc.related {
				t.Errorf("got %q, %v, want %d related releases", report.Facts.Related, err, tc.related)
			}
			fixture.WantTexts(t, out.String(), tc.want...)
		})
	}
}
