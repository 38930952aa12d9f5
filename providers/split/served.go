package split

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
)

// Served returns the newest known version of k that the cluster serves. If there is none, the error
// satisfies meta.IsNoMatchError.
func (k Kind) Served(mapper meta.RESTMapper) (schema.GroupVersionKind, error) {
	mappings, err := mapper.RESTMappings(k.GroupKind())
	if err != nil && !meta.IsNoMatchError(err) {
		return schema.GroupVersionKind{}, fmt.Errorf("cannot tell whether the cluster serves %s: %w", k.Kind, err)
	}
	for _, version := range k.versions() {
		for _, m := range mappings {
			if m.GroupVersionKind.Version == version {
				return m.GroupVersionKind, nil
			}
		}
	}
	return schema.GroupVersionKind{}, &meta.NoKindMatchError{GroupKind: k.GroupKind(), SearchedVersions: k.versions()}
}

// versions returns the known API versions in order of preference.
func (k Kind) versions() []string { return append([]string{k.Version}, k.Older...) }

// served returns the version of d's kind that the cluster serves. If there is none, it returns the
// preferred version, so that reading it reports the error.
func (p *Splitter) served(d Dialect) (schema.GroupVersionKind, error) {
	kind := d.Kind()
	if len(kind.Older) == 0 {
		return kind.GroupVersionKind, nil
	}
	gvk, err := kind.Served(p.cached.RESTMapper())
	if meta.IsNoMatchError(err) {
		return kind.GroupVersionKind, nil
	}
	return gvk, err
}

// inServed calls read with the served version of d's kind. The REST mapper may be stale, so it tries the
// other versions if that one is gone.
func (p *Splitter) inServed(d Dialect, read func(schema.GroupVersionKind) error) error {
	first, err := p.served(d)
	if err != nil {
		return err
	}
	err = read(first)
	for _, version := range d.Kind().versions() {
		if !unserved(err) {
			break
		}
		if version == first.Version {
			continue
		}
		if other := read(first.GroupKind().WithVersion(version)); !meta.IsNoMatchError(other) {
			err = other
		}
	}
	return err
}

// unserved reports whether a 404 means that the API version is not served, so the object may still
// exist. In that case the response is not a Status object.
func unserved(err error) bool {
	return apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
}

// warningsKey is the context key of the *[]string that collects the warnings of Attached checks.
type warningsKey struct{}

// Policies lists the objects of a kind in namespace, using the first of versions that the cluster
// serves. It returns nil if the kind is not installed or Weir may not list it. In an [Attached] check, the
// latter adds a warning to the observation.
func Policies(ctx context.Context, live client.Reader, namespace string, kind schema.GroupKind, versions ...string) ([]unstructured.Unstructured, error) {
	for _, version := range versions {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind.WithVersion(version).GroupVersion().WithKind(kind.Kind + "List"))
		err := live.List(ctx, list, client.InNamespace(namespace))
		switch {
		case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
			continue
		case apierrors.IsForbidden(err):
			warning := fmt.Sprintf("Weir may not list the kind %s, so it cannot tell whether one is in the canary's way: upgrade Weir's chart, or allow it to list that kind", kind)
			if warnings, ok := ctx.Value(warningsKey{}).(*[]string); ok && !slices.Contains(*warnings, warning) {
				*warnings = append(*warnings, warning)
			}
			return nil, nil
		case err != nil:
			return nil, fmt.Errorf("cannot list the kind: %w", err)
		}
		return list.Items, nil
	}
	return nil, nil
}

// validation returns Strict if ops write an object, so that the API server rejects unknown fields
// instead of dropping them. A rule without its name would never be removed, and a mirror without its
// share would mirror everything. Other patches, such as decreases, must not be blocked by validation.
func validation(ops []jsonpatch.Operation) client.FieldValidation {
	for _, op := range ops {
		if _, entry := op.Value.(map[string]any); entry && op.Operation != "test" {
			return "Strict"
		}
	}
	return "Warn"
}

// unknownField converts a strict decoding error to an *UnsupportedError. It returns nil for other errors.
func (r *route) unknownField(err error) error {
	if err == nil {
		return nil
	}
	_, rest, found := strings.Cut(err.Error(), `strict decoding error: unknown field "`)
	if !found {
		return nil
	}
	field, _, _ := strings.Cut(rest, `"`)
	kind := r.object.GroupVersionKind()
	return &providers.UnsupportedError{
		Object: r.String(), Field: field,
		Problem: fmt.Sprintf("is no field of %s as this cluster has it in version %s", kind.Kind, kind.Version),
		Remedy:  "remove the matches, mirrors or sessionAffinity that need it, or install CRDs that have it: newer ones if your gateway or mesh supports them, or else the experimental channel",
	}
}
