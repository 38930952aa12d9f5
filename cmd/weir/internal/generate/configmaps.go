package generate

import (
	"slices"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// checkConfigMaps suggests spec.versionedConfigMaps, or checks it. It never sets the field, because only the
// user knows which ConfigMaps must reload in place.
func (g *generator) checkConfigMaps() {
	entries, pod := g.Rollout.Spec.VersionedConfigMaps, &g.workload.Template.Spec
	for _, problem := range inspect.UnusedEntries(entries, pod) {
		g.warn("spec.versionedConfigMaps: %s", problem)
	}
	names := slices.DeleteFunc(template.ListedConfigMaps([]string{"*"}, pod), func(name string) bool { return name == "kube-root-ca.crt" })
	if len(entries) == 0 && len(names) > 0 {
		g.note("A rollback does not restore ConfigMap %s, unless you set spec.versionedConfigMaps. That needs Kubernetes 1.36 and the chart's value versionedConfigMaps.enabled",
			words.List(names, len(names)))
	}
}
