package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestTrouble checks that the reason why a canary cannot run is reported as Kubernetes states it.
func TestTrouble(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason  string
		prepare func(*testing.T, *web)
		edit    func(*corev1.PodSpec)
		want    func(decide.Set) bool
	}{
		"Quota": {
			reason: "A quota with room for stable and one more.",
			prepare: func(t *testing.T, w *web) {
				framework.Must(t, w.Admin.Create(t.Context(), &corev1.ResourceQuota{
					ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "pods"},
					Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("3")}},
				}))
				framework.Eventually(t, waitTimeout, "the quota to be counted", func(ctx context.Context) error {
					quota := &corev1.ResourceQuota{}
					framework.Must(t, w.Admin.Get(ctx, w.Key("pods"), quota))
					if used := quota.Status.Used[corev1.ResourcePods]; used.Value() != 2 {
						return fmt.Errorf("used %s", used.String())
					}
					return nil
				})
			},
			want: func(s decide.Set) bool {
				return s.Size == 2 && s.Available == 1 && strings.HasPrefix(s.Obstacle, "FailedCreate: ") && strings.Contains(s.Obstacle, "exceeded quota")
			},
		},
		"NoNode": {
			reason: "A node that does not exist.",
			edit:   func(spec *corev1.PodSpec) { spec.NodeSelector = map[string]string{"disk": "gold"} },
			want: func(s decide.Set) bool {
				return s.Pods == 2 && s.Available == 0 && s.Obstacle == "" && strings.HasPrefix(s.Stuck, "Unschedulable: ")
			},
		},
		"CrashLoop": {
			reason: "A process that exits at once, on a node that runs it.",
			edit: func(spec *corev1.PodSpec) {
				spec.NodeSelector, spec.Tolerations = nil, nil
				spec.Containers[0].Command = []string{"sh", "-c", "exit 3"}
				// Without a probe the pod is ready until its exit is noticed, and may count as having served.
				spec.Containers[0].ReadinessProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"false"}}}}
			},
			want: func(s decide.Set) bool {
				return s.Crash == nil && strings.HasSuffix(s.Stuck, "does not stay up (exit code 3)")
			},
		},
		"Served": {
			reason: "A process that exits after it has served for a while.",
			edit: func(spec *corev1.PodSpec) {
				spec.NodeSelector, spec.Tolerations = nil, nil
				spec.Containers[0].Env = append(spec.Containers[0].Env, corev1.EnvVar{Name: "CRASH_AFTER", Value: "3s"})
			},
			want: func(s decide.Set) bool {
				return s.Crash != nil && s.Crash.Restarts > 0 && s.Crash.Container == "web" && s.Crash.Message == "exit code 1"
			},
		},
		"Refused": {
			reason: "A ServiceAccount that does not exist.",
			edit:   func(spec *corev1.PodSpec) { spec.ServiceAccountName = "not-there" },
			want: func(s decide.Set) bool {
				return s.Pods == 0 && s.Obstacle == "" && strings.HasPrefix(s.Stuck, "FailedCreate: ") && strings.Contains(s.Stuck, `"not-there" not found`)
			},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWeb(t, environment, 2)
			if tc.prepare != nil {
				tc.prepare(t, w)
			}
			framework.Must(t, framework.Edit(t.Context(), w.Admin, w.deployment(t), func(d *appsv1.Deployment) {
				d.Spec.Template.Spec.Containers[0].Image = "weir.dev/shop:v2"
				if tc.edit != nil {
					tc.edit(&d.Spec.Template.Spec)
				}
			}))
			revision := w.startCanary(t, 2)
			framework.Eventually(t, waitTimeout, tc.reason, func(context.Context) error {
				if set := w.canary(t, revision); !tc.want(set) {
					return fmt.Errorf("set %+v, crash %+v", set, set.Crash)
				}
				return nil
			})
		})
	}
}

// TestRevertTemplate checks that deleting a Rollout mid-release restores the stable template without
// restarting any pod.
func TestRevertTemplate(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 3)
	stable := w.rollout.Status.Stable.Revision
	pods := w.pods.of(t, stable, 3)
	before := w.deployment(t).Spec.Template
	w.push(t, "v2")
	revision := w.startRelease(t, 1)
	w.refused(t, decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stable}, "the Rollout is not being deleted")

	framework.Must(t, w.Admin.Get(t.Context(), client.ObjectKeyFromObject(w.rollout), w.rollout))
	w.rollout.Finalizers = []string{v1alpha1.Finalizer}
	framework.Must(t, w.Admin.Update(t.Context(), w.rollout))
	framework.Must(t, w.Admin.Delete(t.Context(), w.rollout))
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) { status.Release.Stage = v1alpha1.StageRollingBack })
	w.apply(t, decide.Effect{Kind: decide.EffectDeleteCanary, Name: w.canary(t, revision).Name})
	w.pods.of(t, revision, 0)
	w.apply(t, decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stable})
	w.apply(t, decide.Effect{Kind: decide.EffectUnlabel, Revision: w.observe(t).Target.Revision})
	w.awaitComplete(t, 3)
	d := w.deployment(t)
	if d.Spec.Paused || d.Spec.Template.Spec.Containers[0].Image != before.Spec.Containers[0].Image || d.Spec.Template.Labels["pod-template-hash"] != "" {
		t.Errorf("the Deployment must be as before: paused %t, template %+v", d.Spec.Paused, d.Spec.Template)
	}
	if kept := w.pods.survivors(pods); len(kept) != 3 {
		t.Errorf("of stable's pods %v only %v are left", pods, kept)
	}
	w.rollout.Finalizers = nil
	framework.Must(t, w.Admin.Update(t.Context(), w.rollout))
}

// TestAdopter checks that Weir detects a Deployment whose selector only excludes labels, and does not
// create a canary that it would adopt.
func TestAdopter(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 2)
	odd := w.newDeployment("v1", 1)
	odd.Name = "odd"
	odd.Spec.Template.Labels = map[string]string{"name": "odd"}
	odd.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: "app", Operator: metav1.LabelSelectorOpDoesNotExist},
	}}
	framework.Must(t, w.Admin.Create(t.Context(), odd))
	w.push(t, "v2")
	// The old client cached the namespace before the other Deployment existed.
	w.workload = w.newWorkload()
	facts := w.observe(t)
	problem := slices.IndexFunc(facts.Problems, func(p decide.Problem) bool {
		return p.Reason == v1alpha1.ReasonUnsupported && strings.Contains(p.Message, `"odd"`)
	})
	if problem < 0 {
		t.Errorf("problems %+v", facts.Problems)
	}
	revision := facts.Target.Revision
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) { status.Canary.Revision = revision })
	w.apply(t, decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: w.rollout.Status.Stable.Revision})
	framework.Eventually(t, waitTimeout, "the pin to be seen", func(context.Context) error {
		if b := w.observe(t).Backends[0]; b.Seen != w.rollout.Status.Stable.Revision {
			return fmt.Errorf("backend %+v", b)
		}
		return nil
	})
	w.refused(t, decide.Effect{Kind: decide.EffectCreateCanary, Revision: revision, Size: 1}, "Deployment odd would adopt it")

	// Confirm that the Deployment controller does adopt a ReplicaSet with these labels.
	set := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "bait", Labels: map[string]string{v1alpha1.ManagedLabel: "web"}},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: new(int32),
			Selector: &metav1.LabelSelector{MatchLabels: labels.Set{"bait": "1"}},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels.Set{"bait": "1"}},
				Spec:       odd.Spec.Template.Spec,
			},
		},
	}
	framework.Must(t, w.Admin.Create(t.Context(), set))
	framework.Eventually(t, waitTimeout, "the bait to be taken", func(ctx context.Context) error {
		framework.Must(t, w.Admin.Get(ctx, w.Key("bait"), set))
		if metav1.GetControllerOf(set) == nil {
			return fmt.Errorf("owners %v", set.OwnerReferences)
		}
		return nil
	})
}
