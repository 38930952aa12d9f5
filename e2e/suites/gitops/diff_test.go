package gitops

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/diff"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/utils/kube"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/utils/tracing"
	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/action"
	release "helm.sh/helm/v4/pkg/release/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// argoManager is Argo CD's field manager.
const argoManager = "argocd-controller"

func newKubectl() *kube.KubectlCmd {
	return &kube.KubectlCmd{Log: logr.Discard(), Tracer: tracing.NopTracer{}}
}

// manifests returns the objects that Helm last applied.
func (h *helm) manifests() []*unstructured.Unstructured {
	h.T.Helper()
	last, err := action.NewGet(h.config).Run(framework.Name)
	h.Must(err)
	objects, err := kube.SplitYAML([]byte(last.(*release.Release).Manifest))
	h.Must(err)
	for _, obj := range objects {
		obj.SetNamespace(h.Namespace)
	}
	return objects
}

// noDrift checks that Argo CD sees no drift from Git with the server-side diff of the manual's recipe.
func (h *helm) noDrift(when string) {
	h.T.Helper()
	for _, drift := range h.drifts(map[string][]diff.Option{"the API server's diff": {diff.WithServerSideDiff(true)}}, h.manifests()) {
		h.T.Errorf("%s, %s", when, drift)
	}
}

// drifts describes how Argo CD finds the cluster to differ from the manifests, in each of the named ways.
func (h *helm) drifts(ways map[string][]diff.Option, manifests []*unstructured.Unstructured) (found []string) {
	h.T.Helper()
	config, err := h.Config(framework.Admin)
	h.Must(err)
	kubectl := newKubectl()
	_, parser, err := kubectl.LoadOpenAPISchema(config)
	h.Must(err)
	applier, cleanup, err := kubectl.ManageServerSideDiffDryRuns(config)
	h.Must(err)
	defer cleanup()
	read := func(wanted *unstructured.Unstructured) *unstructured.Unstructured {
		live, err := kubectl.GetResource(h.T.Context(), config, wanted.GroupVersionKind(), wanted.GetName(), h.Namespace)
		h.Must(err)
		return live
	}
	settings := readArgoSettings(h.T)
	maps.Copy(settings, ignoredByManual(h.T, "workloads/statefulsets.md", "ignoreDifferences:"))
	if framework.PausedMode() {
		maps.Copy(settings, ignoredByManual(h.T, "operate/older-clusters.md", "spec:  # of the Application"))
	}
	for _, wanted := range manifests {
		for way, options := range ways {
			options = append(options, diff.WithManager(argoManager), diff.WithGVKParser(parser), diff.WithServerSideDryRunner(diff.NewK8sServerSideDryRunner(applier)))
			live := read(wanted)
			result, err := diff.Diff(wanted, live, append(options, diff.WithNormalizer(settings), diff.WithLogr(logr.Discard()))...)
			for newest := read(wanted); err == nil && result.Modified && newest.GetResourceVersion() != live.GetResourceVersion(); newest = read(wanted) {
				// The release progressed between the diff's two reads.
				live = newest
				result, err = diff.Diff(wanted, live, append(options, diff.WithNormalizer(settings), diff.WithLogr(logr.Discard()))...)
			}
			if err != nil {
				h.T.Errorf("%s of %s fails: %v", way, wanted.GetKind(), err)
			} else if result.Modified {
				found = append(found, fmt.Sprintf("%s shows a drift of %s:\n%s", way, wanted.GetKind(),
					cmp.Diff(string(result.PredictedLive), string(result.NormalizedLive))))
			}
		}
	}
	return found
}

// ignoredByManual returns the ignoreDifferences of a page's code block in the form of Argo CD's ConfigMap.
func ignoredByManual(t testing.TB, page, start string) argoSettings {
	t.Helper()
	text, err := framework.ManualBlock(page, start)
	framework.Must(t, err)
	var spec struct {
		Entries []struct {
			metav1.GroupKind
			Paths    []string `json:"jqPathExpressions"`
			Pointers []string `json:"jsonPointers"`
		} `json:"ignoreDifferences"`
	}
	text = strings.ReplaceAll(strings.TrimPrefix(text, "spec:"), "web-canary", framework.Name+"-canary")
	framework.Must(t, yaml.Unmarshal([]byte(text), &spec))
	settings := argoSettings{}
	for _, entry := range spec.Entries {
		for _, pointer := range entry.Pointers {
			entry.Paths = append(entry.Paths, `."`+strings.ReplaceAll(pointer[1:], "/", `"."`)+`"`)
		}
		paths, err := yaml.Marshal(map[string]any{"jqPathExpressions": entry.Paths})
		framework.Must(t, err)
		settings[argoKey("ignoreDifferences", schema.GroupKind(entry.GroupKind))] = string(paths)
	}
	return settings
}

// TestDefaultsAreNoDrift checks that Argo CD's default diff ignores the defaulted fields of Weir's kinds.
func TestDefaultsAreNoDrift(t *testing.T) {
	t.Parallel()
	config, err := environment.Config(framework.Admin)
	framework.Must(t, err)
	files, err := filepath.Glob("../../../docs/examples/*.yaml")
	framework.Must(t, err)
	seen := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		framework.Must(t, err)
		objects, err := kube.SplitYAML(text)
		framework.Must(t, err)
		for _, wanted := range objects {
			if wanted.GroupVersionKind().Group != v1alpha1.GroupVersion.Group {
				continue
			}
			seen++
			live, err := newKubectl().CreateResource(t.Context(), config, wanted.GroupVersionKind(), wanted.GetName(), "default", wanted,
				metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			framework.Must(t, err)
			result, err := diff.Diff(wanted, live, diff.WithNormalizer(readArgoSettings(t)), diff.WithLogr(logr.Discard()))
			framework.Must(t, err)
			if result.Modified {
				t.Errorf("%s: %s has a drift:\n%s", file, wanted.GetKind(), cmp.Diff(string(result.PredictedLive), string(result.NormalizedLive)))
			}
		}
	}
	if seen == 0 {
		t.Error("there is no example")
	}
}
