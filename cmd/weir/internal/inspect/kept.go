package inspect

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// EditedConfig returns the ConfigMaps and Secrets that may have been edited in place since w had the template old,
// unless Weir has kept the content of that template.
func EditedConfig(ctx context.Context, c client.Reader, w *unstructured.Unstructured, old template.Template) []string {
	edited := template.EditedConfig(typed(old), templateOf(w))
	if len(edited) == 0 {
		return nil
	}

	var index v1alpha1.ConfigIndex
	if c.Get(ctx, client.ObjectKey{Namespace: w.GetNamespace(), Name: v1alpha1.ConfigIndexName}, &index) != nil {
		return edited // Nothing is known to be kept.
	}

	before := template.UsageOf(typed(old))
	hasNewSecret := slices.ContainsFunc(before.ChangedChecksums(template.UsageOf(templateOf(w))), template.IsSecretChecksum)
	for _, revision := range index.Workloads[w.GetKind()+"/"+w.GetName()].Revisions {
		for name, kept := range revision.ConfigMaps {
			if revision.Checksum != before.Checksum() || !kept.UseCopy {
				continue
			}
			if !hasNewSecret {
				return nil // The copy explains the checksum.
			}

			edited = slices.DeleteFunc(edited, func(object string) bool { return object == template.KindConfigMap+" "+name })
		}
	}

	return edited
}
