package cli

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// planContent prints which content the pods of w will get, and returns the step that makes them use their ConfigMaps
// instead of Weir's copies, if any. It belongs before the end of the hold, so that the pods are replaced only once.
// The label weir.dev/config-seen stays, so that the policy can remove a stamp that remains or comes back.
func (s rolloutOperations) planContent(ctx context.Context, kind string, w client.Object, t *corev1.PodTemplateSpec) ([]patchStep, error) {
	stamp := template.StampOf(t)
	if stamp.Hash == "" {
		return nil, nil
	}
	sources, _ := template.ReadSources(ctx, s.api, w.GetNamespace(), stamp.Names) // An emergency must not depend on this right.
	if missing := sources.Check(&t.Spec); missing != nil {
		return nil, s.printf("%s %s keeps its copies until its template changes, because %v.\n", kind, w.GetName(), missing)
	}
	stable := stamp
	if s.Rollout.Name != "" {
		stable = inspect.StableStamp(ctx, s.api, s.Rollout, w)
	}
	changes := inspect.SourceChanges(ctx, s.api, kind, w, stable)
	if changes != "" {
		changes = " It differs from the stable version's (" + changes + "): to go back, restore it first."
	}
	patch := fmt.Sprintf(`{"spec":{"template":{"metadata":{"labels":{%q:null},"annotations":{%q:null}}}}}`, v1alpha1.ConfigLabel, v1alpha1.ConfigMapsAnnotation)
	step := patchStep{fmt.Sprintf("patch %s -p '%s'", kubectlName(kind, client.ObjectKeyFromObject(w)), patch), w, json.RawMessage(patch)}
	return []patchStep{step}, s.printf("%s %s will replace its pods. They get the current content of ConfigMap %s, tested or not.%s\n",
		kind, w.GetName(), words.Line(words.List(stamp.Names, len(stamp.Names))), changes)
}
