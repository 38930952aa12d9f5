package configmaps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// CopyOfAnnotation names the workload of a copy as KIND/NAME. Unlike the owner reference, it survives when the
// workload is recreated.
const CopyOfAnnotation = "weir.dev/copy-of"

// copyError means that a copy is known to be missing or wrong.
type copyError struct{ error }

func (e copyError) Unwrap() error { return e.error }

// ensureCopies verifies the copies of a stamp, and creates the missing ones if their sources have the right content.
func (s *syncer) ensureCopies(ctx context.Context, stamp template.Stamp) error {
	if !s.Enabled || stamp.Hash == "" || s.copies[stamp.Hash] != nil {
		return nil
	}
	copies, err := template.ReadCopies(ctx, s.Fence.Live, s.rollout.Namespace, stamp)
	if err != nil {
		return err
	}
	var missing []string
	for _, name := range stamp.Names {
		switch c := copies[name]; {
		case c == nil:
			missing = append(missing, name)
		case !ptr.Deref(c.Immutable, false), stamp.Hash == s.content.Hash(s.workload.ref()) && len(template.ChangedKeys(c, s.content[name])) > 0:
			return copyError{fmt.Errorf("ConfigMap %q has the name of Weir's copy of %q, but is not an immutable copy: delete it, and exempt it from policies that change ConfigMaps", c.Name, name)}
		}
	}
	if copies.Hash(s.workload.ref()) != stamp.Hash {
		if err := s.createCopies(ctx, stamp, copies, missing); err != nil {
			return copyError{err}
		}
	}
	s.copies[stamp.Hash] = copies
	return nil
}

// createCopies creates the missing copies of a stamp and adds them to copies.
func (s *syncer) createCopies(ctx context.Context, stamp template.Stamp, copies template.Content, missing []string) (err error) {
	w, sources := s.workload, s.content
	if sources.Hash(w.ref()) != stamp.Hash {
		if sources, err = template.ReadSources(ctx, s.Fence.Live, w.meta.Namespace, missing); err != nil {
			return err
		}
	}
	for _, name := range missing {
		copies[name] = sources[name]
	}
	if copies.Hash(w.ref()) != stamp.Hash {
		return fmt.Errorf("the copy of ConfigMap %s with the suffix -%s was deleted or replaced, and the original has changed since: "+
			"restore the copy (label %s) or the original's content, or push a new version", words.List(stamp.Names, 3), stamp.Hash, v1alpha1.ConfigLabel)
	}
	for _, name := range missing {
		source := sources[name]
		if source == nil {
			continue // An optional source stays absent for this version.
		}
		// It has none of the source's annotations, so that no tool takes it for its own.
		labels := CopyLabels(source.Labels)
		labels[v1alpha1.ConfigLabel] = stamp.Hash
		copies[name] = &corev1.ConfigMap{Immutable: new(true), Data: maps.Clone(source.Data), BinaryData: maps.Clone(source.BinaryData), ObjectMeta: metav1.ObjectMeta{
			Namespace: w.meta.Namespace, Name: stamp.CopyName(name),
			Labels: labels, Annotations: map[string]string{CopyOfAnnotation: w.id()},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: appsv1.SchemeGroupVersion.String(), Kind: w.kind, Name: w.meta.Name, UID: w.meta.UID}},
		}}
		if err := s.Fence.Create(ctx, s.confirm, copies[name]); err != nil {
			return fmt.Errorf("cannot copy ConfigMap %q: %w", name, err)
		}
		if len(template.ChangedKeys(copies[name], source)) > 0 {
			return fmt.Errorf("an admission policy or webhook has changed ConfigMap %q", stamp.CopyName(name))
		}
	}
	return nil
}

// collect deletes the copies that no template, revision or pod needs. If nothing is versioned any more, it then
// removes the record from the workload.
func (s *syncer) collect(ctx context.Context) error {
	w, copies := s.workload.clone(), metadataList("ConfigMapList")
	if s.Enabled {
		if err := s.Fence.Live.List(ctx, copies, client.InNamespace(w.meta.Namespace), client.HasLabels{v1alpha1.ConfigLabel}); err != nil {
			return fmt.Errorf("cannot list the copies of ConfigMaps: %w", err)
		}
	}
	needed := map[string]bool{s.sources: true, template.StampOf(w.template).Hash: true}
	for _, t := range s.revisions {
		needed[template.StampOf(t).Hash] = true
	}
	inUse := len(s.rollout.Spec.VersionedConfigMaps) > 0 || template.StampOf(w.template).Hash != "" || template.StampOf(s.stable()).Hash != ""
	for i := range copies.Items {
		c := &copies.Items[i]
		if c.Annotations[CopyOfAnnotation] != w.id() {
			continue
		}
		if inUse = true; !needed[c.Labels[v1alpha1.ConfigLabel]] {
			if err := s.deleteUnlessUsed(ctx, &corev1.ConfigMap{ObjectMeta: c.ObjectMeta}); err != nil {
				return err
			}
		}
	}
	if !inUse {
		delete(w.meta.Labels, v1alpha1.ConfigSeenLabel)
		return s.patch(ctx, w)
	}
	if limit := w.historyLimit; !w.isHeld && limit != nil && *limit >= 0 && len(s.revisions)-1 > int(*limit) {
		s.retryAt(s.Now().Add(retryInterval)) // Kubernetes is about to prune a revision, which causes no reconcile.
	}
	return nil
}

// deleteUnlessUsed deletes a copy unless a pod has outlived its revision.
func (s *syncer) deleteUnlessUsed(ctx context.Context, c *corev1.ConfigMap) error {
	pods, stamped := metadataList("PodList"), client.MatchingLabels{v1alpha1.ConfigLabel: c.Labels[v1alpha1.ConfigLabel]}
	if err := s.Fence.Live.List(ctx, pods, client.InNamespace(c.Namespace), stamped); err != nil {
		return fmt.Errorf("cannot list the pods that use ConfigMap %q: %w", c.Name, err)
	}
	if len(pods.Items) > 0 {
		s.retryAt(s.Now().Add(retryInterval))
		return nil
	}
	return s.Fence.Delete(ctx, func(ctx context.Context) error {
		return cmp.Or(s.Fence.Confirm(ctx, s.workload.object), s.confirm(ctx))
	}, c, metav1.DeletePropagationBackground)
}

func metadataList(kind string) *metav1.PartialObjectMetadataList {
	return &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: kind}}
}

// deniedByRBAC matches the API server's message for a missing permission. Admission policies use the same status.
var deniedByRBAC = regexp.MustCompile(`User "[^"]*" cannot \w+ resource`)

// Message describes an error of [State] to users, with a remedy for refusals of the API server.
func Message(err error) string { return Field + ": " + Describe(err) }

// Describe is like Message, but names no field.
func Describe(err error) string {
	text := words.Clip(err.Error(), 700)
	switch {
	case apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota"):
		return text + ": raise the quota, or lower the workload's revisionHistoryLimit, because each revision keeps its copies"
	case apierrors.IsForbidden(err) && deniedByRBAC.MatchString(err.Error()):
		return text + ": allow this request, for which the chart's value versionedConfigMaps.enabled grants the rights"
	case apierrors.IsRequestEntityTooLargeError(err), apierrors.HasStatusCause(err, metav1.CauseTypeTooLong), strings.Contains(err.Error(), "request is too large"):
		return text + ": split the ConfigMap, or make it smaller"
	case strings.Contains(err.Error(), "denied request"), strings.Contains(err.Error(), "denied the request"):
		return text + ": give your ConfigMap the labels that the policy requires, which its copies inherit, or exempt Weir's ServiceAccount from the policy"
	case errors.Is(err, context.DeadlineExceeded):
		return text + ": the API server is slow, and Weir will try again"
	default:
		return text
	}
}
