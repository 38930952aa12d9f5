package cli

import (
	"context"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/explain"
)

// replicasOf returns spec.replicas of a workload, or its default.
func replicasOf(w *unstructured.Unstructured) int32 {
	if n, found, _ := unstructured.NestedInt64(w.Object, "spec", "replicas"); found {
		return int32(n)
	}
	return 1
}

// isManaged reports whether a workload has the label by which Weir holds its templates.
func isManaged(w client.Object) bool {
	label := w.GetLabels()[v1alpha1.RolloutLabel]
	return label != "" && label != v1alpha1.RolloutOff
}

// needsPartition reports whether a write of w's template must also hold it by its partition. Without
// MutatingAdmissionPolicy, the write is refused otherwise.
func needsPartition(w *unstructured.Unstructured) bool {
	_, found, _ := unstructured.NestedInt64(w.Object, "spec", "updateStrategy", "rollingUpdate", "partition")
	return found && isManaged(w)
}

// patchTemplate replaces the template of w. It fails with a conflict if w has changed since it was read.
func patchTemplate(ctx context.Context, c client.Client, w *unstructured.Unstructured, template map[string]any) error {
	managed := w.GetManagedFields()
	changes := []map[string]any{
		{"op": "replace", "path": "/metadata/resourceVersion", "value": w.GetResourceVersion()},
		{"op": "replace", "path": "/spec/template", "value": template},
	}
	if seen := inspect.SeenAfterRevert(w, template); seen != "" {
		changes = append(changes, map[string]any{"op": "add", "path": "/metadata/labels", "value": labels.Merge(w.GetLabels(), labels.Set{v1alpha1.ConfigSeenLabel: seen})})
	}
	if needsPartition(w) {
		changes = append(changes, map[string]any{"op": "replace", "path": "/spec/updateStrategy/rollingUpdate/partition", "value": v1alpha1.HeldPartition})
	}
	patch, err := json.Marshal(changes)
	if err != nil {
		return fmt.Errorf("cannot write the patch: %w", err)
	}
	if err := c.Patch(ctx, w, client.RawPatch(types.JSONPatchType, patch), client.FieldOwner(ownership.CommandLine)); err != nil {
		return explain.Cannot("write the old template back into "+w.GetKind()+" "+w.GetName(), err)
	}
	// Return field ownership, or the next server-side apply would conflict.
	return ownership.GiveBack(ctx, c, c, managed, w)
}
