// Package template copies and compares pod templates without losing unknown fields. It also strips
// Deployments and ReplicaSets for the cache.
package template

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// HashLabel is the pod label whose value is the revision.
const HashLabel = appsv1.DefaultDeploymentUniqueLabelKey

// RevisionAnnotation stores the number that kubectl rollout history and undo use for a ReplicaSet.
const RevisionAnnotation = "deployment.kubernetes.io/revision"

// revisionLength covers the prefix and nine characters (36 bits). Revisions need to be unique only
// within one workload.
const revisionLength = 10

// RevisionPrefix distinguishes Weir's revisions from the Deployment controller's hashes, which use only
// bcdf and 4 to 9. If they could be equal, the controller would treat the canary's name as a collision
// and create a second ReplicaSet.
const RevisionPrefix = "w"

// Template is an unstructured pod template. Fields that this client library does not know must reach the
// canary's pods. Otherwise the Deployment would replace those pods after the handover.
type Template map[string]any

// Of returns the pod template of a Deployment or ReplicaSet.
func Of(obj *unstructured.Unstructured) (Template, error) {
	t, err := shared(obj)
	return runtime.DeepCopyJSON(t), err
}

// shared is like Of, but does not copy the template.
func shared(obj *unstructured.Unstructured) (Template, error) {
	field, _, _ := unstructured.NestedFieldNoCopy(obj.Object, "spec", "template")
	t, ok := field.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("cannot read spec.template of %s %q", obj.GetKind(), obj.GetName())
	}
	return t, nil
}

// Digest returns a hash that is equal for two templates exactly if the Deployment controller considers
// them equal. It ignores the hash label and treats empty lists as absent. It keeps empty objects,
// because securityContext: {} differs from no securityContext.
func (t Template) Digest() (string, error) {
	canonical, _ := normalize(map[string]any(t)).(map[string]any)
	if meta, ok := canonical["metadata"].(map[string]any); ok {
		if labels, ok := meta["labels"].(map[string]any); ok {
			delete(labels, HashLabel)
		}
	}
	raw, err := json.Marshal(canonical) // keys are sorted
	if err != nil {
		return "", fmt.Errorf("cannot hash a pod template: %w", err)
	}
	sum := sha256.Sum256(raw)
	return hex.EncodeToString(sum[:16]), nil
}

// WithHash returns a copy of the template with the hash label set to revision.
func (t Template) WithHash(revision string) Template {
	out := Template((&unstructured.Unstructured{Object: t}).DeepCopy().Object)
	_ = unstructured.SetNestedField(out, revision, "metadata", "labels", HashLabel)
	return out
}

// WithoutHash returns a copy of the template without the hash label.
func (t Template) WithoutHash() Template {
	out := Template((&unstructured.Unstructured{Object: t}).DeepCopy().Object)
	unstructured.RemoveNestedField(out, "metadata", "labels", HashLabel)
	return out
}

// Equal reports whether two typed templates are equal, ignoring the hash label.
func Equal(a, b *corev1.PodTemplateSpec) bool {
	left, right := *a, *b
	left.Labels, right.Labels = maps.Clone(a.Labels), maps.Clone(b.Labels)
	delete(left.Labels, HashLabel)
	delete(right.Labels, HashLabel)
	return equality.Semantic.DeepEqual(left, right)
}

// normalize copies a JSON value without nulls and empty lists.
func normalize(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, value := range v {
			if n := normalize(value); n != nil {
				out[key] = n
			}
		}
		return out
	case []any:
		if len(v) == 0 {
			return nil
		}
		out := make([]any, len(v))
		for i, value := range v {
			out[i] = normalize(value)
		}
		return out
	default:
		return v
	}
}

// respell replaces the hex digits that Kubernetes never uses in a generated name.
var respell = strings.NewReplacer("0", "g", "1", "h", "3", "j", "a", "k", "e", "m")

// Revision returns Weir's revision name for a digest. It uses only the characters of generated Kubernetes names,
// because monitoring agents find a pod's Deployment by trimming such a suffix from the ReplicaSet's name.
func Revision(digest string) string {
	return respell.Replace(HexRevision(digest))
}

// HexRevision is Revision in hex digits. Earlier versions of Weir gave templates this
// name, so it may be found in a Rollout's status and on ReplicaSets.
func HexRevision(digest string) string {
	return RevisionPrefix + digest[:revisionLength-len(RevisionPrefix)]
}
