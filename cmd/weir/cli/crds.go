package cli

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/charts"
)

// crdTimeout is how long the API server may take to accept and serve one CRD.
const crdTimeout = time.Minute

// applyCRDsCommand returns the command that the chart's pre-upgrade hook runs. It is hidden because a
// plugin may be older than the controller, and its CRDs would then drop fields.
func (s *session) applyCRDsCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "apply-crds",
		Short:  "Apply the CRDs that are built into this binary",
		Hidden: true,
		Args:   exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, _, err := s.connect()
			if err != nil {
				return err
			}
			files, err := fs.Glob(charts.FS, charts.CRDDir+"/*.yaml")
			if err != nil {
				return err
			}
			for _, file := range files {
				if err := applyCRD(cmd.Context(), c, file); err != nil {
					return fmt.Errorf("cannot apply %s: %w", file, err)
				}
				if _, err := fmt.Fprintln(s.out, "applied", file); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// applyCRD applies a file of the chart, and waits until its kind is served.
func applyCRD(ctx context.Context, c client.Client, file string) error {
	ctx, cancel := context.WithTimeout(ctx, crdTimeout)
	defer cancel()
	text, err := charts.FS.ReadFile(file)
	if err != nil {
		return err
	}
	crd := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(text, crd); err != nil {
		return err
	}
	// Force ownership, because Helm or kubectl created the CRD and manages its fields.
	if err := c.Apply(ctx, client.ApplyConfigurationFromUnstructured(crd), client.FieldOwner("weir-crds"), client.ForceOwnership); err != nil {
		return err
	}
	isEstablished := func(c map[string]any) bool { return c["type"] == "Established" && c["status"] == "True" }
	err = wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(crd), crd)
		return slices.ContainsFunc(objects.Children(crd.Object, "status", "conditions"), isEstablished), err
	})
	if err != nil {
		return fmt.Errorf("the kind is not served, see 'kubectl describe crd %s': %w", crd.GetName(), err)
	}
	return nil
}
