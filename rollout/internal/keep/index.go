package keep

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
)

// readIndex returns the index of a namespace. If there is none, the result has no resourceVersion.
func (c Client) readIndex(ctx context.Context, namespace string) (*v1alpha1.ConfigIndex, error) {
	index := &v1alpha1.ConfigIndex{}
	key := client.ObjectKey{Namespace: namespace, Name: v1alpha1.ConfigIndexName}

	err := c.Fence.Live.Get(ctx, key, index)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("cannot read ConfigIndex %q: %w", key.Name, err)
	}

	index.Namespace, index.Name = key.Namespace, key.Name

	return index, nil
}

// writeIndex changes an index as it was read to one with other entries. Many Rollouts share it, so only a change of
// the same entries is a conflict.
func (c Client) writeIndex(ctx context.Context, confirm fence.Confirmation, before, after *v1alpha1.ConfigIndex) error {
	operations := append(changes("workloads", before.Workloads, after.Workloads), changes("versioned", before.Versioned, after.Versioned)...)
	if len(operations) == 0 {
		return nil
	}
	if err := confirm(ctx); err != nil {
		return err
	}

	var err error
	switch {
	case before.ResourceVersion == "":
		err = c.Fence.Writer.Create(ctx, after)
	case len(after.Workloads)+len(after.Versioned) == 0:
		err = c.Fence.Writer.Delete(ctx, after, client.Preconditions{ResourceVersion: &before.ResourceVersion})
	default:
		patch, _ := json.Marshal(operations) // API types always encode.
		err = c.Fence.Writer.Patch(ctx, indexMetadata(before), client.RawPatch(types.JSONPatchType, patch))
	}

	// The API server reports a failed test as an invalid request.
	if apierrors.IsAlreadyExists(err) || apierrors.IsInvalid(err) || apierrors.IsNotFound(err) && before.ResourceVersion != "" {
		return fence.Unmet("ConfigIndex %q changed since it was read: %v", before.Name, err)
	}
	if err != nil {
		return fmt.Errorf("cannot write ConfigIndex %q: %w", before.Name, err)
	}

	return nil
}

// indexMetadata names an index in a request whose answer need not have the entries.
func indexMetadata(index *v1alpha1.ConfigIndex) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "ConfigIndex"},
		ObjectMeta: metav1.ObjectMeta{Namespace: index.Namespace, Name: index.Name},
	}
}

// editable returns a copy of an index whose entries can be set and deleted. Both maps exist, for later patches.
func editable(index *v1alpha1.ConfigIndex) *v1alpha1.ConfigIndex {
	edited := index.DeepCopy()
	if edited.Workloads == nil {
		edited.Workloads = map[string]v1alpha1.KeptWorkload{}
	}
	if edited.Versioned == nil {
		edited.Versioned = map[string][]string{}
	}

	return edited
}

// operation is an element of a JSON patch.
type operation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value,omitempty"`
}

// changes returns the operations that turn one value of a field into another.
func changes[T any](field string, before, after map[string]T) []operation {
	path := func(key string) string { return "/" + field + "/" + strings.ReplaceAll(key, "/", "~1") }

	var operations []operation
	for key, old := range before {
		now, stays := after[key]
		if !stays {
			operations = append(operations, operation{"test", path(key), old}, operation{Op: "remove", Path: path(key)})
		} else if !equality.Semantic.DeepEqual(old, now) {
			operations = append(operations, operation{"test", path(key), old}, operation{"replace", path(key), now})
		}
	}

	for key, now := range after {
		if _, existed := before[key]; !existed {
			operations = append(operations, operation{"add", path(key), now})
		}
	}

	return operations
}
