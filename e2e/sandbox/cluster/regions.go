package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
)

// maxRegions is how many clusters a sandbox can have besides its first one.
const maxRegions = 8

// RegionDir returns the state directory of a region, given that of its sandbox.
// It holds the region's kubeconfigs and audit log under the usual names.
func RegionDir(dir, region string) string { return filepath.Join(dir, "regions", region) }

func validateRegions(names []string) error {
	if len(names) > maxRegions {
		return fmt.Errorf("invalid --regions: got %d, want at most %d", len(names), maxRegions)
	}
	for i, name := range names {
		if !validName.MatchString(name) || slices.Contains(names[:i], name) {
			return fmt.Errorf("invalid --regions %q: use distinct names of lower-case letters, digits and dashes", name)
		}
	}
	return nil
}

// regions returns the layouts of the additional clusters.
func (l layout) regions(opts Options) []layout {
	var all []layout
	for i, name := range opts.Regions {
		all = append(all, layout{dir: RegionDir(l.dir, name), number: i + 1, prefix: name + "-"})
	}
	return all
}

// startRegion starts an additional cluster and waits until it can run pods. It omits kube-proxy, whose
// tables would collide with the first cluster's.
func (b *bringUp) startRegion(ctx context.Context, l layout) error {
	c := b.components
	c.layout, c.opts.BulkNodes = l, 0
	config, err := b.startControlPlane(ctx, c)
	if err != nil {
		return err
	}
	creator, err := newCreator(config)
	if err != nil {
		return err
	}
	if err := creator.files(ctx, manifestFS, "manifests/base.yaml"); err != nil {
		return err
	}
	return b.waitCluster(ctx, config, c.opts.Nodes)
}
