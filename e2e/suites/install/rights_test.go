// Package install proves that the controller has the rights that it uses and no
// others: it runs releases of every kind, and compares the API server's audit log
// with the chart's roles, in both modes of the chart.
package install

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// namespaces of the stories.
const routed, grpc, native, volume, stranger, switched = "routed", "grpc", "native", "volume", "stranger", "switched"

// namespaces are all of them.
func namespaces() []string { return []string{routed, grpc, native, volume, stranger, switched} }

// unused rights, with the reason why they are granted all the same.
func unused() map[audit.Right]string {
	const (
		linkerd = "asked for where the cluster serves Linkerd's kinds, which it does not here"
		istio   = "asked for where the cluster serves Istio's kinds, which it does not here"
		ring    = "asked for where there is a CassandraRollout: suites/cassandra restarts a ring with these roles"
	)
	return map[audit.Right]string{
		"update weir.dev/rollouts/finalizers":               "asked for by the plugin OwnerReferencesPermissionEnforcement, which is off here",
		"list gateway.networking.k8s.io/backendtlspolicies": "asked for where the cluster serves that kind, which it does not here",
		"list elbv2.k8s.aws/targetgroupbindings":            "asked for where the cluster serves that kind: suites/release does so with these roles",
		"list autoscaling.k8s.io/verticalpodautoscalers":    "asked for where the cluster serves that kind: suites/release does so with these roles",
		"list networking.gke.io/healthcheckpolicies":        "asked for where GKE serves a route",
		"list networking.gke.io/gcpbackendpolicies":         "asked for where GKE serves a route",
		"list gateway.k8s.aws/targetgroupconfigurations":    "asked for where AWS serves a route",
		"get linkerd.io/serviceprofiles":                    linkerd,
		"list linkerd.io/serviceprofiles":                   linkerd,
		"watch linkerd.io/serviceprofiles":                  linkerd,
		"patch linkerd.io/serviceprofiles":                  linkerd,
		"get networking.istio.io/virtualservices":           istio,
		"list networking.istio.io/virtualservices":          istio,
		"watch networking.istio.io/virtualservices":         istio,
		"patch networking.istio.io/virtualservices":         istio,
		"list networking.istio.io/destinationrules":         istio,
		"get weir.dev/cassandrarollouts":                    ring,
		"patch weir.dev/cassandrarollouts":                  ring,
		"update weir.dev/cassandrarollouts/status":          ring,
		"get apps/statefulsets":                             ring,
		"patch apps/statefulsets":                           ring,
		"patch apps/statefulsets/status":                    ring,
		"get apps/controllerrevisions":                      ring,
		"patch pods":                                        ring,
		"delete pods":                                       ring,
		"get namespaces":                                    "asked for where a source selects namespaces: suites/analysis does so with these roles",
		"get weir.dev/remoteclusters":                       ring,
		"update weir.dev/remoteclusters/status":             ring,
		"list control.k8ssandra.io/cassandratasks":          ring,
		"get nodes":            ring,
		"create pods/eviction": "asked for in a restart: suites/outages does one with these roles",
		"get gateway.networking.k8s.io/gatewayclasses": "asked for where two controllers have answered for a Gateway",
	}
}

// occasional are the rights that one run uses and another does not.
func occasional() map[audit.Right]string {
	const informer = "an informer lists where it cannot stream: before Kubernetes 1.34, and after an error"
	return map[audit.Right]string{
		"list weir.dev/rollouts":                 informer,
		"list weir.dev/analysistemplates":        informer,
		"list weir.dev/clusteranalysistemplates": informer,
		"list weir.dev/metricsources":            informer,
		"list events":                            "read for a canary pod that fails, or is slow to start",
		"patch events.k8s.io/events":             "an event that comes again is written as a series",
	}
}

// TestEverywhere is the chart as it comes.
func TestEverywhere(t *testing.T) {
	sandbox := audited(t, "rights")
	w, err := framework.NewEnvironment(t.Context(), sandbox, framework.Options{})
	framework.Must(t, err)
	for _, name := range namespaces() {
		_, err := w.NewNamespace(t.Context(), name)
		framework.Must(t, err)
	}
	stories(t, w)
	used, refused := asked(t, sandbox)
	compare(t, granted(t, nil), used, refused)
}

// TestNamespaces is the chart for some namespaces, in which everything works with
// rights there alone, and outside of which Weir does nothing. Smoke tests are enabled.
func TestNamespaces(t *testing.T) {
	sandbox := audited(t, "rights-namespaces")
	w, err := framework.NewEnvironment(t.Context(), sandbox, framework.Options{Namespaces: append(namespaces(), smoke), JobGates: true})
	framework.Must(t, err)
	outside, err := w.NewShop(t.Context(), "outside", framework.ShopOptions{Replicas: 1, Native: true})
	framework.Must(t, err)
	framework.Must(t, outside.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{}))
	t.Run(smoke, func(t *testing.T) { smokeStory(w.FixtureIn(t, smoke)) })
	stories(t, w)
	used, refused := asked(t, sandbox)
	compare(t, granted(t, map[string]any{"watchNamespaces": []any{routed}, "jobGates": map[string]any{"enabled": true}}), used, refused)

	r, err := outside.Rollout(t.Context())
	framework.Must(t, err)
	d, err := outside.Deployment(t.Context())
	framework.Must(t, err)
	if r.Status.ObservedGeneration != 0 || d.Labels[v1alpha1.RolloutLabel] != "" {
		t.Errorf("Weir has a hand in a namespace that it was not given: %+v, labels %v", r.Status, d.Labels)
	}
}

// stories are releases that between them use what the controller can do.
func stories(t *testing.T, w *framework.Environment) {
	t.Helper()
	securedSource(t, w)
	t.Run("stories", func(t *testing.T) {
		for name, story := range map[string]func(*framework.Fixture){
			routed: routedStory, grpc: grpcStory, native: nativeStory, volume: volumeStory, stranger: strangerStory, switched: switchedStory,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				story(w.FixtureIn(t, name))
			})
		}
	})
	if t.Failed() { // What did not run used no rights.
		t.FailNow()
	}
}

// securedSource is a MetricSource whose Secret the controller has to read.
func securedSource(t *testing.T, w *framework.Environment) {
	t.Helper()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "prometheus"},
		StringData: map[string]string{"config.yaml": "bearer_token: secret\n"},
	}
	source := &v1alpha1.MetricSource{
		ObjectMeta: metav1.ObjectMeta{Name: "secured"},
		Spec: v1alpha1.MetricSourceSpec{Type: "Prometheus", Prometheus: &v1alpha1.PrometheusSource{
			URL: "http://10.0.0.2:9090", HTTPConfigSecretRef: &v1alpha1.SecretReference{Name: secret.Name},
		}},
	}
	framework.Must(t, w.Admin.Create(t.Context(), secret))
	framework.Must(t, w.Admin.Create(t.Context(), source))
}

// routedStory has a promotion by analysis and approval, a rollback by metrics, and a
// Rollout that is deleted after it.
func routedStory(f *framework.Fixture) {
	f.Deploy(framework.ShopOptions{})
	f.Create(&policyv1.PodDisruptionBudget{
		ObjectMeta: f.Meta(framework.Name),
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: framework.Labels()}},
	})
	f.LoadGateway(60)
	analysis := f.ErrorAnalysis()
	var template v1alpha1.AnalysisTemplate
	f.Get("errors", &template)
	f.Create(&v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "errors"}, Spec: template.Spec})
	analysis.TemplateRefs = append(analysis.TemplateRefs, v1alpha1.TemplateReference{Kind: "ClusterAnalysisTemplate", Name: "errors"})
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "leads"}}}
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(20), step, framework.Hold(100, "1s")},
	})
	f.Push("v2", nil)
	f.Await("the question", framework.InState(v1alpha1.ReasonWaitingForApproval))
	f.Weir(0, framework.Admin, "approve", framework.Name, "leads")
	f.Await("the promotion", framework.Promoted(1))

	f.Push("v3", map[string]string{"ERROR_RATE": "0.5"})
	f.Await("the rollback", framework.RolledBack(2))
	deleteRollout(f)
}

// grpcStory has a GRPCRoute.
func grpcStory(f *framework.Fixture) {
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 2})
	f.Create(&gatewayv1.GRPCRoute{
		ObjectMeta: f.Meta(framework.Name),
		Spec: gatewayv1.GRPCRouteSpec{
			CommonRouteSpec: gatewayv1.CommonRouteSpec{
				ParentRefs: []gatewayv1.ParentReference{{Namespace: ptr.To(gatewayv1.Namespace("default")), Name: "sandbox"}},
			},
			Hostnames: []gatewayv1.Hostname{gatewayv1.Hostname(f.Host())},
			Rules: []gatewayv1.GRPCRouteRule{{BackendRefs: []gatewayv1.GRPCBackendRef{{BackendRef: gatewayv1.BackendRef{
				BackendObjectReference: gatewayv1.BackendObjectReference{Name: framework.Name, Port: ptr.To[gatewayv1.PortNumber](80)},
			}}}}},
		},
	})
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "GRPCRoute", Name: framework.Name}}},
		Steps:   []v1alpha1.Step{framework.Hold(50, "1s"), framework.Hold(100, "1s")},
	})
	f.Push("v2", nil)
	f.Await("the promotion", framework.Promoted(1))
}

// nativeStory has no route, and a Rollout that is deleted in mid-release.
func nativeStory(f *framework.Fixture) {
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 2})
	f.Manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1h")}})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	deleteRollout(f)
}

// switchedStory has a Service without a route.
func switchedStory(f *framework.Fixture) {
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1})
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}}, Steps: []v1alpha1.Step{framework.Hold(100, "1s")},
	})
	f.Push("v2", nil)
	f.Await("the promotion", framework.Promoted(1))
}

// volumeStory has a volume that one node alone can mount, which Weir has to look up.
func volumeStory(f *framework.Fixture) {
	t := f.T
	f.Create(&corev1.PersistentVolumeClaim{
		ObjectMeta: f.Meta("data"),
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		},
	})
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{}))
	manifests, err := f.Manifests("v1", false)
	f.Must(err)
	f.MustKubectl(framework.Admin, manifests, "apply", "-f", "-")
	// What is held is looked at anew, and a Deployment is held once it has the label.
	f.Must(f.AwaitDeployment(t.Context(), "the label", func(d *appsv1.Deployment) bool { return d.Labels[v1alpha1.RolloutLabel] != "" }))
	f.MustKubectl(framework.Admin, "", "patch", "deployment", framework.Name, "-p",
		`{"spec": {"template": {"spec": {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}}}}`)
	f.Await("the volume to be refused", framework.InState(v1alpha1.ReasonUnsupported))
}

// strangerStory has a pod behind the Service that is none of the workload's, and a
// Gateway that has not reported on the route: Weir has to look both up.
func strangerStory(f *framework.Fixture) {
	t := f.T
	f.Deploy(framework.ShopOptions{Replicas: 1, Deployment: func(d *appsv1.Deployment) {
		d.Spec.Selector.MatchLabels = map[string]string{"app": framework.Name, "part": "web"}
		d.Spec.Template.Labels = d.Spec.Selector.MatchLabels
	}})
	d, err := f.Deployment(t.Context())
	f.Must(err)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.Namespace, Name: stranger, Labels: framework.Labels()}, Spec: d.Spec.Template.Spec}
	f.Create(pod)
	// Weir finds strangers in the EndpointSlices, and between releases it does not watch those.
	f.Eventually("the stranger to serve", func(ctx context.Context) error {
		pods, err := f.ReadyEndpoints(ctx, framework.Name)
		if err == nil && !slices.Contains(pods, stranger) {
			err = fmt.Errorf("the Service has %v", pods)
		}
		return err
	})
	route := &gatewayv1.HTTPRoute{ObjectMeta: f.Meta(framework.Name)}
	f.Must(framework.Edit(t.Context(), f.Admin, route, func(r *gatewayv1.HTTPRoute) {
		r.Spec.ParentRefs = append(r.Spec.ParentRefs, gatewayv1.ParentReference{Name: "nowhere"})
	}))
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Traffic: framework.RouteRefs()}))
	f.Await("the stranger to be named", func(r *v1alpha1.Rollout) bool { return strings.Contains(framework.Message(r), stranger) })
}

// deleteRollout deletes the Rollout and waits until Weir has let it go.
func deleteRollout(f *framework.Fixture) {
	f.T.Helper()
	r := &v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)}
	f.Delete(r)
	f.AwaitGone(r)
	f.Get(framework.Name, &appsv1.Deployment{})
}
