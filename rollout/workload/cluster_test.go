package workload

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

func TestRefusedLikeStable(t *testing.T) {
	const security = `pods "web-x" is forbidden: violates PodSecurity "restricted:latest": runAsNonRoot != true`
	annotate := func(t *corev1.PodTemplateSpec) { t.Annotations = map[string]string{"mesh.example/inject": "false"} }
	rename := func(rs *appsv1.ReplicaSet) { rs.Spec.Template.Spec.Containers[0].Name = "registry" }
	for name, tc := range map[string]struct {
		refusal string
		change  func(*corev1.PodTemplateSpec)
		cluster bool
	}{
		"StricterNamespace": {refusal: security, cluster: true},
		"NewRule":           {refusal: `admission webhook "policy" denied the request: needs the label team`, cluster: true},
		"NoPodsAllowed":     {refusal: `pods "web-x" is forbidden: exceeded quota: q, requested: pods=1, used: pods=4, limited: pods=0`, cluster: true},
		"MoreRights":        {refusal: security, change: func(t *corev1.PodTemplateSpec) { t.Spec.HostPID = true }},
		"LabelDropped":      {refusal: `denied the request: needs the label app`, change: func(t *corev1.PodTemplateSpec) { delete(t.Labels, "app") }},
		"AboutImages":       {refusal: `admission webhook "policy" denied the request: images must be signed`},
		"NamesTheImage":     {refusal: `admission webhook "policy" denied the request: web:v2 has a known flaw`},
		"NamedLikeAField":   {refusal: `pods "image-resizer-w1-x" is forbidden: violates PodSecurity: container "registry" must set runAsNonRoot`, cluster: true},
		"OwnAnnotation":     {refusal: `denied the request: mesh.example/inject must not be false`, change: annotate},
		"OtherAnnotation":   {refusal: security, change: annotate, cluster: true},
		"OwnLabel":          {refusal: `denied the request: rule failed at path /metadata/labels/team/`, change: func(t *corev1.PodTemplateSpec) { t.Labels["team"] = "typo" }},
	} {
		canary := canarySet(1, rename, func(rs *appsv1.ReplicaSet) {
			rs.Name, rs.Status.AvailableReplicas = "image-resizer-w1", 0
			rs.Status.Conditions = []appsv1.ReplicaSetCondition{{Type: appsv1.ReplicaSetReplicaFailure, Status: corev1.ConditionTrue, Message: tc.refusal}}
			if tc.change != nil {
				tc.change(&rs.Spec.Template)
			}
		})
		if got := canaryOf(t, deployment(), owned(stableHash, "v1", 4, rename), canary); (got.Obstacle != "") != tc.cluster || (got.Stuck == "") != tc.cluster {
			t.Errorf("%s: obstacle %q, stuck %q", name, got.Obstacle, got.Stuck)
		}
	}
}

func TestRegistryFaults(t *testing.T) {
	for name, tc := range map[string]struct {
		image, message string
		cluster        bool
	}{
		"Down":        {"web:v2", "failed to do request: dial tcp 10.0.0.1:443: connect: connection refused", true},
		"RateLimit":   {"web@sha256:0123", "429 Too Many Requests - Server message: toomanyrequests", true},
		"Credentials": {"web:v2", "failed to authorize: unexpected status: 401 Unauthorized", true},
		"WrongTag":    {"web:v2", "failed to resolve reference: web:v2: not found", false},
		"WrongHost":   {"typo.example:5000/web:v2", "dial tcp: lookup typo.example: no such host", false},
	} {
		canary := canarySet(1)
		pods := podsOf(canary, 1, readyIs(corev1.ConditionFalse, 0), func(p *corev1.Pod) {
			p.Spec.Containers = []corev1.Container{{Name: "web", Image: tc.image}}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{
				Name: "web", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: tc.message}},
			}}
		})
		if got := canaryOf(t, append(pods, deployment(), owned(stableHash, "v1", 4), canary)...); (got.Obstacle != "") != tc.cluster || (got.Stuck == "") != tc.cluster {
			t.Errorf("%s: obstacle %q, stuck %q", name, got.Obstacle, got.Stuck)
		}
	}
}

func TestMissingConfig(t *testing.T) {
	for message, cluster := range map[string]bool{
		`configmap "shared" not found`:                       true,
		`secret "shared" not found`:                          false,
		`configmap "new" not found`:                          false,
		`couldn't find key PORT in ConfigMap default/shared`: false,
	} {
		stable, canary := owned(stableHash, "v1", 4), canarySet(1)
		stable.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{
			ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "shared"}},
		}}
		pods := podsOf(canary, 1, readyIs(corev1.ConditionFalse, 0), func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{
				Name: "web", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: message}},
			}}
		})
		if got := canaryOf(t, append(pods, deployment(), stable, canary)...); (got.Obstacle != "") != cluster || got.LacksConfig != cluster || (got.Stuck == "") != cluster {
			t.Errorf("%s: obstacle %q, stuck %q", message, got.Obstacle, got.Stuck)
		}
		ofStable := inspector{template: &stable.Spec.Template, stable: stable.Spec.Template.DeepCopy()}
		if ofStable.lacksAsStable(&podstatus.Trouble{Detail: message}) {
			t.Errorf("%s: the trouble of a stable pod counts as an obstacle", message)
		}
	}
}

func TestUntouchedPods(t *testing.T) {
	for name, tc := range map[string]struct {
		spec            corev1.PodSpec
		isOwn           bool
		obstacle, stuck string
	}{
		"Gated":        {spec: corev1.PodSpec{SchedulingGates: []corev1.PodSchedulingGate{{Name: "kueue"}}}, obstacle: "scheduling gate kueue"},
		"NoScheduler":  {spec: corev1.PodSpec{SchedulerName: "default-scheduler"}, obstacle: "default-scheduler to schedule"},
		"NoKubelet":    {spec: corev1.PodSpec{NodeName: "n1"}, obstacle: "the kubelet of node n1"},
		"OwnScheduler": {spec: corev1.PodSpec{SchedulerName: "typo"}, isOwn: true, stuck: "typo to schedule"},
	} {
		canary := canarySet(1, func(rs *appsv1.ReplicaSet) {
			if tc.isOwn {
				rs.Spec.Template.Spec.SchedulerName = tc.spec.SchedulerName
			}
		})
		pods := podsOf(canary, 1, func(p *corev1.Pod) { p.Spec, p.Status = tc.spec, corev1.PodStatus{Phase: corev1.PodPending} })
		got := canaryOf(t, append(pods, deployment(), owned(stableHash, "v1", 4), canary)...)
		if !strings.HasPrefix(got.Obstacle, tc.obstacle) || !strings.HasPrefix(got.Stuck, tc.stuck) || (got.Obstacle == "") != tc.isOwn {
			t.Errorf("%s: obstacle %q, stuck %q", name, got.Obstacle, got.Stuck)
		}
	}
}

// TestMutatedCanary checks that a mutated canary template is detected even if the Deployment has a newer
// template.
func TestMutatedCanary(t *testing.T) {
	for _, version := range []string{"v2", "v3"} {
		for _, isMutated := range []bool{false, true} {
			canary := canarySet(1, func(rs *appsv1.ReplicaSet) { rs.Spec.Template.Spec.HostPID = isMutated })
			target := deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate(version) })
			problems := observe(t, rollout(), target, owned(stableHash, "v1", 4), canary, service()).Problems
			if (len(problems) > 0) != isMutated {
				t.Errorf("%s, mutated %t: got %+v", version, isMutated, problems)
			}
		}
	}
}

func TestDifferences(t *testing.T) {
	spec := func(image string, more ...any) map[string]any {
		return map[string]any{"containers": []any{map[string]any{"name": "web", "image": image}}, "volumes": append([]any{"data"}, more...)}
	}
	mutated := spec("mirror/web", "token")
	mutated["priority"] = int64(1)
	want := []string{"spec.containers[0].image", "spec.priority", "spec.volumes"}
	if diff := cmp.Diff(want, differences("spec", spec("web"), mutated)); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
	if got := differences("spec", spec("web"), spec("web")); got != nil {
		t.Errorf("equal values differ in %v", got)
	}
}
