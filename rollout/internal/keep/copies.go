package keep

import (
	"context"
	"fmt"
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/configmaps"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// KeptForLabel marks a copy with a hash of its workload's kind and name. Unlike the owner reference, it survives when the
// workload is recreated.
const KeptForLabel = "weir.dev/kept-for"

// hashOf returns the hash of a source, which may be nil. It differs from that of any [template.Stamp].
func hashOf(workloadID, name string, source *corev1.ConfigMap) string {
	return template.Content{name: source}.Hash(v1alpha1.WorkloadReference{Name: workloadID})
}

// LabelValue returns the value of KeptForLabel for a workload's KIND/NAME.
func LabelValue(workloadID string) string { return hashOf(workloadID, "", nil) }

func copyName(name, hash string) string { return template.Stamp{Hash: hash}.CopyName(name) }

// checksumAnnotation, on a copy, is the checksum of the revision that it was made for.
const checksumAnnotation = "weir.dev/checksum"

// listCopies returns the checksum of each of a workload's copies, by its name.
func (c Client) listCopies(ctx context.Context, namespace, workloadID string) (map[string]string, error) {
	checksums := map[string]string{}
	if !c.HasPolicy {
		return checksums, nil
	}

	list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMapList"}}
	if err := c.Fence.Live.List(ctx, list, client.InNamespace(namespace), client.MatchingLabels{KeptForLabel: LabelValue(workloadID)}); err != nil {
		return nil, fmt.Errorf("cannot list the copies of ConfigMaps: %w", err)
	}

	for i := range list.Items {
		checksums[list.Items[i].Name] = list.Items[i].Annotations[checksumAnnotation]
	}

	return checksums, nil
}

// splitCopyName returns the name of a copy's source, and its hash.
func splitCopyName(name string) (source, hash string) {
	at := strings.LastIndex(name, "-")
	return name[:max(at, 0)], name[at+1:]
}

// recoverRevisions returns what copies say about their revisions, whose names they do not know. A backup by label has
// the copies, but not the index.
func recoverRevisions(checksums map[string]string) map[string]v1alpha1.KeptRevision {
	revisions := map[string]v1alpha1.KeptRevision{}
	for name, checksum := range checksums {
		source, hash := splitCopyName(name)
		revisions["copy/"+name] = v1alpha1.KeptRevision{Checksum: checksum, ConfigMaps: map[string]v1alpha1.KeptConfigMap{source: {Hash: hash}}}
	}

	return revisions
}

// createCopy copies a source for a revision of a workload.
func (c Client) createCopy(ctx context.Context, w *Workload, source *corev1.ConfigMap, checksum string) error {
	hash := hashOf(w.id(), source.Name, source)
	labels := configmaps.CopyLabels(source.Labels)
	labels[v1alpha1.ConfigLabel] = hash
	labels[KeptForLabel] = LabelValue(w.id())

	// It has none of the source's annotations, so that no tool takes it for its own.
	copied := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: source.Namespace, Name: copyName(source.Name, hash), Labels: labels, Annotations: map[string]string{checksumAnnotation: checksum},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: appsv1.SchemeGroupVersion.String(), Kind: w.Ref.Kind, Name: w.Ref.Name, UID: w.UID}},
		},
		Immutable: new(true), Data: maps.Clone(source.Data), BinaryData: maps.Clone(source.BinaryData),
	}

	// The name stands for the content, so an outdated controller can do no harm.
	if err := c.Fence.Create(ctx, fence.NoOwner, copied); err != nil {
		return fmt.Errorf("cannot copy ConfigMap %q: %w", source.Name, err)
	}

	return nil
}

// copiesOf returns the names of the copies that revisions need.
func copiesOf(revisions map[string]v1alpha1.KeptRevision) sets.Set[string] {
	names := sets.New[string]()
	for _, revision := range revisions {
		for name, kept := range revision.ConfigMaps {
			names.Insert(copyName(name, kept.Hash))
		}
	}

	return names
}

// deleteCopies deletes the named copies, except those that one of the pods refers to.
func (c Client) deleteCopies(ctx context.Context, confirm fence.Confirmation, namespace string, names sets.Set[string], pods []corev1.Pod) error {
	for i := range pods {
		names.Delete(configMapsOf(&pods[i])...)
	}

	for _, name := range sets.List(names) {
		if err := confirm(ctx); err != nil {
			return err
		}

		err := c.Fence.Writer.Delete(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}})
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot delete ConfigMap %q: %w", name, err)
		}
	}

	return nil
}
