package template

import (
	"bytes"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// WrittenAt returns the time of the last write by a manager of a workload's pod template. Without
// managedFields, it returns the workload's creation time.
func WrittenAt(workload metav1.Object) time.Time {
	at := workload.GetCreationTimestamp().Time
	for _, m := range workload.GetManagedFields() {
		if m.Time != nil && m.Time.After(at) && m.FieldsV1 != nil && bytes.Contains(m.FieldsV1.GetRawBytes(), []byte(`"f:template"`)) {
			at = m.Time.Time
		}
	}
	return at
}
