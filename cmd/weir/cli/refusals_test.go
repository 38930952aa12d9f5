package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/check"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/generate"
	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/pods"
	"github.com/weir-dev/weir/rollout/workload"
)

var webKey = client.ObjectKey{Namespace: "shop", Name: "web"}

// shopObject returns the manifest of an object in the namespace shop. name may be followed by more metadata.
func shopObject(apiVersion, kind, name, rest string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: shop, name: %s}, %s}", apiVersion, kind, name, rest)
}

// podsSpec returns the fields that a Deployment shares with an Argo Rollout.
func podsSpec(labels, volumes string) string {
	return fmt.Sprintf("selector: {matchLabels: {%[1]s}}, template: {metadata: {labels: {%[1]s}}, spec: {containers: [{name: app, image: 'web:1'}], volumes: [%s]}}", labels, volumes)
}

func shopService(name, selector, more string) string {
	return shopObject("v1", "Service", name, "spec: {selector: {"+selector+"}, ports: [{port: 80}], "+more+"}")
}

func shopClaim(mode string) string {
	return shopObject("v1", "PersistentVolumeClaim", "uploads", "spec: {accessModes: ["+mode+"]}")
}

// endpoint returns a ready pod behind a Service.
func endpoint(service, pod, labels string) []string {
	return []string{
		shopObject("v1", "Pod", pod+", uid: "+pod+", labels: {"+labels+"}", "status: {phase: Running}"),
		shopObject("discovery.k8s.io/v1", "EndpointSlice", pod+", labels: {kubernetes.io/service-name: "+service+", endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}",
			"endpoints: [{targetRef: {kind: Pod, name: "+pod+", uid: "+pod+"}}]"),
	}
}

func shopIngress(name, service string) string {
	return shopObject("networking.k8s.io/v1", "Ingress", name, "spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: "+service+", port: {number: 80}}}}]}}]}")
}

const (
	webLabels, workerLabels = "app: web, role: web", "app: web, role: worker"
	uploads                 = "{name: uploads, persistentVolumeClaim: {claimName: uploads}}"
	// chartIngress is what the chart's value ingress.nginx creates.
	chartIngress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: check, namespace: weir, labels: {app.kubernetes.io/name: weir}}, spec: {ingressClassName: nginx}}`
	shopSource   = `{apiVersion: weir.dev/v1alpha1, kind: MetricSource, metadata: {name: main, annotations: {metricsource.weir.dev/is-default: "true"}},
  spec: {type: Prometheus, prometheus: {url: "http://prometheus.monitoring:9090"}}}`
	shopNamespace = `{apiVersion: v1, kind: Namespace, metadata: {name: shop}}`
)

// TestRefusedSetups checks that the commands name what the controller refuses, and nothing if it accepts.
func TestRefusedSetups(t *testing.T) {
	const (
		switched  = "traffic: {serviceRefs: [{name: front}]}"
		routed    = "traffic: {routeRefs: [{kind: HTTPRoute, name: public}]}"
		ingressed = "traffic: {routeRefs: [{kind: Ingress, name: public}]}"
		ratio     = `{name: errors, type: Ratio, ratio: {bad: 'http_requests_total{status="5xx"}', total: http_requests_total, refused: 'http_requests_total{status="4xx"}'}}`
	)
	worker := shopObject("apps/v1", "Deployment", "worker", "spec: {"+podsSpec(workerLabels, "")+"}")
	for name, tc := range map[string]struct {
		// These are more fields of the Rollout, the Deployment, the Service and the template.
		rollout, deployment, service, template string
		// files are added to the files and the cluster, and live only to the cluster.
		files, live []string
		want        string
		// needsCluster is true if files do not show the problem.
		needsCluster bool
	}{
		"Accepted":           {},
		"AcceptedRoute":      {rollout: routed, files: []string{discoverytest.Route, shopClaim("ReadWriteMany")}},
		"AcceptedIngress":    {rollout: ingressed, files: []string{shopIngress("public", "front")}, live: []string{chartIngress}},
		"AcceptedWorker":     {files: []string{worker}, live: endpoint("front", "worker-a", workerLabels)},
		"SignalWithoutRoute": {template: "metrics: [" + ratio + ", {name: gateway, type: Ratio, ratio: {signal: RequestErrors}}]", want: "no route carries the traffic"},
		"MissingArgument":    {template: "parameters: [{name: queue}], metrics: [" + ratio + "]", want: "queue"},
		"ReadWriteOnce":      {files: []string{shopClaim("ReadWriteOnce")}, want: "allows only one node"},
		"SharedService":      {rollout: switched, files: []string{worker}, live: endpoint("front", "worker-a", workerLabels), want: `Service "front" also selects pod "worker-`},
		"SharedBackend":      {rollout: routed, files: []string{discoverytest.Route, worker}, live: endpoint("front", "worker-a", workerLabels), want: `Service "front" also selects pod "worker-`},
		"WeightAndReplicas":  {rollout: switched + ", steps: [{weight: 25, replicas: 1}]", want: "already sets the number of pods"},
		"IngressNotEnabled":  {rollout: ingressed, files: []string{shopIngress("public", "front")}, want: "set ingress.nginx in Weir's chart", needsCluster: true},
		"MissingRoute":       {rollout: routed, want: `HTTPRoute "public" does not exist`, needsCluster: true},
		"CanaryNameTaken":    {rollout: routed, files: []string{discoverytest.Route, shopService("front-canary", "app: other", "")}, want: "needs the name for the canary"},
		"LocalTraffic":       {rollout: switched, service: "externalTrafficPolicy: Local", want: "externalTrafficPolicy Local"},
		"Recreate":           {deployment: "strategy: {type: Recreate}", want: "cannot run two versions at once"},
		"ReplaceWithSurge":   {rollout: "capacity: {type: Replace}", want: "set maxSurge: 0"},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.template == "" {
				tc.template = "metrics: [" + ratio + "]"
			}
			files := append(tc.files, shopNamespace, shopSource, shopService("front", "app: web", tc.service),
				shopObject("apps/v1", "Deployment", "web, uid: d", "spec: {"+podsSpec(webLabels, uploads)+", "+tc.deployment+"}"),
				shopObject("weir.dev/v1alpha1", "AnalysisTemplate", "web", "spec: {"+tc.template+"}"),
				shopObject("weir.dev/v1alpha1", "Rollout", "web", "spec: {workloadRef: {kind: Deployment, name: web}, analysis: {templateRefs: [{name: web}]}, "+tc.rollout+"}"))
			all := slices.Concat(files, tc.live)
			// expect checks the output of a command. mark is in each line in which it reports a problem.
			expect := func(command, mark string, out any, err error) {
				t.Helper()
				text := strings.Join(strings.Fields(fmt.Sprint(out, " ", err)), " ")
				isShown := tc.want != "" && (!tc.needsCluster || !strings.HasSuffix(command, "-f"))
				if isShown && !strings.Contains(text, tc.want) || !isShown && (err != nil || strings.Contains(text, mark)) {
					t.Errorf("%s: want %q to be reported: %t, got:\n%s", command, tc.want, isShown, text)
				}
			}
			expect("controller", "refused", controllerSays(t, all), nil)

			refused := "no release starts until you correct this"
			if name == "ReadWriteOnce" {
				refused += ", and new versions can roll out unchecked"
			}
			input := strings.Join(files, "\n---\n")
			out, err := runWithInput(t, "---\n"+input, "lint", "-f", "-")
			expect("lint -f", "Rollout/web", out, err)
			out, err = runWithInput(t, "---\n"+input, "plan", "-f", "-", "--rate", "100")
			expect("plan -f", refused, out, err)

			out, err = initSays(t, all)
			expect("init", refused, out, err)

			cluster, r := discoverytest.New(t, all, discoverytest.FastAPI), &v1alpha1.Rollout{}
			if err := cluster.Get(t.Context(), webKey, r); err != nil {
				t.Fatal(err)
			}
			var warnings strings.Builder
			_, err = (&session{errOut: &warnings}).planLive(t.Context(), cluster, r, plan.Service{Rate: 100, Scrape: plan.DefaultScrape})
			expect("plan", refused, warnings.String(), err)

			// The controller has not written a status, so check cannot quote it.
			var failed []string
			for _, l := range check.Run(t.Context(), cluster, check.Input{Rollout: r, Now: time.Now()}).Lines {
				if l.Result == v1alpha1.CheckFail && slices.Contains([]string{"route", "setup", "policies", "analysis"}, l.Name) {
					failed = append(failed, "Fail "+l.Message)
				}
			}
			expect("check", "Fail", failed, nil)
		})
	}
}

// initSays returns what init prints for the workload web.
func initSays(t *testing.T, objects []string) (string, error) {
	t.Helper()
	ctx, cluster := t.Context(), discoverytest.New(t, objects, discoverytest.FastAPI+strings.ReplaceAll(discoverytest.FastAPI, "web-", "web-primary-"))
	var m *generate.Manifests
	old, err := generate.FindOld(ctx, cluster, webKey)
	if err != nil {
		t.Fatal(err)
	}
	if old != nil {
		m, err = generate.ForOld(ctx, cluster, old, nil, time.Now())
	} else if w, missing := cluster.Workload(ctx, "", webKey); missing != nil {
		t.Fatal(missing)
	} else {
		m, err = generate.For(ctx, cluster, w, nil, time.Now())
	}
	if err != nil {
		return "", err
	}
	text, err := m.YAML()
	return string(text), err
}

// controllerSays reconciles the Rollout web, and returns "refused: " and the cause, or "" if it is accepted.
func controllerSays(t *testing.T, objects []string) string {
	t.Helper()
	builder := fixture.Client().WithStatusSubresource(&v1alpha1.Rollout{}).
		WithIndex(&v1alpha1.Rollout{}, rollout.ReferenceIndex, rollout.IndexReferences).WithIndex(&appsv1.ReplicaSet{}, workload.OwnerIndex, workload.IndexOwners)
	for i, text := range objects {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if o.GetUID() == "" {
			o.SetUID(types.UID(fmt.Sprint(i)))
		}
		builder.WithObjects(o)
	}
	c := builder.Build()
	checker := router.Assumed{Controller: ingress.NGINX, KnowsClass: func(string) bool { return slices.Contains(objects, chartIngress) }}
	routes := router.ByKind{
		Ingresses: &ingress.Provider{Client: c, Live: c, CopyLabels: workload.CopyLabels, Checker: checker},
		Others:    split.New(c, c, router.Parts(c, nil, nil)...),
	}
	if slices.Contains(objects, discoverytest.ALBBinding) {
		routes.ALB = &alb.Provider{Client: c, Live: c}
	}
	r := &rollout.Reconciler{
		Decide: decide.Decide, Cached: c, Live: c, Writer: c, Fleet: c, Workload: workload.New(c, c, c), Routes: routes, Templates: analysis.NewCatalog(c),
		Analyses: silent{}, Pods: silentPods{}, Events: silent{}, Telemetry: silent{}, Hold: v1alpha1.HoldAdmissionPolicy, Term: "a", Now: time.Now,
	}
	var stored v1alpha1.Rollout
	for range 3 {
		r.ReadLive(webKey)
		if _, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: webKey}); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Get(t.Context(), webKey, &stored); err != nil {
		t.Fatal(err)
	}
	ready := meta.FindStatusCondition(stored.Status.Conditions, v1alpha1.ConditionReady)
	if ready == nil {
		t.Fatal("the controller has written no condition Ready")
	}
	if explain.IsRefusal(ready.Reason) {
		return "refused: " + ready.Message
	}
	return ""
}

// silent and silentPods stand for the parts of the controller that only follow a release.
type (
	silent     struct{}
	silentPods struct{ silent }
)

func (silent) Follow(v1alpha1.Key, metrics.Request)                    {}
func (silent) Forget(v1alpha1.Key)                                     {}
func (silent) Answer(v1alpha1.Key) (analysis.Answer, bool)             { return analysis.Answer{}, false }
func (silent) Pass(string, time.Duration)                              {}
func (silent) Effect(string, error)                                    {}
func (silent) ReleaseEnded(string, v1alpha1.ReleaseResult)             {}
func (silent) Set(v1alpha1.Key, telemetry.State)                       {}
func (silent) Eventf(_, _ runtime.Object, _, _, _, _ string, _ ...any) {}
func (silentPods) Follow(v1alpha1.Key, pods.Release)                   {}
func (silentPods) Trouble(v1alpha1.Key) bool                           { return false }
func (silentPods) TellAgain(v1alpha1.Key)                              {}
