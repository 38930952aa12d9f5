package inspect

import (
	"context"
	"errors"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// typed returns the fields of a template that this binary knows.
func typed(t template.Template) *corev1.PodTemplateSpec {
	spec := &corev1.PodTemplateSpec{}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(t, spec) // The API server has validated it.
	return spec
}

// templateOf returns the pod template of the workload w.
func templateOf(w *unstructured.Unstructured) *corev1.PodTemplateSpec {
	t, _ := template.Of(w) // Every workload has one.
	return typed(t)
}

// anyOf names ConfigMaps of which at least one is meant.
func anyOf(names []string) string { return words.Line("ConfigMap " + strings.Join(names, " or ")) }

// checkConfigMaps corrects the state if the controller has not acted on the newest content of the versioned
// ConfigMaps. An edit of those changes no generation.
func (s *State) checkConfigMaps(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, w *unstructured.Unstructured) error {
	cannotAct := s.isRefused() || r.Status.Stable.Revision == ""
	if s.Subject.IsLetGo || s.Outcome == Failed && cannotAct {
		return nil
	}
	t, seen := templateOf(w), template.SeenOf(w)
	names := template.ListedConfigMaps(r.Spec.VersionedConfigMaps, &t.Spec)
	sources, err := template.ReadSources(ctx, c, r.Namespace, names)
	if err == nil && (sources.Hash(r.Spec.WorkloadRef) != seen.Sources || len(names) > 0 && template.StampOf(t).Hash != seen.Stamp) {
		s.Outcome, s.StaleNote = Waiting, "a versioned ConfigMap has changed, and Weir waits for the rest of its push: if this lasts over 10 seconds, run "+
			words.Command("why", s.Subject.Reference())+", and check that the controller is running"

		// The status loses this cause for a moment with each new template.
		if missing := sources.Check(&t.Spec); missing != nil {
			s.StaleNote = missing.Error()
		}
	}
	return s.tolerate("content of the versioned ConfigMaps", err)
}

// SourceChanges describes how the ConfigMaps that a stamp of the workload w names differ from their copies, without
// values. It returns "" if they do not. If it cannot read them, it relies on what the controller last saw.
func SourceChanges(ctx context.Context, c client.Reader, kind string, w client.Object, stamp template.Stamp) string {
	ref := v1alpha1.WorkloadReference{Kind: kind, Name: w.GetName()}
	sources, err := template.ReadSources(ctx, c, w.GetNamespace(), stamp.Names)
	switch {
	case err == nil && sources.Hash(ref) == stamp.Hash, err != nil && template.SeenOf(w).Sources == stamp.Hash:
		return ""
	case err != nil:
		return anyOf(stamp.Names)
	}
	copies, err := readCopies(ctx, c, w.GetNamespace(), ref, stamp)
	if err != nil {
		return anyOf(stamp.Names)
	}
	var changes []string
	for _, name := range stamp.Names {
		if sources[name] == nil && copies[name] != nil {
			changes, copies[name] = append(changes, "ConfigMap "+name+": deleted"), nil
		}
	}
	return words.Join("; ", append(changes, template.ContentChanges(copies, sources))...)
}

// readCopies returns the content that a stamp stands for, or [ErrGone] if a copy was deleted.
func readCopies(ctx context.Context, c client.Reader, namespace string, ref v1alpha1.WorkloadReference, stamp template.Stamp) (template.Content, error) {
	copies, err := template.ReadCopies(ctx, c, namespace, stamp)
	if err == nil && copies.Hash(ref) != stamp.Hash {
		return nil, ErrGone
	}
	return copies, err
}

// StableStamp returns the stamp of the stable version of r's workload, or the zero Stamp if that cannot be read.
func StableStamp(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, workload client.Object) template.Stamp {
	w := &unstructured.Unstructured{}
	w.Object, _ = runtime.DefaultUnstructuredConverter.ToUnstructured(workload) // Every API type converts.
	w.SetKind(Kind(r))
	stable, err := Template(ctx, c, w, r.Status.Stable.Revision)
	if err != nil {
		return template.Stamp{}
	}
	return template.StampOf(typed(stable))
}

// observeConfigMaps warns of entries that protect nothing. It also warns if the stable pods run other content than
// their ConfigMaps have, and no release is under way to explain it.
func (r *Report) observeConfigMaps(ctx context.Context, c client.Reader, rollout *v1alpha1.Rollout) {
	entries := rollout.Spec.VersionedConfigMaps
	if len(entries) == 0 {
		return
	}
	w, err := Read(ctx, c, rollout)
	if err != nil || w.GetLabels()[v1alpha1.RolloutLabel] == v1alpha1.RolloutOff {
		return
	}
	for _, problem := range UnusedEntries(entries, &templateOf(w).Spec) {
		r.warn("spec.versionedConfigMaps: ", problem)
	}
	if rollout.Status.Release.Stage.UnderWay() {
		return
	}
	if changes := SourceChanges(ctx, c, Kind(rollout), w, StableStamp(ctx, c, rollout, w)); changes != "" {
		r.warn("", "The stable version runs copies that differ from your ConfigMaps ("+changes+"). The next version starts from your ConfigMaps")
	}
}

// contentChanges returns the change of the versioned ConfigMaps between two templates of r's workload, if any.
func contentChanges(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, from, to template.Template) []Change {
	a, b := template.StampOf(typed(from)), template.StampOf(typed(to))
	if a.Hash == b.Hash {
		return nil
	}
	before, errBefore := readCopies(ctx, c, r.Namespace, r.Spec.WorkloadRef, a)
	after, errAfter := readCopies(ctx, c, r.Namespace, r.Spec.WorkloadRef, b)
	if errors.Join(errBefore, errAfter) != nil {
		names := sets.New(a.Names...).Insert(b.Names...)
		return []Change{{Field: anyOf(sets.List(names)), LacksKeys: true}}
	}
	if text := template.ContentChanges(before, after); text != "" {
		return []Change{{Field: text}}
	}
	return nil
}

// contentWarnings say what writing the template old into w means for versioned ConfigMaps.
func contentWarnings(ctx context.Context, c client.Reader, w *unstructured.Unstructured, old template.Template) (warnings []string) {
	if changes := SourceChanges(ctx, c, w.GetKind(), w, template.StampOf(typed(old))); changes != "" {
		warnings = append(warnings, "The pods get the old content, but your ConfigMaps stay as they are ("+changes+"). Restore them too, because the next version starts from them.")
	}
	for _, name := range LosesCopies(w, old) {
		warnings = append(warnings, "That version has no copy of ConfigMap "+name+", so its pods read the current content.")
	}
	return warnings
}

// LosesCopies returns the ConfigMaps of which w uses copies, and which the template old reads directly.
func LosesCopies(w *unstructured.Unstructured, old template.Template) []string {
	return template.LostCopies(templateOf(w), typed(old))
}

// SeenAfterRevert returns the label weir.dev/config-seen to write into w along with the template old, or "" if it
// needs none. Without it, the controller could take the write for a push, and add the newest content to it.
func SeenAfterRevert(w client.Object, old template.Template) string {
	restored := typed(old)
	before, after := template.SeenOf(w), template.NewSeen(restored, template.StampOf(restored))
	if before != (template.Seen{}) {
		after.Sources, after.Names = before.Sources, before.Names
	} else if after.Stamp == "" {
		return ""
	}
	after.Stamp = "" // The controller recognizes a revert by a stamp that it has not recorded.
	return after.String()
}
