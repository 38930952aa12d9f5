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

// removeStamp returns the step that makes the pods of w use their ConfigMaps instead of Weir's copies, if they
// do not. It belongs before the end of the hold, so that the pods are replaced only once. The label
// weir.dev/config-seen stays, so that the policy can remove a stamp that an undo brings back.
func removeStamp(kind string, w client.Object, t *corev1.PodTemplateSpec) []patchStep {
	if template.StampOf(t).Hash == "" {
		return nil
	}
	patch := fmt.Sprintf(`{"spec":{"template":{"metadata":{"labels":{%q:null},"annotations":{%q:null}}}}}`, v1alpha1.ConfigLabel, v1alpha1.ConfigMapsAnnotation)
	return []patchStep{{fmt.Sprintf("patch %s -p '%s'", kubectlName(kind, client.ObjectKeyFromObject(w)), patch), w, json.RawMessage(patch)}}
}

// warnOfContent prints which content the pods of w get without their stamp.
func (s rolloutOperations) warnOfContent(ctx context.Context, kind string, w client.Object, t *corev1.PodTemplateSpec) error {
	stamp := template.StampOf(t)
	if stamp.Hash == "" {
		return nil
	}
	changes := inspect.SourceChanges(ctx, s.api, kind, w, stamp)
	if changes != "" {
		changes = " It differs from the template's copies (" + changes + ")."
	}
	return s.printf("%s %s will replace its pods. They get the current content of ConfigMap %s, tested or not.%s\n",
		kind, w.GetName(), words.Line(words.List(stamp.Names, len(stamp.Names))), changes)
}
