package rollout

import (
	"cmp"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// labeledBy returns the managed fields of an object whose Rollout label a field manager has set.
func labeledBy(manager string) []metav1.ManagedFieldsEntry {
	return []metav1.ManagedFieldsEntry{{
		Manager: manager, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "apps/v1", FieldsType: "FieldsV1",
		FieldsV1: metav1.NewFieldsV1(`{"f:metadata": {"f:labels": {"f:weir.dev/rollout": {}}}}`),
	}}
}

// TestDeploymentWithUsersLabel checks what becomes of a Deployment that a user has labeled and the hold policy
// has paused: Weir resumes it and keeps the label, unless a Rollout has a claim to it.
func TestDeploymentWithUsersLabel(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: web.Namespace, Name: web.Name}
	ring, rack, canary := &v1alpha1.CassandraRollout{ObjectMeta: meta}, &appsv1.StatefulSet{ObjectMeta: meta}, &appsv1.ReplicaSet{ObjectMeta: meta}
	rack.Labels, canary.Labels = map[string]string{v1alpha1.RolloutLabel: web.Name}, map[string]string{v1alpha1.ManagedLabel: web.Name}
	rolloutOfReaper := func(name string) client.Object {
		return newRollout(func(r *v1alpha1.Rollout) { r.Name, r.Spec.WorkloadRef.Name = name, "reaper" })
	}
	young := func(d *appsv1.Deployment) { d.CreationTimestamp = metav1.NewTime(began) }
	pausedBy := func(by string) func(*appsv1.Deployment) {
		return func(d *appsv1.Deployment) { d.Annotations[v1alpha1.PausedByAnnotation] = by }
	}
	type objects = []client.Object
	for name, tc := range map[string]struct {
		others          objects
		change          func(*appsv1.Deployment)
		hold            v1alpha1.HoldMode
		deleted         bool
		paused, labeled bool
	}{
		"Ring":                       {others: objects{ring}, labeled: true},
		"NewRing":                    {others: objects{ring}, change: young, labeled: true},
		"RingInAnotherCluster":       {others: objects{rack}, change: young, labeled: true},
		"RingIsGone":                 {labeled: true},
		"RolloutOfSameName":          {others: objects{ring, newRollout()}, labeled: true},
		"RolloutOfSameNameIsDeleted": {others: objects{ring}, deleted: true, labeled: true},
		"PausedByUser":               {others: objects{ring}, change: pausedBy("ann"), paused: true, labeled: true},

		"RolloutMayFollow":     {change: young, paused: true, labeled: true},
		"RestoredFromBackup":   {others: objects{ring}, change: func(d *appsv1.Deployment) { young(d); d.Generation = 1 }, paused: true, labeled: true},
		"Managed":              {others: objects{ring, rolloutOfReaper("web")}, paused: true, labeled: true},
		"RolloutIsRenamed":     {others: objects{ring, rolloutOfReaper("next")}, paused: true, labeled: true},
		"RolloutIsDeleted":     {deleted: true},
		"LabeledByWeir":        {others: objects{ring}, change: func(d *appsv1.Deployment) { d.ManagedFields = labeledBy("weir") }},
		"RolledBack":           {others: objects{ring}, change: pausedBy(v1alpha1.PausedByRollback), paused: true},
		"OlderCluster":         {change: pausedBy("ann"), hold: v1alpha1.HoldPaused, paused: true},
		"OlderClusterWithRing": {others: objects{ring}, change: pausedBy("ann"), hold: v1alpha1.HoldPaused, paused: true, labeled: true},
		"InRelease":            {others: objects{ring, canary}, paused: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Paused: true}, ObjectMeta: metav1.ObjectMeta{
				Namespace: web.Namespace, Name: "reaper", Generation: 2, ManagedFields: labeledBy("operator"),
				Labels:      map[string]string{v1alpha1.RolloutLabel: web.Name},
				Annotations: map[string]string{v1alpha1.PausedByAnnotation: v1alpha1.PausedByWeir},
			}}
			if tc.change != nil {
				tc.change(d)
			}
			s := newFixture(t, append(tc.others, d)...)
			s.Hold = cmp.Or(tc.hold, s.Hold)
			if s.decisions = []decide.Decision{{}}; tc.deleted {
				s.seen.Store(web, true)
			}
			if _, err := s.reconcile(); err != nil {
				t.Fatal(err)
			}
			got := &appsv1.Deployment{}
			if err := s.Live.Get(t.Context(), client.ObjectKeyFromObject(d), got); err != nil {
				t.Fatal(err)
			}
			if got.Spec.Paused != tc.paused || (len(got.Labels) > 0) != tc.labeled {
				t.Errorf("got paused %t and labels %v, want paused %t and labeled %t", got.Spec.Paused, got.Labels, tc.paused, tc.labeled)
			}
		})
	}
}
