package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// configMaps checks spec.versionedConfigMaps. The check of the controller reports a refusal of the field.
func (c *checker) configMaps(ctx context.Context) {
	add, entries, pod := c.add("ConfigMaps"), c.Rollout.Spec.VersionedConfigMaps, &c.workload.Template.Spec
	for _, problem := range inspect.UnusedEntries(entries, pod) {
		add(warn, "spec.versionedConfigMaps: "+problem)
	}
	state, _ := explain.State(c.Rollout)
	if names := template.ListedConfigMaps(entries, pod); len(names) > 0 && !explain.IsRefusal(state) {
		add(c.copies(ctx, names))
		c.sourceProblems(ctx, names)
	}
}

// sourceProblems warns of ConfigMaps that come before the rest of a push, and of copies that lack their labels.
func (c *checker) sourceProblems(ctx context.Context, names []string) {
	add, namespace := c.add("ConfigMaps"), c.Rollout.Namespace
	sources, _ := template.ReadSources(ctx, c.cluster, namespace, names) // The check of the copies reports both errors.
	copies, _ := template.ReadCopies(ctx, c.cluster, namespace, template.StampOf(c.workload.Template))
	for _, name := range names {
		source, copied := sources[name], copies[name]
		if source == nil {
			continue
		}
		if text := inspect.OrderWarning(source, &c.workload.ObjectMeta); text != "" {
			add(warn, text)
		}
		if missing := missingLabels(source, copied); len(missing) > 0 {
			add(warn, fmt.Sprintf("the copy of ConfigMap %s lacks some of its labels, so a backup by label may miss it: run %s",
				name, words.Kubectl("label configmap/"+copied.Name+" "+strings.Join(missing, " "), namespace)))
		}
	}
}

// missingLabels returns, as KEY=VALUE, the labels that a new copy of source would have, and that copied lacks.
// Values do not count, because many change with each push.
func missingLabels(source, copied *corev1.ConfigMap) (missing []string) {
	if copied == nil {
		return nil
	}
	for key, value := range workload.ConfigMapCopyLabels(source.Labels) {
		if _, ok := copied.Labels[key]; !ok {
			missing = append(missing, key+"="+value)
		}
	}
	slices.Sort(missing)
	return missing
}

// copies checks that the named ConfigMaps can be copied, and that new pods would get the copies.
func (c *checker) copies(ctx context.Context, names []string) (v1alpha1.CheckResult, string) {
	const kind, policy = "MutatingAdmissionPolicyBinding", "weir-config-pods"
	r, w, stamp := c.Rollout, c.workload, template.StampOf(c.workload.Template)
	found, policyErr := daemon.HasBinding(ctx, c.cluster, kind, policy)
	if policyErr == nil && !found {
		return fail, fmt.Sprintf("%s %s is missing, so pods do not get Weir's copies: install Weir again", kind, policy)
	}
	sources, sourcesErr := template.ReadSources(ctx, c.cluster, r.Namespace, names)
	if err := sources.Check(&w.Template.Spec); err != nil {
		return fail, err.Error()
	}
	copies, copiesErr := template.ReadCopies(ctx, c.cluster, r.Namespace, stamp)
	if err := cmp.Or(sourcesErr, copiesErr); err != nil {
		return unknown, err.Error()
	}
	listed, hash := words.List(names, len(names)), sources.Hash(r.Spec.WorkloadRef)
	switch _, message := explain.State(r); {
	case hash != template.SeenOf(w).Sources && explain.SubjectOf(r).Wait.Reason == v1alpha1.WaitProblem:
		return fail, message
	case copies.Hash(r.Spec.WorkloadRef) != stamp.Hash:
		return fail, fmt.Sprintf("a copy with the suffix -%s was deleted or replaced: restore that version's content in ConfigMap %s, or push a new version", stamp.Hash, listed)
	case !w.HasPodLabel(v1alpha1.ConfigLabel):
		return warn, fmt.Sprintf("the pods read ConfigMap %s directly until the next version is promoted", listed)
	case hash != stamp.Hash:
		return warn, "the next version also brings " + cmp.Or(template.ContentChanges(copies, sources), "ConfigMap "+listed)
	case policyErr != nil:
		return unknown, fmt.Sprintf("Weir has copied ConfigMap %s, but its policy cannot be read: %v", listed, policyErr)
	}
	return pass, fmt.Sprintf("an edit of ConfigMap %s would be released like a new image", listed)
}
