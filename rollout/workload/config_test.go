package workload

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// configured makes a template depend on versioned ConfigMaps and a Secret, through variables and a volume.
func configured(t *corev1.PodTemplateSpec, version string) {
	t.Spec.ServiceAccountName = "web"
	t.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "registry"}}
	c := &t.Spec.Containers[0]
	c.EnvFrom = []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "env-" + version}}},
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "extra-" + version}, Optional: ptr.To(true)}},
	}
	c.Env = []corev1.EnvVar{{Name: "KEY", ValueFrom: &corev1.EnvVarSource{
		SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: "key-" + version}},
	}}}
	t.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
		{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "files-" + version}}},
		{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "common"}}},
	}}}}}
}

// TestNeedWarnings checks the warning about objects that only the stable revision needs, and that Weir does not look after.
func TestNeedWarnings(t *testing.T) {
	d := deployment(func(d *appsv1.Deployment) {
		configured(&d.Spec.Template, "v2")
		d.Spec.Template.Spec.ServiceAccountName = "other"
	})
	old := owned(stableHash, "v1", 4, func(rs *appsv1.ReplicaSet) { configured(&rs.Spec.Template, "v1") })
	c, _ := newTestClient(t, d, old, service())
	facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, true)
	if err != nil {
		t.Fatal(err)
	}
	warnings, err := c.Warnings(t.Context(), rollout(), facts)
	if want := "needs ServiceAccount web:"; err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], want) {
		t.Errorf("warnings %q, error %v", warnings, err)
	}
}

// TestStableLacksSecret checks that a missing Secret is reported as soon as a stable pod needs it.
func TestStableLacksSecret(t *testing.T) {
	old := owned(stableHash, "v1", 4, func(rs *appsv1.ReplicaSet) { rs.Status.AvailableReplicas = 3 })
	waiting := podsOf(old, 1, func(p *corev1.Pod) {
		p.Status.Conditions, p.Status.Phase = nil, corev1.PodPending
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: `secret "key-v1" not found`},
		}}}
	})
	facts := observe(t, rollout(), append(waiting, deployment(), old, service())...)
	want := `container web: CreateContainerConfigError: secret "key-v1" not found`
	for _, set := range facts.Sets {
		if set.Hash == stableHash && set.Stuck != want {
			t.Errorf("the stable set says %q, not %q", set.Stuck, want)
		}
	}
}

// TestStableLacksVolume checks that likely causes are listed if a stable pod waits too long for its
// volumes. The pod's status gives no reason.
func TestStableLacksVolume(t *testing.T) {
	d := deployment(func(d *appsv1.Deployment) { configured(&d.Spec.Template, "v2") })
	old := owned(stableHash, "v1", 4, func(rs *appsv1.ReplicaSet) {
		configured(&rs.Spec.Template, "v1")
		rs.Status.AvailableReplicas = 3
	})
	const unmounted = "its volumes are not mounted: check that these exist: ConfigMap env-v1, ConfigMap files-v1, Secret key-v1"
	for _, tc := range []struct {
		age          time.Duration
		reason, want string
	}{
		{startTime / 2, "ContainerCreating", ""},
		{startTime, "ContainerCreating", unmounted},
		{startTime, "PodInitializing", unmounted}, // The pod has an init container.
	} {
		age, want := tc.age, tc.want
		waiting := podsOf(old, 1, func(p *corev1.Pod) {
			p.CreationTimestamp.Time, p.Spec.NodeName = epoch.Add(-age), "n1"
			p.Status.Conditions, p.Status.Phase = nil, corev1.PodPending
			state := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: tc.reason}}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", State: state}}
			if tc.reason == "PodInitializing" {
				p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "setup", State: state}}
			}
		})
		facts := observe(t, rollout(), append(waiting, d, old, service())...)
		for _, set := range facts.Sets {
			if set.Hash == stableHash && (set.Stuck != want || set.Starting != (want == "")) {
				t.Errorf("after %s the stable set says %q, starting %t", age, set.Stuck, set.Starting)
			}
		}
	}
}

// TestStableCheckIsRemembered checks that cached facts include the last live check of the stable pods.
func TestStableCheckIsRemembered(t *testing.T) {
	old := owned(stableHash, "v1", 4, func(rs *appsv1.ReplicaSet) { rs.Status.AvailableReplicas = 3 })
	starting := podsOf(old, 1, func(p *corev1.Pod) {
		p.CreationTimestamp.Time = epoch
		p.Status.Conditions, p.Status.Phase = nil, corev1.PodPending
	})
	c, _ := newTestClient(t, append(starting, rollout(), deployment(), old, service())...)
	for _, live := range []bool{false, true, false} {
		facts, err := c.Observe(t.Context(), rollout(), []string{"web"}, live)
		if err != nil {
			t.Fatal(err)
		}
		if !live && len(facts.Sets) > 0 && facts.Sets[0].LookedAt.IsZero() != (c.stableChecks.Len() == 0) {
			t.Errorf("the check at %s is not remembered: %+v", epoch, facts.Sets[0])
		}
	}
	if c.stableChecks.Len() != 1 {
		t.Error("the stable pods were not checked")
	}
}
