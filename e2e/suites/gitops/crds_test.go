package gitops

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/kube"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// firstChart is Weir's chart from before it upgraded CRDs. It has fewer kinds, fields and values.
const firstChart = "testdata/weir-first.tgz"

// TestChartUpgradesCRDs checks that a plain helm upgrade updates Weir's CRDs, and that an uninstall
// keeps the CRDs and their objects.
func TestChartUpgradesCRDs(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), clusterForHooks(t)
	kubectl := func(args ...string) string {
		t.Helper()
		out, _, err := s.Kubectl(ctx, framework.Admin, "", args...)
		framework.Must(t, err)
		return out
	}
	kubectl("create", "namespace", chart.Namespace)
	kubectl("label", "namespace", chart.Namespace, "pod-security.kubernetes.io/enforce=restricted")
	config := helmFor(t, s.Kubeconfig(framework.Admin), chart.Namespace)

	first, err := loader.Load(firstChart)
	framework.Must(t, err)
	install := action.NewInstall(config)
	install.ReleaseName, install.Namespace = chart.ReleaseName, chart.Namespace
	install.Timeout, install.WaitStrategy = 5*time.Minute, kube.HookOnlyStrategy
	_, err = install.RunWithContext(ctx, first, map[string]any{"replicas": 0})
	framework.Must(t, err)
	framework.Eventually(t, framework.DefaultTimeout, "the first CRDs to take a Rollout", func(ctx context.Context) error {
		_, _, err := s.Kubectl(ctx, framework.Admin, "", "apply", "-f", "../../../docs/examples/01-default.yaml")
		return err
	})

	current, err := loader.Load("../../../charts/weir")
	framework.Must(t, err)
	upgrade := action.NewUpgrade(config)
	upgrade.Namespace, upgrade.ReuseValues = chart.Namespace, true // The old values have no settings for the hook.
	upgrade.Timeout, upgrade.WaitStrategy = install.Timeout, install.WaitStrategy
	_, err = upgrade.RunWithContext(ctx, chart.ReleaseName, current, nil)
	framework.Must(t, err)
	checkCRDs(t, s)
	if left := kubectl("get", "jobs,serviceaccounts,clusterroles,clusterrolebindings,networkpolicies", "-A", "-o", "name", "--field-selector", "metadata.name=weir-crds"); left != "" {
		t.Errorf("the hook has left behind:\n%s", left)
	}

	uninstall := action.NewUninstall(config)
	uninstall.Timeout, uninstall.WaitStrategy = install.Timeout, install.WaitStrategy
	_, err = uninstall.Run(chart.ReleaseName)
	framework.Must(t, err)
	checkCRDs(t, s)
	kubectl("get", "rollouts.weir.dev", "web")
}

// clusterForHooks starts a cluster without Weir, in which Weir's image runs the local binary. Sandbox
// pods get no tokens, so the binary impersonates the hook's ServiceAccount.
func clusterForHooks(t *testing.T) *framework.Sandbox {
	t.Helper()
	weir, err := framework.Binary("weir")
	framework.Must(t, err)
	program := filepath.Join(t.TempDir(), "weir")
	framework.Must(t, os.WriteFile(program, nil, 0o700))
	flags := []string{"--no-prometheus", "--image=weir-dev/weir=" + program}
	if framework.PausedMode() {
		flags = append(flags, "--disable-mutating-policies")
	}
	s := framework.NewSandbox(t, "crds", flags...)
	inside := filepath.Join(filepath.Dir(s.Kubeconfig(framework.Admin)), "admin.yaml")
	script := fmt.Sprintf("#!/bin/sh\nexec %q \"$@\" --kubeconfig %q --as system:serviceaccount:%s:weir-crds\n", weir, inside, chart.Namespace)
	framework.Must(t, os.WriteFile(program, []byte(script), 0o700))
	return s
}

// checkCRDs compares the schemas in the cluster with those of the chart.
func checkCRDs(t *testing.T, s *framework.Sandbox) {
	t.Helper()
	c, err := s.Client(framework.Admin, client.Options{})
	framework.Must(t, err)
	crds, err := chart.CRDs()
	framework.Must(t, err)
	schema := func(crd *unstructured.Unstructured) string {
		versions, _, err := unstructured.NestedSlice(crd.Object, "spec", "versions")
		framework.Must(t, err)
		text, err := yaml.Marshal(versions[0].(map[string]any)["schema"])
		framework.Must(t, err)
		return string(text)
	}
	for _, want := range crds {
		got := want.DeepCopy()
		framework.Must(t, c.Get(t.Context(), client.ObjectKeyFromObject(want), got))
		if diff := cmp.Diff(schema(want), schema(got)); diff != "" || got.GetDeletionTimestamp() != nil {
			t.Fatalf("CRD %s is outdated or being deleted: -chart, +cluster:\n%.2000s", want.GetName(), diff)
		}
	}
}
