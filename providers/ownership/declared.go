package ownership

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// IsLabelDeclared reports whether a field manager other than Weir has set a label of obj. A label that an
// admission policy has restored has no manager. obj must come from the API server, because caches drop the managers.
func IsLabelDeclared(obj metav1.Object, label string) bool {
	managers, _ := decode(obj.GetManagedFields()) // The API server stores only valid entries.
	path := fieldpath.MakePathOrDie("metadata", "labels", label)
	return slices.ContainsFunc(managers, func(m managed) bool { return !ByWeir(m.ManagedFieldsEntry) && m.fields.Has(path) })
}
