package chart

import (
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// clusterObjects serves cluster-scoped objects to Helm's function lookup.
type clusterObjects []runtime.Object

func (c clusterObjects) GetClientFor(apiVersion, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	resource, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(apiVersion, kind))
	return fake.NewSimpleDynamicClient(runtime.NewScheme(), c...).Resource(resource), false, nil
}

// renderUpgrade renders the chart with values in YAML, for a cluster whose CRDs lack the given text.
func renderUpgrade(t *testing.T, values, lacks string) map[string]string {
	t.Helper()
	loaded, err := load(source{})
	if err != nil {
		t.Fatal(err)
	}
	var installed clusterObjects
	for _, crd := range loaded.CRDObjects() {
		object, err := parse([]byte(strings.ReplaceAll(string(crd.File.Data), lacks, "")))
		if err != nil {
			t.Fatal(err)
		}
		installed = append(installed, object)
	}
	plain, err := common.ReadValues([]byte(values))
	if err != nil {
		t.Fatal(err)
	}
	merged, err := util.ToRenderValues(loaded, plain, common.ReleaseOptions{Name: ReleaseName, Namespace: Namespace, IsUpgrade: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	files, err := engine.RenderWithClientProvider(loaded, merged, installed)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestNeighborsRole(t *testing.T) {
	const theType = "- Neighbors"
	for name, tc := range map[string]struct {
		value, lacks string
		want         v1alpha1.MetricRole
		deferred     bool
	}{
		"Default":         {value: `""`, want: v1alpha1.RoleRequired},
		"ReusedValues":    {value: "null", want: v1alpha1.RoleRequired},
		"Advisory":        {value: "Advisory", want: v1alpha1.RoleAdvisory},
		"Off":             {value: `"Off"`},
		"UnquotedOff":     {value: "Off"},
		"OldCRDs":         {value: "null", lacks: theType, deferred: true},
		"OldCRDsExplicit": {value: "Required", lacks: theType, want: v1alpha1.RoleRequired},
	} {
		files := renderUpgrade(t, "analysisTemplates: {goldenSignals: {create: true, neighborsRole: "+tc.value+"}}", tc.lacks)
		var template v1alpha1.ClusterAnalysisTemplate
		if err := yaml.UnmarshalStrict([]byte(files["weir/templates/goldensignals.yaml"]), &template); err != nil {
			t.Fatal(err)
		}
		if added := template.Spec.Metrics[2:]; len(added) != min(len(tc.want), 1) || len(added) > 0 && added[0].Role != tc.want {
			t.Errorf("%s: got %+v, want the role %q", name, added, tc.want)
		}
		if got := strings.Contains(files["weir/templates/"+notes], "next helm upgrade adds it"); got != tc.deferred {
			t.Errorf("%s: the notes announce the metric: %t, want %t", name, got, tc.deferred)
		}
	}
}

func TestMetricSourcePorts(t *testing.T) {
	for value, want := range map[string]bool{"[80, 3000]": true, "null": false} {
		policy := renderUpgrade(t, "networkPolicy: {metricSourcePorts: "+value+"}", "")["weir/templates/networkpolicy.yaml"]
		if strings.Contains(policy, "port: 3000") != want || !strings.Contains(policy, "port: 443") {
			t.Errorf("with %s, want port 443, and port 3000: %t, in\n%s", value, want, policy)
		}
	}
}
