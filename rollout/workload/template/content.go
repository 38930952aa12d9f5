package template

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Content holds versioned ConfigMaps or their copies, by the name of the source. Nil stands for a missing one.
type Content map[string]*corev1.ConfigMap

// ReadSources reads the named ConfigMaps.
func ReadSources(ctx context.Context, reader client.Reader, namespace string, names []string) (Content, error) {
	return readContent(ctx, reader, namespace, names, func(name string) string { return name })
}

// ReadCopies reads the copies that a stamp names.
func ReadCopies(ctx context.Context, reader client.Reader, namespace string, stamp Stamp) (Content, error) {
	return readContent(ctx, reader, namespace, stamp.Names, stamp.CopyName)
}

func readContent(ctx context.Context, reader client.Reader, namespace string, names []string, storedAs func(string) string) (Content, error) {
	content := make(Content, len(names))
	for _, name := range names {
		content[name] = &corev1.ConfigMap{}
		switch err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: storedAs(name)}, content[name]); {
		case apierrors.IsNotFound(err):
			content[name] = nil
		case err != nil:
			return nil, fmt.Errorf("cannot read ConfigMap %q: %w", storedAs(name), err)
		}
	}
	return content, nil
}

// Names returns the sorted names of the sources.
func (c Content) Names() []string { return slices.Sorted(maps.Keys(c)) }

// Hash returns the hash of the content, or "" if there are no names. It covers the workload, so that no two
// workloads share a copy. A change of its format would begin a release of each of them.
func (c Content) Hash(workload v1alpha1.WorkloadReference) string {
	if len(c) == 0 {
		return ""
	}
	all := make(map[string]map[string][]byte, len(c))
	for name, configMap := range c {
		all[name] = valuesOf(configMap)
	}
	return shortHash([]any{workload.Kind, workload.Name, all})
}

// Stamp returns the stamp for the content.
func (c Content) Stamp(workload v1alpha1.WorkloadReference) Stamp {
	return Stamp{Hash: c.Hash(workload), Names: c.Names()}
}

// valuesOf returns data and binaryData, or nil for a missing ConfigMap. A prefix tells the two apart, because
// only data can become variables.
func valuesOf(c *corev1.ConfigMap) map[string][]byte {
	if c == nil {
		return nil
	}
	values := map[string][]byte{}
	for key, value := range c.Data {
		values[key] = append([]byte{'d'}, value...)
	}
	for key, value := range c.BinaryData {
		values[key] = append([]byte{'b'}, value...)
	}
	return values
}

// Check returns why the sources cannot be copied for a pod, or nil.
func (c Content) Check(pod *corev1.PodSpec) error {
	const maxName = validation.DNS1123SubdomainMaxLength - len("-") - hashLength
	for _, ref := range ConfigRefs(pod) {
		switch source, listed := c[ref.Name]; {
		case !listed || ref.Kind != "ConfigMap":
		case len(ref.Name) > maxName:
			return fmt.Errorf("the name of ConfigMap %q leaves no room for the hash of a copy: shorten it to %d characters", ref.Name, maxName)
		case source == nil && !ref.Optional:
			return fmt.Errorf("ConfigMap %q does not exist: create it, or remove it from the pod template", ref.Name)
		}
	}
	return nil
}

// ChangedKeys returns the sorted keys in which two ConfigMaps differ. Nil has no keys.
func ChangedKeys(from, to *corev1.ConfigMap) []string {
	return differingKeys(valuesOf(from), valuesOf(to))
}

// ContentChanges describes the differences without their values, as in "ConfigMap web: key ERROR_RATE".
func ContentChanges(from, to Content) string {
	var changes []string
	dropped := slices.DeleteFunc(from.Names(), func(name string) bool { _, stays := to[name]; return stays })
	stem := func(name string) string { return name[:strings.LastIndex(name, "-")+1] }
	for _, name := range to.Names() {
		before, known := from[name]
		// A name with a hash replaces one that differs only in the hash.
		if at := slices.IndexFunc(dropped, func(old string) bool { return stem(old) == stem(name) }); !known && at >= 0 {
			before, known = from[dropped[at]], true
			dropped = slices.Delete(dropped, at, at+1)
		}
		switch keys := ChangedKeys(before, to[name]); {
		case !known:
			changes = append(changes, "ConfigMap "+name+": now versioned")
		case len(keys) == 1:
			changes = append(changes, "ConfigMap "+name+": key "+keys[0])
		case len(keys) > 1:
			changes = append(changes, "ConfigMap "+name+": keys "+words.List(keys, maxChanges))
		case (before == nil) != (to[name] == nil):
			changes = append(changes, "ConfigMap "+name)
		}
	}
	for _, name := range dropped {
		changes = append(changes, "ConfigMap "+name+": no longer versioned")
	}
	return strings.Join(changes, "; ")
}
