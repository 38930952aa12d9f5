package inspect

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestEditedConfigOmitsKept(t *testing.T) {
	workload := func(checksums string) (*unstructured.Unstructured, template.Template) {
		w := &unstructured.Unstructured{}
		err := yaml.Unmarshal([]byte(`{kind: Deployment, metadata: {name: web, namespace: shop}, spec: {template: {metadata: {annotations: {`+checksums+`}},
  spec: {containers: [{envFrom: [{configMapRef: {name: web}}, {secretRef: {name: web}}]}]}}}}`), &w.Object)
		if err != nil {
			t.Fatal(err)
		}

		pod, _ := template.Of(w)

		return w, pod
	}
	_, old := workload("checksum/config: a")

	for _, tc := range []struct {
		checksums, want string
		hasCopy         bool
	}{
		{"checksum/config: b", "[]", true},
		{"checksum/config: b", "[ConfigMap web Secret web]", false},
		{"checksum/config: b, checksum/secret: b", "[Secret web]", true},
	} {
		kept := v1alpha1.KeptRevision{
			Checksum:   template.UsageOf(typed(old)).Checksum(),
			ConfigMaps: map[string]v1alpha1.KeptConfigMap{"web": {Hash: "0123456789", UseCopy: tc.hasCopy}},
		}
		c := fixture.Client().WithObjects(&v1alpha1.ConfigIndex{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: v1alpha1.ConfigIndexName},
			Workloads:  map[string]v1alpha1.KeptWorkload{"Deployment/web": {Revisions: map[string]v1alpha1.KeptRevision{"old": kept}}},
		}).Build()

		w, _ := workload(tc.checksums)
		if got := fmt.Sprint(EditedConfig(t.Context(), c, w, old)); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}
