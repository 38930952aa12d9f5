package explain

import (
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
)

// Cannot describes an API error as "cannot <what>", and adds a remedy if one is known.
func Cannot(what string, err error) error {
	switch {
	case meta.IsNoMatchError(err):
		return fmt.Errorf("cannot %s: Weir's CRDs are missing in this cluster: install Weir's chart, or choose another cluster with --context or --kubeconfig", what)
	case apierrors.IsForbidden(err):
		return fmt.Errorf("cannot %s: %w: ask an administrator of the namespace for this permission", what, err)
	}
	return fmt.Errorf("cannot %s: %w", what, err)
}
