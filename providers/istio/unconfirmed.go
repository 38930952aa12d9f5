package istio

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

// markUnconfirmed implements split.Part.Amend. It marks a VirtualService that neither a query to istiod
// nor its own status can confirm.
func (d dialect) markUnconfirmed(_ context.Context, _ providers.Target, object *unstructured.Unstructured, _ bool, status *split.Status) {
	if object.GroupVersionKind().Group != Group || reportsGeneration(object) {
		return
	}
	why := "Weir does not ask istiod (chart value istio.istiod)"
	if d.proxies != nil {
		vs, err := decodeService(object)
		if err != nil || reachesAllSidecars(vs) && len(services(vs)) > 0 && len(vs.Spec.GetHttp()) > 0 {
			return
		}
		why = "istiod can confirm only http routes that all sidecars get for a Service"
	}
	status.Unconfirmed = map[string]string{"istiod": why}
}

// reportsGeneration reports whether an object has the condition Reconciled.
func reportsGeneration(object *unstructured.Unstructured) bool {
	return slices.ContainsFunc(objects.Children(object.Object, "status", "conditions"), func(condition map[string]any) bool {
		return condition["type"] == reconciled
	})
}
