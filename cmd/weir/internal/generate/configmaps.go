package generate

import (
	"slices"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// checkConfigMaps checks spec.versionedConfigMaps, and names the ConfigMaps that no version keeps.
func (g *generator) checkConfigMaps() {
	entries, pod := g.Rollout.Spec.VersionedConfigMaps, &g.workload.Template.Spec
	for _, problem := range inspect.UnusedEntries(entries, pod) {
		g.warn("spec.versionedConfigMaps: %s", problem)
	}

	usage := template.UsageOf(g.workload.Template)
	shared := slices.DeleteFunc(template.ListedConfigMaps([]string{"*"}, pod), func(name string) bool {
		return template.IsTrustBundle(name) || slices.Contains(usage.VersionConfigMaps(), name)
	})
	if len(entries) == 0 && len(shared) > 0 {
		g.note("All versions share ConfigMap %s, so a rollback does not restore it. To keep it with each version, put a checksum of it in the pod template",
			words.List(shared, len(shared)))
	}
}
