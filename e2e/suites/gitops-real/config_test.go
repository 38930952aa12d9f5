package gitopsreal

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// configuredShop is the format of a kustomization.yaml that gives the shop its settings from a ConfigMap. Either its
// name has a hash, or the pod template has a checksum, as in most Helm charts.
const configuredShop = `
resources: [shop.yaml]
configMapGenerator:
  - {name: shop, namespace: %[1]s, literals: [VERSION=%[2]s, ERROR_RATE=%[3]s], options: {disableNameSuffixHash: %[4]t}}
patches:
  - target: {kind: Deployment}
    patch: |
      - {op: remove, path: /spec/template/spec/containers/0/env}
      - {op: add, path: /spec/template/spec/containers/0/envFrom, value: [{configMapRef: {name: shop}}]}
`

// writeConfig renders the shop itself, because Argo CD would need the program kustomize.
func (r *repository) writeConfig(hasChecksum bool, version, errorRate string) {
	r.T.Helper()

	text := fmt.Sprintf(configuredShop, r.Namespace, version, errorRate, hasChecksum)
	if hasChecksum {
		text += "      - {op: add, path: /spec/template/metadata/annotations/checksum~1config, value: " + version + "}\n"
	}

	manifests, err := r.Manifests("v1", true)
	r.Must(err)
	r.write("source/shop.yaml", manifests)
	r.write("source/kustomization.yaml", text)
	r.write("deploy/shop.yaml", kubectl(r.T, "", "kustomize", filepath.Join(r.dir, "source")))
}

// TestConfig commits a bad setting as the very first push, under load. The tool overwrites or prunes the stable
// version's ConfigMap. After the rollback, each stable pod is lost in turn, and no request fails.
func TestConfig(t *testing.T) {
	t.Parallel()

	for name, deploy := range map[string]func(*repository){
		"application":   func(r *repository) { r.deployWithArgoCD(r.application()) },
		"kustomization": func(r *repository) { r.deployWithFlux(r.kustomization()) },
	} {
		for style, hasChecksum := range map[string]bool{"checksum": true, "pruned": false} {
			t.Run(name+"-"+style, func(t *testing.T) {
				t.Parallel()

				r := newRepository(t, name+"-"+style)
				r.ErrorAnalysis()
				r.writeConfig(hasChecksum, "good", "0")
				r.writeRollout(approvedSteps + "analysis: {templateRefs: [{name: errors}]}\n")
				deploy(r)
				r.awaitFirstVersion()
				first := r.AllPods()
				r.LoadGateway(framework.GatewayRate)

				r.MarkFaulty("bad")
				r.writeConfig(hasChecksum, "bad", "1")
				r.commit()
				stable := r.Await("the rollback", framework.RolledBack(1)).Status.Stable.Revision
				if !hasChecksum {
					r.AwaitGone(&corev1.ConfigMap{ObjectMeta: r.Meta(first[0].Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name)})
				}

				r.replaceInTurn(first, stable)
				if ro := r.AwaitObserved(); meta.IsStatusConditionTrue(ro.Status.Conditions, v1alpha1.ConditionDegraded) {
					t.Errorf("nothing is lost, but %s", framework.Describe(ro))
				}

				r.revert()
				r.Await("the stable version", framework.InState(v1alpha1.ReasonStable))
				r.NoneFailed("bad")
				t.Logf("%d requests", r.Log(framework.ViaGateway).All().Total())
			})
		}
	}
}

// replaceInTurn waits until Weir has replaced the first pods, which refer to the user's ConfigMap. Then it deletes the
// stable pods one at a time, as a node upgrade does.
func (r *repository) replaceInTurn(first []corev1.Pod, stable string) {
	r.T.Helper()

	for i := range first {
		r.AwaitGone(&first[i])
	}

	good := strings.Fields(strings.Repeat("good ", len(first)))
	r.Eventually("the end of the restart", func(context.Context) error {
		return framework.Expect(len(r.AllPods()) == len(first), "there is an extra pod")
	})

	pods := r.PodsOf(stable)
	for i := range pods {
		r.AwaitVersions(good...)
		r.Delete(&pods[i])
		r.AwaitGone(&pods[i])
	}

	r.AwaitVersions(good...)
}
