package workload

import (
	"errors"
	"fmt"
	goruntime "runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// database is StatefulSet db in the first step of a release: db-5 and db-6 run v1, and db-7 runs v2.
// Tests change it before they call start.
type database struct {
	rollout *v1alpha1.Rollout
	set     *appsv1.StatefulSet
	pods    []*corev1.Pod
	others  []client.Object
}

func newDatabase() *database {
	d := &database{rollout: rollout(func(r *v1alpha1.Rollout) {
		r.Spec = v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet, Name: "db"}}
		r.Status.Stable.Revision, r.Status.Canary.Revision = "db-v1", "db-v2"
	})}
	d.set = &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "db", UID: "target-uid", Generation: 3},
		Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(3)), Ordinals: &appsv1.StatefulSetOrdinals{Start: 5},
			Selector: deployment().Spec.Selector, Template: podTemplate("v2"),
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
		},
		Status: appsv1.StatefulSetStatus{ObservedGeneration: 3, CurrentRevision: "db-v1", UpdateRevision: "db-v2"},
	}
	statefulset.SetPartition(d.set, 2)
	statefulset.Claim(d.set, "web")
	fence.SetToken(d.set, 8)
	d.pods = []*corev1.Pod{d.pod("db-5", "v1"), d.pod("db-6", "v1"), d.pod("db-7", "v2")}
	for i, version := range []string{"v1", "v2"} {
		data := fmt.Appendf(nil, `{"spec":{"template":{"$patch":"replace","metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"web","image":"web:%s"}]}}}}`, version)
		d.others = append(d.others, &appsv1.ControllerRevision{ObjectMeta: d.child("db-" + version), Revision: int64(i + 1), Data: runtime.RawExtension{Raw: data}})
	}
	return d
}

func (d *database) child(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: namespace, Name: name, UID: types.UID(name), Labels: map[string]string{"app": "web"},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(d.set, statefulSetKind)},
	}
}

func (d *database) pod(name, version string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: d.child(name), Spec: podTemplate(version).Spec}
	pod.Labels[appsv1.StatefulSetRevisionLabel] = "db-" + version
	readyIs(corev1.ConditionTrue, 0)(pod)
	return pod
}

// event adds an event that is newer than the earlier ones.
func (d *database) event(about client.Object, reason, message string) {
	d.others = append(d.others, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: namespace, Name: strconv.Itoa(len(d.others))},
		InvolvedObject: corev1.ObjectReference{UID: about.GetUID()}, Reason: reason, Message: message,
		LastTimestamp: metav1.NewTime(epoch.Add(time.Duration(len(d.others)) * time.Second)),
	})
}

// addRing adds a CassandraRollout that has the Rollout's name and selects the StatefulSet.
func (d *database) addRing() {
	d.set.Labels["app"] = "cassandra"
	ring := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web"}}
	ring.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "cassandra"}}}}
	d.others = append(d.others, ring)
}

func (d *database) hold() { statefulset.SetPartition(d.set, v1alpha1.HeldPartition) }

func (d *database) useOnDelete() {
	d.set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
}

func markDeleted(obj client.Object) {
	obj.SetDeletionTimestamp(new(metav1.NewTime(epoch)))
	obj.SetFinalizers([]string{"example.com/keep"})
}

func (d *database) start(t *testing.T) (*Client, client.WithWatch) {
	t.Helper()
	objects := append([]client.Object{d.rollout, d.set}, d.others...)
	for _, pod := range d.pods {
		objects = append(objects, pod)
	}
	return newTestClient(t, objects...)
}

// observe returns the facts at epoch plus after.
func (d *database) observe(t *testing.T, c *Client, after time.Duration) Facts {
	t.Helper()
	c.now = func() time.Time { return epoch.Add(after) }
	facts, err := c.Observe(t.Context(), d.rollout, nil, true)
	if err != nil {
		t.Fatal(err)
	}
	return facts
}

// facts returns the facts after they have not changed for two minutes.
func (d *database) facts(t *testing.T) Facts {
	t.Helper()
	c, _ := d.start(t)
	d.observe(t, c, 0)
	return d.observe(t, c, 2*time.Minute)
}

func TestStatefulFacts(t *testing.T) {
	d := newDatabase()
	d.set.Spec.Replicas, d.set.Spec.MinReadySeconds = new(int32(4)), 90
	d.set.Annotations[v1alpha1.ChangedByAnnotation], d.set.Annotations[v1alpha1.RolledBackAnnotation] = "ada", "db-v2"
	fence.SetToken(d.pods[0], 7)
	markDeleted(d.pods[1])
	readyIs(corev1.ConditionTrue, time.Minute)(d.pods[2])
	d.pods = append(d.pods, d.pod("db-10", "v2"), d.pod("db-4", "v1"), d.pod("other-8", "v1"))
	d.pods[5].OwnerReferences = nil
	facts, available := d.facts(t), epoch.Add(90*time.Second)
	want := decide.StatefulSet{
		Partition: 2, CurrentRevision: "db-v1", Token: 8,
		Pods: []decide.Pod{
			{Name: "db-5", UID: "db-5", Revision: "db-v1", Created: epoch, Started: epoch, AvailableAt: available, Ready: true, Available: true, Token: 7},
			{Name: "db-6", UID: "db-6", Revision: "db-v1", Created: epoch, Started: epoch, Terminating: true, Deleted: epoch},
			{Name: "db-7", UID: "db-7", Revision: "db-v2", Created: epoch, Started: epoch, AvailableAt: available.Add(time.Minute), Ready: true},
			{Name: "db-8"},
		},
		Condemned: []decide.Pod{
			{Name: "db-4", UID: "db-4", Revision: "db-v1", Created: epoch, Started: epoch, AvailableAt: available, Ready: true, Available: true},
			{Name: "db-10", UID: "db-10", Revision: "db-v2", Created: epoch, Started: epoch, AvailableAt: available, Ready: true, Available: true},
		},
	}
	if diff := cmp.Diff(want, facts.StatefulSet); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
	got, same := facts.Target, observe(t, rollout(), deployment(), owned(stableHash, "v1", 4))
	if got.Core != same.Target.Core || got.Change != same.Target.Change || facts.Sets[0].Core != same.Sets[0].Core {
		t.Errorf("got %+v, but a Deployment with these templates has %+v", got, same.Target)
	}
	if got.ChangeAuthor != "ada" || got.PausedBy != v1alpha1.PausedByRollback || got.MaxUnavailable != 1 || got.MinReady != 90*time.Second {
		t.Errorf("got %+v", got)
	}
}

// TestUnobservedTemplate checks the revision of a template that the StatefulSet's status is not about.
func TestUnobservedTemplate(t *testing.T) {
	for version, want := range map[string]string{"v1": "db-v1", "v2": "db-v2", "v3": decide.PendingRevision} {
		d := newDatabase()
		d.set.Generation, d.set.Spec.Template = 4, podTemplate(version)
		if got := d.facts(t).Target.Revision; got != want {
			t.Errorf("%s: got %q, want %q", version, got, want)
		}
	}
	d := newDatabase()
	d.set.Spec.Template.Spec.DNSPolicy = corev1.DNSClusterFirst
	c, api := d.start(t)
	d.observe(t, c, 0)
	d.set.Generation++
	if err := api.Update(t.Context(), d.set); err != nil {
		t.Fatal(err)
	}
	if got := d.observe(t, c, 0).Target; got.Revision != "db-v2" || got.Generation != 4 {
		t.Errorf("with a default that the ControllerRevision lacks: got %+v", got)
	}
}

func TestStatefulProblems(t *testing.T) {
	for name, tc := range map[string]struct {
		change         func(*database)
		label, problem string
	}{
		"None":                {func(*database) {}, "web", ""},
		"OnlyDeployment":      {func(d *database) { d.rollout.Spec.WorkloadRef.Name, d.others = "web", append(d.others, deployment()) }, "", `StatefulSet "web" does not exist`},
		"OnDelete":            {(*database).useOnDelete, "web", "spec.updateStrategy.type OnDelete"},
		"DeletedWithOnDelete": {func(d *database) { d.useOnDelete(); markDeleted(d.rollout) }, "off", "set it to RollingUpdate"},
		"NoHistory":           {func(d *database) { d.set.Spec.RevisionHistoryLimit = new(int32) }, "web", "spec.revisionHistoryLimit 0"},
		"LabeledByUser":       {func(d *database) { d.set.Annotations = nil }, "", ""},
		"RingCameFirst":       {func(d *database) { d.set.Annotations = nil; d.addRing() }, "CassandraRollout/web", `selected by CassandraRollout "web"`},
		"RingCameLater":       {(*database).addRing, "web", "spec.datacenters"},
		"RemoteRing":          {func(d *database) { delete(d.set.Annotations, v1alpha1.OwnerKindAnnotation) }, "CassandraRollout/web", "another cluster"},
		"FreedByRing":         {func(d *database) { d.set.Labels = nil; delete(d.set.Annotations, v1alpha1.OwnerKindAnnotation) }, "", ""},
	} {
		d := newDatabase()
		tc.change(d)
		got := d.facts(t)
		if got.Target.Label != tc.label || got.Unclaimed != (name == "LabeledByUser") ||
			(got.Problems == nil) != (tc.problem == "") || !strings.Contains(fmt.Sprint(got.Problems), tc.problem) {
			t.Errorf("%s: got label %q, unclaimed %t, problems %v", name, got.Target.Label, got.Unclaimed, got.Problems)
		}
	}
	if got := StatefulSetProblems(&appsv1.StatefulSet{}, nil); got != nil {
		t.Errorf("a manifest without defaults: got %v", got)
	}
}

// TestStatefulSetsOff checks that nothing is read, and that a running release says why it ends.
func TestStatefulSetsOff(t *testing.T) {
	d := newDatabase()
	facts := d.observe(t, New(nil, nil, nil), 0)
	decision := decide.Decide(decide.Input{Now: epoch, Fresh: true, Rollout: d.rollout, Problems: facts.Problems})
	if got := decision.Status.Release.Message; !strings.Contains(got, "statefulSets.enabled") || len(decision.Effects) > 0 {
		t.Errorf("got %q and effects %v", got, decision.Effects)
	}
}

// refuse removes the updated pod, and reports that it cannot be created.
func (d *database) refuse(why string) {
	d.pods = d.pods[:2]
	d.event(d.set, "FailedCreate", `Create Pod db-7 in StatefulSet db failed error: pods "db-7" is forbidden: `+why)
}

const fullQuota = "exceeded quota: q, requested: cpu=2, used: cpu=2, limited: cpu=3"

func TestStatefulBlame(t *testing.T) {
	unready := readyIs(corev1.ConditionFalse, 0)
	grow := func(d *database) {
		d.set.Spec.Template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"cpu": amounts("cpu=2")["cpu"]}
	}
	noRoom := func(d *database) {
		d.pods[2].Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "1 Insufficient cpu"}}
	}
	slow := func(d *database, i int) {
		unready(d.pods[i])
		d.event(d.pods[i], "Unhealthy", "Readiness probe failed")
	}
	for name, tc := range map[string]struct {
		change func(*database)
		want   string
	}{
		"Quota":         {func(d *database) { d.refuse(fullQuota) }, "db-v2 obstacle"},
		"OutgrownQuota": {func(d *database) { d.refuse(fullQuota); grow(d) }, "db-v2 stuck"},
		"Policy":        {func(d *database) { d.refuse("images must be signed") }, "db-v2 stuck"},
		"StableRefused": {func(d *database) { d.refuse(fullQuota); d.hold() }, "db-v1 obstacle"},
		"NotTriedYet":   {func(d *database) { d.refuse(fullQuota); d.set.Generation++ }, ""},
		"NotItsTurn":    {func(d *database) { d.refuse(fullQuota); unready(d.pods[0]) }, ""},
		"CreatedSince": {func(d *database) {
			d.refuse(fullQuota)
			d.event(d.set, "SuccessfulCreate", "Create Pod db-7 in StatefulSet db successful")
		}, ""},
		"FullNodes":     {noRoom, "db-v2 obstacle"},
		"OutgrownNodes": {func(d *database) { noRoom(d); grow(d) }, "db-v2 stuck"},
		"SlowCanary":    {func(d *database) { slow(d, 2) }, "db-v2 stuck"},
		"Condemned":     {func(d *database) { slow(d, 2); d.set.Spec.Replicas = new(int32(2)) }, ""},
		"SlowStable":    {func(d *database) { slow(d, 0) }, ""},
		"SickStable":    {func(d *database) { slow(d, 0); served(d.pods[0]) }, "db-v1 stuck"},
	} {
		d, got := newDatabase(), ""
		tc.change(d)
		for _, set := range d.facts(t).Sets {
			if set.Obstacle != "" {
				got += set.Name + " obstacle"
			}
			if set.Stuck != "" {
				got += set.Name + " stuck"
			}
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestBriefRefusal(t *testing.T) {
	d := newDatabase()
	d.refuse(fullQuota)
	c, _ := d.start(t)
	if got := d.observe(t, c, 0).Sets[1]; got.Obstacle != "" {
		t.Errorf("at first: got %q", got.Obstacle)
	}
	if got := d.observe(t, c, refusalAfter).Sets[1]; !strings.HasSuffix(got.Obstacle, fullQuota) || !got.Stalled.Equal(epoch) {
		t.Errorf("later: got %q since %s", got.Obstacle, got.Stalled)
	}
}

// TestReplacedBeforeReady checks that a pod that is evicted at every start cannot extend the deadline forever.
func TestReplacedBeforeReady(t *testing.T) {
	d := newDatabase()
	c, api := d.start(t)
	for minute, want := range []time.Duration{0, 1, 0, 3, 4} {
		pod, after := d.pod("db-7", "v2"), time.Duration(minute)*time.Minute
		pod.UID = types.UID(after.String())
		readyIs(corev1.ConditionFalse, after)(pod)
		if minute == 3 {
			readyIs(corev1.ConditionTrue, after)(pod)
		}
		if err := errors.Join(api.Delete(t.Context(), pod), api.Create(t.Context(), pod)); err != nil {
			t.Fatal(err)
		}
		if got := d.observe(t, c, after).Sets[1]; got.Stalled.Sub(epoch) != want*time.Minute || (got.Stuck != "") != (minute == 2) {
			t.Errorf("minute %d: stalled at %s, stuck %q", minute, got.Stalled.Sub(epoch), got.Stuck)
		}
	}
}

func TestStatefulCrashes(t *testing.T) {
	crash := ended(time.Minute, 3)
	for name, tc := range map[string]struct {
		change func(*database)
		counts bool
	}{
		"Canary": {func(d *database) { crash(d.pods[2]) }, true},
		"Stable": {func(d *database) { crash(d.pods[0]) }, false},
		"Both":   {func(d *database) { crash(d.pods[0]); crash(d.pods[2]) }, false},
		"EarlierRelease": {func(d *database) {
			crash(d.pods[2])
			d.rollout.Status.Release.StartTime = new(metav1.NewTime(epoch.Add(90 * time.Second)))
		}, false},
	} {
		d := newDatabase()
		tc.change(d)
		got := d.facts(t)
		if (got.Sets[1].Crash != nil) != tc.counts || slices.ContainsFunc(got.Failures, func(f decide.PodFailure) bool { return f.Counts }) != tc.counts {
			t.Errorf("%s: got crash %v and failures %v", name, got.Sets[1].Crash, got.Failures)
		}
	}
}

func TestStatefulWarnings(t *testing.T) {
	d := newDatabase()
	add := func(name, kind string, most int32) {
		a := &autoscalingv2.HorizontalPodAutoscaler{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
		a.Spec.ScaleTargetRef, a.Spec.MaxReplicas = autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: kind, Name: "db"}, most
		d.others = append(d.others, a)
	}
	add("scales", "StatefulSet", 5)
	add("fixed", "StatefulSet", 1)
	add("other", "Deployment", 5)
	c, _ := d.start(t)
	if got, err := c.Warnings(t.Context(), d.rollout, d.observe(t, c, 0)); err != nil || len(got) > 0 {
		t.Errorf("without onFailure Hold, got %q, %v", got, err)
	}

	d.rollout.Spec.OnFailure = v1alpha1.FailureHold
	got, err := c.Warnings(t.Context(), d.rollout, d.observe(t, c, 0))
	if err != nil || len(got) != 1 || !strings.Contains(got[0], `HorizontalPodAutoscaler "scales"`) {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestUnusedRevision checks that a revision without pods is not decoded.
func TestUnusedRevision(t *testing.T) {
	d := newDatabase()
	d.others = append(d.others, &appsv1.ControllerRevision{ObjectMeta: d.child("db-failed"), Revision: 2, Data: runtime.RawExtension{Raw: []byte("{}")}})
	if got := d.facts(t).Sets; len(got) != 2 {
		t.Errorf("got %+v", got)
	}
}

// TestHugeStatefulSet scales to three million replicas during a release.
func TestHugeStatefulSet(t *testing.T) {
	d := newDatabase()
	d.set.Spec.Replicas = new(int32(3_000_000))
	st := &d.rollout.Status // With fewer replicas, this promotion would lower the partition.
	st.Release.Stage, st.Record.DesiredWeight, st.Traffic.Provider = v1alpha1.StagePromoting, v1alpha1.FullWeight, v1alpha1.ProviderKubernetes
	c, _ := d.start(t)
	var before, after goruntime.MemStats
	goruntime.ReadMemStats(&before)
	facts := d.observe(t, c, 0)
	decision := decide.Decide(decide.Input{
		Now: epoch, Fresh: true, Rollout: d.rollout, Provider: v1alpha1.ProviderKubernetes,
		Target: facts.Target, Sets: facts.Sets, StatefulSet: facts.StatefulSet, Problems: facts.Problems,
	})
	goruntime.ReadMemStats(&after)
	if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 32 {
		t.Errorf("a reconcile allocates %d MiB", used)
	}
	if got := decision.Status.Conditions[0]; got.Reason != v1alpha1.ReasonUnsupported || !strings.Contains(got.Message, "spec.replicas 3000000") {
		t.Errorf("got %+v", got)
	}
	if slices.ContainsFunc(decision.Effects, func(e decide.Effect) bool { return e.Raise }) {
		t.Errorf("the release goes on: %+v", decision.Effects)
	}
}

// TestPrunedRevision checks that each release replaces the copy, and that the stable revision returns from it.
func TestPrunedRevision(t *testing.T) {
	d := newDatabase()
	c, api := d.start(t)
	apply := func(e decide.Effect) {
		t.Helper()
		if err := c.Apply(t.Context(), Basis{Rollout: d.rollout}, e); err != nil {
			t.Fatal(err)
		}
	}
	for _, stable := range []string{"db-v2", "db-v1"} {
		d.rollout.Status.Stable.Revision = stable
		apply(decide.Effect{Kind: decide.EffectSetPartition, Revision: "db-v2", Size: 3, Raise: true})
	}
	core := d.observe(t, c, 0).Sets[0].Core
	if err := api.Delete(t.Context(), d.others[0]); err != nil {
		t.Fatal(err)
	}
	if got := d.observe(t, c, 0); !got.StatefulSet.StablePruned || got.Sets[0].Core != core {
		t.Errorf("after the pruning: got %+v", got.Sets)
	}
	apply(decide.Effect{Kind: decide.EffectRestoreRevision})
	if got := d.observe(t, c, 0); got.StatefulSet.StablePruned || len(got.Sets) != 2 || got.Sets[1].Core != core {
		t.Errorf("the stable revision is not the newest: got %+v", got.Sets)
	}
}
