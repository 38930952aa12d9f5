package services

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	namespace  = "shop"
	stableHash = "7d9f8c5b4"
	canaryHash = "w4fdhdgd8d"
	// revisionLabel is not the label that Deployments use, so the tests fail if the package assumes that label.
	revisionLabel = "revision"
)

var testWorkload = workload(rollout())

// workload returns the Workload of a Rollout, without templates.
func workload(r *v1alpha1.Rollout) *Workload {
	return &Workload{
		Rollout: r, RevisionLabel: revisionLabel, MatchLabels: labels.Set{"app": "web"}, Live: true,
		Owner: metav1.OwnerReference{APIVersion: "apps/v1", Kind: "Deployment", Name: "web", UID: "target-uid"},
	}
}

// withTemplates returns a Workload with its newest template and the template of an older revision.
func withTemplates(r *v1alpha1.Rollout, newest *corev1.PodTemplateSpec, revision string, older *corev1.PodTemplateSpec) *Workload {
	w := workload(r)
	w.Template, w.Templates = newest, map[string]*corev1.PodTemplateSpec{canaryHash: newest, revision: older}
	return w
}

// rollout returns a progressing Rollout for Deployment web, with one route.
func rollout(edit ...func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web", UID: "rollout-uid", ResourceVersion: "7"},
		Spec: v1alpha1.RolloutSpec{
			WorkloadRef: v1alpha1.WorkloadReference{Kind: "Deployment", Name: "web"},
			Traffic:     &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}},
		},
		Status: v1alpha1.RolloutStatus{
			Stable: v1alpha1.RevisionStatus{Revision: stableHash},
			Canary: v1alpha1.RevisionStatus{Revision: canaryHash},
			Record: v1alpha1.Record{Seq: 10, ReleaseSeq: 5, ExposureSeq: 5, TermSeq: 4},
		},
	}
	r.Status.Workload.UID = "target-uid"
	r.Status.Release.Stage = v1alpha1.StageProgressing
	r.Status.Traffic.Services = []string{"web"}
	for _, e := range edit {
		e(r)
	}
	return r
}

func podTemplate(version string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "web"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web:" + version}}},
	}
}

// service returns Service web, which is unpinned by default.
func service(edit ...func(*corev1.Service)) *corev1.Service {
	s := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web", UID: "service-uid"},
		Spec: corev1.ServiceSpec{
			ClusterIP: "10.96.0.10",
			Selector:  map[string]string{"app": "web"},
			Ports:     []corev1.ServicePort{{Name: "http", Port: 80, NodePort: 30080}},
		},
	}
	for _, e := range edit {
		e(s)
	}
	return s
}
