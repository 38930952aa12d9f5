package release

import (
	"regexp"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestCanaryReplicaSet checks that the canary ReplicaSet has a name that agents can parse, the user's
// labels for policies, and a description of the change.
func TestCanaryReplicaSet(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "canary-set")
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1, Template: func(t *corev1.PodTemplateSpec) { t.Labels["team"] = "a" }})
	f.Manage(v1alpha1.RolloutSpec{Steps: waiting(50)})
	f.MustKubectl(framework.Admin, "", "set", "env", "deployment/"+framework.Name, "PASSWORD=hunter2")
	var set appsv1.ReplicaSet
	f.Get(framework.Name+"-"+f.Await("the first step", framework.AtStep(0)).Status.Canary.Revision, &set)
	if !regexp.MustCompile(`^shop-[bcdfghjklmnpqrstvwxz2456789]{6,10}$`).MatchString(set.Name) {
		t.Errorf("agents cannot find the Deployment of ReplicaSet %s", set.Name)
	}
	if set.Labels["team"] != "a" || metav1.GetControllerOf(&set) != nil {
		t.Errorf("the ReplicaSet has the labels %v and the owners %v", set.Labels, set.OwnerReferences)
	}
	if out := f.Weir(0, framework.Admin, "why", framework.Name); !regexp.MustCompile(`Change +variable PASSWORD of shop, by \S+\n`).MatchString(out) {
		t.Errorf("why does not name the variable alone:\n%s", out)
	}
}

// TestAntiAffinity checks that Weir warns if anti-affinity to stable leaves no node for the canary, and
// that the suggested fix works.
func TestAntiAffinity(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "anti-affinity")
	var nodes corev1.NodeList
	f.Must(f.Admin.List(t.Context(), &nodes))
	antiAffinity := func(keys ...string) func(*appsv1.Deployment) {
		return func(d *appsv1.Deployment) {
			d.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: nodes.Items[0].Labels[corev1.LabelHostname]}
			d.Spec.Template.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
					TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: framework.Labels()}, MatchLabelKeys: keys,
				}},
			}}
		}
	}
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1, Deployment: antiAffinity(appsv1.DefaultDeploymentUniqueLabelKey)})
	f.Manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1s")}})
	f.Push("v2", nil)
	f.Await("the promotion on the one node", framework.Promoted(1))
	f.Must(f.EditDeployment(t.Context(), antiAffinity()))
	f.AwaitEvent("LessSafe", "add matchLabelKeys: [pod-template-hash] to the term")
}
