package gitopsreal

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const goodImage = "weir.dev/shop"

// approvedSteps are the steps of a release that lasts until the test approves it.
const approvedSteps = "steps: [{weight: 50, gates: {hold: 1s, approvals: [{name: test, timeout: 1h, onTimeout: Rollback}]}}, {weight: 100, gates: {hold: 1s}}]\n"

// writeShop writes the Deployment, the Service and the route.
func (r *repository) writeShop(image, tag string) {
	r.T.Helper()
	manifests, err := r.Manifests(tag, true)
	r.Must(err)
	r.write("deploy/shop.yaml", replace(r.T, manifests, goodImage, image))
}

// writeRollout writes the Rollout with more fields of its spec.
func (r *repository) writeRollout(spec string) {
	r.T.Helper()
	r.write("deploy/rollout.yaml", r.rename(`apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: web, namespace: prod}
spec:
  workloadRef: {kind: Deployment, name: web}
  traffic: {routeRefs: [{kind: HTTPRoute, name: web}]}
`)+indent(spec))
}

// writeChart writes the manual's chart. Its values have more fields of the Rollout's spec, and so may its template.
func (r *repository) writeChart(values, template string) {
	r.T.Helper()
	dir, err := chartutil.Create(framework.Name, r.dir)
	r.Must(err)
	r.write("shop/templates/rollout.yaml", r.block(recipes, "apiVersion: weir.dev")+indent(template))
	manual := merge(r.T, readFile(r.T, filepath.Join(dir, "values.yaml")), r.block(recipes, "httpRoute:"))
	r.write("shop/values.yaml", merge(r.T, manual, fmt.Sprintf(`
replicaCount: 2
service: {port: 8080}
podAnnotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
livenessProbe: {httpGet: {path: /healthz}}
readinessProbe: {httpGet: {path: /healthz}}
httpRoute: {parentRefs: [{name: sandbox, namespace: default}], hostnames: [%s]}
rollout:
%s`, r.Host(), indent(values))))
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") + "\n" }

// awaitFirstVersion waits until the tool has deployed the shop, and Weir manages it.
func (r *repository) awaitFirstVersion() {
	r.T.Helper()
	r.Await("the first version", framework.InState(v1alpha1.ReasonStable))
}

// awaitRelease waits up to a minute for a release to begin, and logs how long that took.
func (r *repository) awaitRelease(release int64) {
	r.T.Helper()
	begin := time.Now()
	_, err := r.AwaitRollout(r.T.Context(), "a new release", time.Minute, func(ro *v1alpha1.Rollout) bool { return ro.Status.Release.Number == release })
	r.Must(err)
	r.T.Logf("release %d began after %s", release, time.Since(begin).Round(time.Second))
}

// awaitApproval waits until a release asks for its approval.
func (r *repository) awaitApproval(release int64) {
	r.T.Helper()
	r.Await("the approval request", func(ro *v1alpha1.Rollout) bool {
		return ro.Status.Release.Number == release && framework.State(ro) == v1alpha1.ReasonWaitingForApproval
	})
}

// promote approves a release, and waits for its promotion.
func (r *repository) promote(release int64) {
	r.T.Helper()
	r.awaitApproval(release)
	r.Weir(0, framework.Admin, "approve", framework.Name, "test")
	r.Await("the promotion", framework.Promoted(release))
}
