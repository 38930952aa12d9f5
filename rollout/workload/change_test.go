package workload

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestImageChanges(t *testing.T) {
	pod := func(images ...string) *corev1.PodSpec {
		spec := &corev1.PodSpec{}
		for i := 0; i < len(images); i += 2 {
			spec.Containers = append(spec.Containers, corev1.Container{Name: images[i], Image: images[i+1]})
		}
		return spec
	}
	const one, two = "@sha256:1111111111111111", "@sha256:2222222222222222"
	cases := map[string]struct {
		reason   string
		from, to *corev1.PodSpec
		want     string
	}{
		"Tag":        {"users know versions by their tags", pod("web", "registry:5000/shop/web:1.4.2"), pod("web", "registry:5000/shop/web:1.5.0"), "web 1.4.2 to 1.5.0"},
		"TagDigest":  {"also where a tool has added the digest", pod("web", "web:1"+one), pod("web", "web:2"+two), "web 1 to 2"},
		"Repushed":   {"one tag with two digests is two versions", pod("web", "web:main"+one), pod("web", "web:main"+two), "web sha256:111111111111 to sha256:222222222222"},
		"NoTag":      {"no tag means latest", pod("web", "localhost:5000/web"), pod("web", "localhost:5000/web:2"), "web latest to 2"},
		"Repository": {"another repository is named", pod("web", "shop/web:1"), pod("web", "store/web:1"), "web shop/web 1 to store/web 1"},
		"Several":    {"all that differ are named, and no others", pod("web", "web:1", "log", "log:1", "old", "old:1"), pod("web", "web:2", "log", "log:1", "new", "new:3"), "web 1 to 2, new 3 is new, old is gone"},
		"Same":       {"a change of settings is none of images", pod("web", "web:1"), pod("web", "web:1"), ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, template.ImageChanges(tc.from, tc.to)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestChange checks that a change is described relative to the stable revision, not to older ReplicaSets.
func TestChange(t *testing.T) {
	named := deployment(func(d *appsv1.Deployment) {
		d.Annotations = map[string]string{v1alpha1.ChangeRefAnnotation: "3f2a91c"}
		d.Spec.Template.Spec.Containers[0].Image = "web:2"
	})
	stable := owned(stableHash, "v1", 4)
	stable.Spec.Template.Spec.Containers[0].Image = "web:1"
	got := observe(t, rollout(), named, stable, owned("5d4c", "v0", 0)).Target.Change
	want := v1alpha1.ReleaseChange{Change: named.Spec.Template.Spec.Containers[0].Name + " 1 to 2", ChangeRef: "3f2a91c", Images: v1alpha1.Images{Stable: "web:1", Canary: "web:2"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("change of the template (-want +got):\n%s", diff)
	}
}

// TestChangeOfSettings checks that changes other than images are listed without their values, which may
// be secret.
func TestChangeOfSettings(t *testing.T) {
	type pod = corev1.PodTemplateSpec
	const secret = "hunter2"
	variables := func(names ...string) func(*pod) {
		return func(p *pod) {
			for _, name := range names {
				p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: name, Value: secret})
			}
		}
	}
	annotated := func(key string) func(*pod) { return func(p *pod) { p.Annotations = map[string]string{key: secret} } }
	cases := map[string]struct {
		before, after func(*pod)
		want          string
	}{
		"Variable":      {after: variables("ERROR_RATE"), want: "variable ERROR_RATE of web"},
		"Removed":       {before: variables("A", "B"), after: variables("B"), want: "variable A of web"},
		"Order":         {before: variables("A", "B"), after: variables("B", "A"), want: "field env of web"},
		"Restart":       {after: annotated("kubectl.kubernetes.io/restartedAt"), want: "a restart"},
		"Reloader":      {after: variables("STAKATER_WEB_SECRET"), want: "a restart"},
		"RestartUndone": {before: annotated("kubectl.kubernetes.io/restartedAt"), after: variables("A"), want: "variable A of web"},
		"Field":         {after: func(p *pod) { p.Spec.EnableServiceLinks = new(false) }, want: "field enableServiceLinks"},
		"Arguments":     {after: func(p *pod) { p.Spec.Containers[0].Args = []string{secret} }, want: "field args of web"},
		"Account":       {after: func(p *pod) { p.Spec.ServiceAccountName, p.Spec.DeprecatedServiceAccount = "a", "a" }, want: "field serviceAccountName"},
		"VolumeAndLabel": {
			after: func(p *pod) { p.Spec.Volumes, p.Labels["team"] = []corev1.Volume{{Name: "config"}}, secret },
			want:  "volume config and label team",
		},
		"ImageAndAnnotation": {
			after: func(p *pod) { p.Spec.Containers[0].Image = "web:v2"; annotated("checksum/config")(p) },
			want:  "annotation checksum/config",
		},
		"Many": {
			after: variables("A", "B", "C", "D", "E", "F", "G"),
			want:  "variable A of web, variable B of web, variable C of web, variable D of web, variable E of web and 2 more",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			stable, d := owned(stableHash, "v1", 4), deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v1") })
			if tc.before != nil {
				tc.before(&stable.Spec.Template)
			}
			tc.after(&d.Spec.Template)
			if got := observe(t, rollout(), d, stable).Target.Change.OtherChanges; got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// TestLatestContainerStart checks that an old pod counts as started when one of its containers restarts.
func TestLatestContainerStart(t *testing.T) {
	created := metav1.NewTime(time.Unix(1000, 0))
	later := metav1.NewTime(created.Add(time.Hour))
	for name, c := range map[string]struct {
		status corev1.ContainerStatus
		want   metav1.Time
	}{
		"Pending":   {want: created},
		"Restarted": {corev1.ContainerStatus{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: later}}}, later},
		"BackOff":   {corev1.ContainerStatus{LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{StartedAt: later}}}, later},
	} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: created}, Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{c.status}}}
		if got := latestContainerStart(pod); !got.Equal(c.want.Time) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
