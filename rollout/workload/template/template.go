// Package template has pod templates as the API server wrote them, and what stands for
// them: digests, which tell whether two are equal, and the slim copies of Deployments and
// ReplicaSets that caches hold.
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
)

// HashLabel is the label by which pods of one revision are told from those of
// another. Its value is the revision.
const HashLabel = appsv1.DefaultDeploymentUniqueLabelKey

// RevisionAnnotation is the number by which kubectl rollout history and undo
// name a ReplicaSet.
const RevisionAnnotation = "deployment.kubernetes.io/revision"

// revisionLength is the length of a revision of Weir's making: the prefix and
// nine characters, 36 bits, which only have to differ within one workload.
const revisionLength = 10

// RevisionPrefix sets Weir's revisions apart: the Deployment controller spells
// its hashes with the letters bcdf and the digits 4 to 9 only. Were the two
// alike, the controller would take the canary's name for a collision and make a
// second ReplicaSet.
const RevisionPrefix = "w"

// Template is a pod template as the API server wrote it. It stays unstructured
// from end to end: a field that this client library does not know yet must
// reach the canary's pods like any other, and a canary whose template lacks one
// would be rolled over by the Deployment after the handover.
type Template map[string]any

// Of gives the pod template of a Deployment or ReplicaSet.
func Of(obj *unstructured.Unstructured) (Template, error) {
	t, ok, err := unstructured.NestedMap(obj.Object, "spec", "template")
	if err != nil || !ok {
		return nil, fmt.Errorf("cannot read spec.template of %s %q", obj.GetKind(), obj.GetName())
	}
	return t, nil
}

// Digest is equal for two templates exactly if they are equal to the Deployment
// controller: in everything but the hash label. That controller compares
// semantically, where an absent list is an empty one; the API server leaves
// both out in most places, and digest in all. An empty object stays: a
// container's securityContext {} is not the same as none.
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

// WithHash is a copy of the template whose pods carry the revision.
func (t Template) WithHash(revision string) Template {
	out := Template((&unstructured.Unstructured{Object: t}).DeepCopy().Object)
	_ = unstructured.SetNestedField(out, revision, "metadata", "labels", HashLabel)
	return out
}

// WithoutHash is a copy of the template without the hash label, as a Deployment
// has it.
func (t Template) WithoutHash() Template {
	out := Template((&unstructured.Unstructured{Object: t}).DeepCopy().Object)
	unstructured.RemoveNestedField(out, "metadata", "labels", HashLabel)
	return out
}

// Equal compares two templates in all fields that this client library
// knows, but for the hash label.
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

// Revision is the revision that Weir gives to a template. It has only the characters of
// a name that Kubernetes generates, because monitoring agents find a pod's Deployment by
// cutting such a suffix off the name of its ReplicaSet.
func Revision(digest string) string {
	return respell.Replace(HexRevision(digest))
}

// HexRevision is Revision in hex digits. Earlier versions of Weir gave templates this
// name, so it may be found in a Rollout's status and on ReplicaSets.
func HexRevision(digest string) string {
	return RevisionPrefix + digest[:revisionLength-len(RevisionPrefix)]
}
