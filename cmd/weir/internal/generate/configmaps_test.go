package generate

import (
	"strings"
	"testing"

	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

func TestVersionedConfigMaps(t *testing.T) {
	const rollout = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop},
  spec: {workloadRef: {kind: Deployment, name: web}, versionedConfigMaps: ["app*", gone]}}`
	mounting := func(name string) string {
		return strings.Replace(fake.Deployment, "containers:", "volumes: [{name: v, configMap: {name: "+name+"}}], containers:", 1)
	}
	run(t, map[string]testCase{
		"Suggested": {workload: mounting("app"), want: []string{"# All versions share ConfigMap app", "!versionedConfigMaps:"}},
		"Hashed":    {workload: mounting("app-7h2k5m9b4t"), want: []string{"kind: Rollout", "!ConfigMap"}},
		"ClusterCA": {workload: mounting("kube-root-ca.crt"), want: []string{"kind: Rollout", "!ConfigMap"}},
		"Kept":      {workload: mounting("app"), objects: []string{rollout}, want: []string{"versionedConfigMaps: - app* - gone", `"gone" matches no`, "!versions share"}},
	}, fake.Source(""))
}
