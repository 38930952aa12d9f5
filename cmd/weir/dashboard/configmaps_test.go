package dashboard

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestVersionedChanges(t *testing.T) {
	for hasCopies, want := range map[bool]string{true: "<dt>ConfigMap app: key RATE</dt>", false: "ConfigMap app: key RECORDED"} {
		r, objects := releasing(1)
		r.Status.Release.OtherChanges = "ConfigMap app: key RECORDED"
		for _, o := range objects {
			if set, ok := o.(*appsv1.ReplicaSet); ok {
				copied := &corev1.ConfigMap{Data: map[string]string{"RATE": "password of " + set.Name}}
				stamp := template.Content{"app": copied}.Stamp(r.Spec.WorkloadRef)
				template.SetStamp(&set.Spec.Template, stamp)
				if copied.Namespace, copied.Name = r.Namespace, stamp.CopyName("app"); hasCopies {
					objects = append(objects, copied)
				}
			}
		}
		text := visit(t, objects...).reads(payPage)
		inOrder(t, text, "env[MODE].value", want)
		if strings.Contains(text, "password") || strings.Contains(text, "weir.dev/config") {
			t.Errorf("the page shows a value or the stamp:\n%s", text)
		}
	}
}
