package cli

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

func TestAfterUndo(t *testing.T) {
	now := metav1.Now()
	promotion := v1alpha1.HistoryEntry{Number: 3, Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "old", ReplacedCore: "a", EndTime: &now}
	bypass := v1alpha1.HistoryEntry{Number: 2, Result: v1alpha1.ResultPromoted, Core: "a", Bypassed: true}
	failure := v1alpha1.HistoryEntry{Number: 1, Result: v1alpha1.ResultRolledBack, Core: "a", Cause: v1alpha1.CauseFailed}
	for name, tc := range map[string]struct {
		earlier           []v1alpha1.HistoryEntry
		later             time.Duration
		paused, revert    bool
		approval, failing bool
		want              string
	}{
		"stable lately":                       {want: "all traffic"},
		"stable long ago":                     {later: 2 * time.Hour, want: "all traffic"},
		"stable long ago, with an approval":   {later: 2 * time.Hour, approval: true, want: "waits for their approvals"},
		"stable lately, with an approval":     {approval: true, want: "all traffic"},
		"taken away by a revert":              {revert: true, want: "a revert took it away"},
		"replaced while it failed":            {later: 2 * time.Hour, failing: true, want: "it was failing"},
		"paused":                              {paused: true, want: "resume web"},
		"failed, and then stable by a bypass": {earlier: []v1alpha1.HistoryEntry{bypass, failure}, want: "retry web"},
	} {
		r := &v1alpha1.Rollout{}
		r.Name, r.Spec.Paused, r.Spec.Expedite = "web", tc.paused, &v1alpha1.Expedite{RevertsWithin: "1h"}
		if tc.approval {
			r.Spec.Steps = []v1alpha1.Step{{Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "sre"}}}}}
		}
		promotion.GoesBack, promotion.ReplacedFailing = tc.revert, tc.failing
		r.Status.History = append([]v1alpha1.HistoryEntry{promotion}, tc.earlier...)
		if got := afterUndo(r, &promotion, now.Add(tc.later)).String(); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q in it", name, got, tc.want)
		}
	}
}

// TestPreparedUndo checks that an undo does not overwrite a template that was pushed after it was prepared.
func TestPreparedUndo(t *testing.T) {
	web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "web"}}
	old := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "web-old", Labels: map[string]string{revisionLabel: "old"}, OwnerReferences: []metav1.OwnerReference{{UID: "web"}}}}
	old.Spec.Template.Spec.Hostname, web.Spec.Template.Spec.Hostname = "v1", "v2"
	api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(web, old).Build()
	r := &v1alpha1.Rollout{}
	r.Spec.WorkloadRef.Name, r.Status.History = "web", []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "old", ReplacedCore: "a"}}
	stale, err := prepareUndo(t.Context(), api, inspect.WithClass(t.Context(), api, r))
	web.Spec.Template.Spec.Hostname = "v3"
	if err := errors.Join(err, api.Update(t.Context(), web)); err != nil {
		t.Fatal(err)
	}
	if err := stale.Apply(t.Context()); err == nil || !strings.Contains(err.Error(), "has just changed") {
		t.Errorf("after a push: got error %v", err)
	}
	r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonInvalidSpec}}
	fresh, err := prepareUndo(t.Context(), api, inspect.WithClass(t.Context(), api, r))
	if err != nil || fresh.Digest == stale.Digest || !slices.Equal(fresh.Changes, []inspect.Change{{Field: "hostname", Old: "v3", New: "v1"}}) {
		t.Fatalf("got %+v and error %v", fresh, err)
	}
	fixture.WantTexts(t, fresh.Next.Command, "kubectl weir why") // A Rollout that Weir refuses goes through no steps.
	if err := errors.Join(fresh.Apply(t.Context()), api.Get(t.Context(), workloadKey(r), web)); err != nil || web.Spec.Template.Spec.Hostname != "v1" {
		t.Errorf("got %s and error %v, want v1", web.Spec.Template.Spec.Hostname, err)
	}
}
