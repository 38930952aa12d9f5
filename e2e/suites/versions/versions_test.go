// Package versions installs Weir's published manifests and chart on real control planes of several
// Kubernetes versions. The sandbox cannot run Weir's image, so its pods stay pending.
package versions

import (
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// Programs that the Makefile fetches.
const (
	kubernetes130 = "kubernetes-1.30.3"
	kubernetes133 = "kubernetes-1.33.4"
	kubernetes134 = "kubernetes-1.34.3"
	helm3         = "helm-3.19.0"
	helm4         = "helm-4.2.0"
)

// The published manifests.
const (
	currentManifest = "install.yaml"
	olderManifest   = "install-before-1.36.yaml"
)

// installOnly are the flags of a sandbox that runs no release.
var installOnly = []string{"--no-prometheus", "--no-gateway", "--nodes=1"}

func TestKubernetes130(t *testing.T) {
	t.Parallel()
	s := start(t, "1.30", kubernetes130, "--scrape-interval=1s")
	t.Run("chart", func(t *testing.T) { testChart(t, s, helm3, false) })
	t.Run("manifest and releases", func(t *testing.T) {
		testManifest(t, s, olderManifest, false)
		testReleases(t, s)
	})
}

func TestKubernetes133(t *testing.T) {
	t.Parallel()
	s := start(t, "1.33", kubernetes133, installOnly...)
	t.Run("chart", func(t *testing.T) { testChart(t, s, helm4, false) })
	t.Run("manifest", func(t *testing.T) { testManifest(t, s, olderManifest, false) })
}

func TestKubernetes134(t *testing.T) {
	t.Parallel()
	s := start(t, "1.34", kubernetes134, installOnly...)
	t.Run("chart", func(t *testing.T) { testChart(t, s, helm4, false) })
	t.Run("manifest", func(t *testing.T) { testManifest(t, s, olderManifest, false) })
}

// Kubernetes 1.34 is the oldest version that can evaluate Weir's mutating policies.
func TestKubernetes134WithBetaAPI(t *testing.T) {
	t.Parallel()
	beta := []string{"--feature-gates=MutatingAdmissionPolicy=true", "--runtime-config=admissionregistration.k8s.io/v1beta1=true"}
	s := start(t, "1.34", kubernetes134, append(beta, installOnly...)...)
	testChart(t, s, helm3, true)
}

func TestKubernetes137(t *testing.T) {
	t.Parallel()
	s := start(t, "1.37", "", installOnly...)
	t.Run("chart", func(t *testing.T) { testChart(t, s, helm4, true) })
	t.Run("manifest", func(t *testing.T) { testManifest(t, s, currentManifest, true) })
}

// testChart installs the chart into an empty cluster, and removes all of it afterward.
func testChart(t *testing.T, s *framework.Sandbox, helm string, mutating bool) {
	t.Helper()
	run(t, s, helm, "install", "weir", packagedChart(t, "v0.1.0"), "--namespace=weir-system", "--create-namespace")
	checkInstallation(t, s, mutating)
	uninstall(t, s, helm)
}

// testManifest applies a manifest to a cluster without Weir.
func testManifest(t *testing.T, s *framework.Sandbox, name string, mutating bool) {
	t.Helper()
	applyManifest(t, s, name)
	checkInstallation(t, s, mutating)
}
