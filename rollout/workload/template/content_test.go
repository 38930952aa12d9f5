package template

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestContentChanges(t *testing.T) {
	web := v1alpha1.WorkloadReference{Kind: "Deployment", Name: "web"}
	one, two := &corev1.ConfigMap{Data: map[string]string{"A": "1"}}, &corev1.ConfigMap{Data: map[string]string{"A": "2"}}
	if got := (Content{"web": one}).Hash(web); got != "21ac593416" {
		t.Errorf("got hash %s: an upgrade would release every workload", got)
	}
	for want, tc := range map[string][2]Content{
		"":                                   {{"web": {}}, {"web": {Data: map[string]string{}}}},
		"ConfigMap web":                      {{"web": nil}, {"web": {}}},
		"ConfigMap web: key A":               {{"web": one}, {"web": {BinaryData: map[string][]byte{"A": []byte("1")}}}},
		"ConfigMap env-2: key A":             {{"env-1": one, "web": one}, {"env-2": two, "web": one}},
		"ConfigMap web: now versioned":       {nil, {"web": one}},
		"ConfigMap web: no longer versioned": {{"web": one}, nil},
	} {
		if got, same := ContentChanges(tc[0], tc[1]), tc[0].Hash(web) == tc[1].Hash(web); got != want || same != (want == "") {
			t.Errorf("got %q and equal hashes %t, want %q", got, same, want)
		}
	}
}

func mounting(name string) *corev1.PodTemplateSpec {
	source := &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: name}}
	return &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{ConfigMap: source}}}}}
}

func TestLongSourceName(t *testing.T) {
	for length, fits := range map[int]bool{242: true, 243: false} {
		name := strings.Repeat("a", length)
		if err := (Content{name: {}}).Check(&mounting(name).Spec); (err == nil) != fits {
			t.Errorf("%d characters: got %v", length, err)
		}
	}
}

func TestCopiesAreNotShared(t *testing.T) {
	plain, stamped := mounting("web"), mounting("web")
	SetStamp(stamped, Stamp{Hash: "a", Names: []string{"web"}})
	if before, after := SharedConfig(plain, stamped), SharedConfig(stamped, stamped); len(before) != 1 || len(after) != 0 {
		t.Errorf("got %v before stable has the stamp, and %v after", before, after)
	}
}
