package workload

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestPartitionWarning(t *testing.T) {
	const lastApplied = "annotations:\n  kubectl.kubernetes.io/last-applied-configuration: "
	for metadata, want := range map[string]bool{
		`managedFields: [{operation: Apply, fieldsV1: {"f:spec": {"f:selector": {}}}}]`:                                                                true,
		`managedFields: [{operation: Apply, fieldsV1: {"f:spec": {"f:selector": {}, "f:updateStrategy": {"f:rollingUpdate": {"f:partition": {}}}}}}]`:  false,
		`managedFields: [{operation: Apply, fieldsV1: {"f:spec": {"f:replicas": {}}}}, {operation: Update, fieldsV1: {"f:spec": {"f:selector": {}}}}]`: false,

		lastApplied + `'{"spec":{}}'`: true,
		lastApplied + `'{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}'`:       true,
		lastApplied + `'{"spec":{"updateStrategy":{"rollingUpdate":{"partition":1000000}}}}'`: false,
	} {
		var set metav1.ObjectMeta
		if err := yaml.UnmarshalStrict([]byte(metadata), &set); err != nil {
			t.Fatal(err)
		}
		r := &v1alpha1.Rollout{}
		r.Spec.WorkloadRef.Kind = v1alpha1.KindStatefulSet
		if got := PartitionWarning(r, &set); got != "" {
			t.Errorf("%s: with mutating policies, got %q", metadata, got)
		}
		r.Status.Workload.Hold = v1alpha1.HoldPaused
		if got := PartitionWarning(r, &set); (got != "") != want {
			t.Errorf("%s: got %q, want a warning: %t", metadata, got, want)
		}
	}
}
