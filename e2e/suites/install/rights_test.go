// Package install checks that the controller has exactly the permissions that it uses. It runs every
// kind of release and compares the audit log with the chart's roles, both cluster-wide and namespaced.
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

// Namespaces of the scenarios.
const routed, grpc, native, volume, stranger, switched = "routed", "grpc", "native", "volume", "stranger", "switched"

func namespaces() []string { return []string{routed, grpc, native, volume, stranger, switched} }

// unused returns the rights that no scenario uses, each with the reason for granting it.
func unused() map[audit.Right]string {
	const kept = "used for configuration that belongs to a version: suites/configmaps keeps some with these roles"
	const (
		linkerd  = "used if the cluster serves Linkerd's kinds, which it does not here"
		istio    = "used if the cluster serves Istio's kinds, which it does not here"
		stateful = "used if a Rollout names a StatefulSet: suites/statefulset releases some with these roles"
		ring     = "used if there is a CassandraRollout: suites/cassandra restarts a ring with these roles"
	)
	rights := map[audit.Right]string{
		"update weir.dev/rollouts/finalizers":            "used by the plugin OwnerReferencesPermissionEnforcement, which is off here",
		"list elbv2.k8s.aws/targetgroupbindings":         "used if the cluster serves that kind: suites/release does so with these roles",
		"list autoscaling.k8s.io/verticalpodautoscalers": "used if the cluster serves that kind: suites/release does so with these roles",
		"get linkerd.io/serviceprofiles":                 linkerd,
		"list linkerd.io/serviceprofiles":                linkerd,
		"watch linkerd.io/serviceprofiles":               linkerd,
		"patch linkerd.io/serviceprofiles":               linkerd,
		"get networking.istio.io/virtualservices":        istio,
		"list networking.istio.io/virtualservices":       istio,
		"watch networking.istio.io/virtualservices":      istio,
		"patch networking.istio.io/virtualservices":      istio,
		"list security.istio.io/authorizationpolicies":   istio,
		"watch security.istio.io/authorizationpolicies":  istio,
		"list security.istio.io/requestauthentications":  istio,
		"watch security.istio.io/requestauthentications": istio,
		"list extensions.istio.io/wasmplugins":           istio,
		"watch extensions.istio.io/wasmplugins":          istio,
		"list extensions.istio.io/trafficextensions":     istio,
		"watch extensions.istio.io/trafficextensions":    istio,
		"get weir.dev/cassandrarollouts":                 ring,
		"patch weir.dev/cassandrarollouts":               ring,
		"update weir.dev/cassandrarollouts/status":       ring,
		"get apps/statefulsets":                          ring,
		"patch apps/statefulsets":                        ring,
		"patch apps/statefulsets/status":                 ring,
		"get apps/controllerrevisions":                   ring,
		"list apps/controllerrevisions":                  stateful,
		"create apps/controllerrevisions":                stateful,
		"delete apps/controllerrevisions":                stateful,
		"delete weir.dev/approvals":                      "used after the retention period: suites/basics prunes some with these roles",
		"patch pods":                                     ring,
		"delete pods":                                    ring,
		"get weir.dev/remoteclusters":                    ring,
		"update weir.dev/remoteclusters/status":          ring,
		"list control.k8ssandra.io/cassandratasks":       ring,
		"list keda.sh/scaledobjects":                     "used if the cluster serves that kind: suites/capacity does so with these roles",
		"patch policy/poddisruptionbudgets/status":       "used if a release loosens a budget: suites/capacity has some, with these roles",
		"get configmaps":                                 kept,
		"create configmaps":                              kept,
		"delete configmaps":                              kept,
		"create secrets":                                 kept,
		"create weir.dev/configindexes":                  kept,
		"patch weir.dev/configindexes":                   kept,
		"delete weir.dev/configindexes":                  kept,
		"get nodes":                                      ring,
		"create pods/eviction":                           "used in a restart: suites/outages does one with these roles",
	}
	for group, resources := range policyKinds() {
		for resource := range strings.FieldsSeq(resources) {
			for _, verb := range []string{"list", "watch"} {
				rights[audit.Right(verb+" "+group+"/"+resource)] = "used if the cluster serves that kind: suites/policies installs some"
			}
		}
	}
	return rights
}

// policyKinds returns the kinds of policy that the chart lets Weir read, by API group.
func policyKinds() map[string]string {
	return map[string]string{
		"gateway.networking.k8s.io":   "backendtlspolicies backendlbpolicies",
		"gateway.networking.x-k8s.io": "xbackendtrafficpolicies",
		"gateway.envoyproxy.io":       "securitypolicies backendtrafficpolicies clienttrafficpolicies envoyextensionpolicies envoypatchpolicies",
		"gateway.kgateway.dev":        "trafficpolicies backendconfigpolicies httplistenerpolicies listenerpolicies",
		"gateway.nginx.org": "upstreamsettingspolicies clientsettingspolicies proxysettingspolicies observabilitypolicies " +
			"ratelimitpolicies snippetspolicies wafpolicies",
		"networking.gke.io": "healthcheckpolicies gcpbackendpolicies gcpgatewaypolicies gcpsessionaffinitypolicies " +
			"gcptrafficdistributionpolicies gcpauthzpolicies gcpclienttlspolicies gcpservertlspolicies " +
			"gcproutingextensions gcptrafficextensions gcpedgeextensions lbpolicies",
		"agentgateway.dev":               "agentgatewaypolicies",
		"apisix.apache.org":              "backendtrafficpolicies httproutepolicies l4routepolicies",
		"kuadrant.io":                    "authpolicies ratelimitpolicies tokenratelimitpolicies dnspolicies tlspolicies",
		"extensions.kuadrant.io":         "oidcpolicies planpolicies telemetrypolicies",
		"gateway.k8s.aws":                "targetgroupconfigurations",
		"application-networking.k8s.aws": "targetgrouppolicies iamauthpolicies accesslogpolicies vpcassociationpolicies",
		"alb.networking.azure.io": "healthcheckpolicy backendtlspolicies backendloadbalancingpolicy frontendtlspolicies routepolicies " +
			"webapplicationfirewallpolicy",
		"networking.istio.io": "destinationrules envoyfilters",
	}
}

// occasional returns the rights that only some runs use.
func occasional() map[audit.Right]string {
	const informer = "an informer lists where it cannot stream: before Kubernetes 1.34, and after an error"
	return map[audit.Right]string{
		"list weir.dev/rollouts":                 informer,
		"list weir.dev/analysistemplates":        informer,
		"list weir.dev/clusteranalysistemplates": informer,
		"list weir.dev/rolloutclasses":           informer,
		"list weir.dev/freezes":                  informer,
		"list policy/poddisruptionbudgets":       informer,
		"list namespaces":                        informer,
		"list weir.dev/metricsources":            informer,
		"get namespaces":                         "read if the cache does not have a Namespace yet",
		"list events":                            "read for a canary pod that fails, or is slow to start",
		"get services":                           "read if the Services that a decision has listed are outdated at its write",
		"patch events.k8s.io/events":             "an event that comes again is written as a series",
	}
}

// TestEverywhere checks the permissions of the default, cluster-wide installation.
func TestEverywhere(t *testing.T) {
	sandbox := audited(t, "rights")
	w, err := framework.NewEnvironment(t.Context(), sandbox, framework.Options{})
	framework.Must(t, err)
	for _, name := range namespaces() {
		_, err := w.NewNamespace(t.Context(), name)
		framework.Must(t, err)
	}
	runScenarios(t, w)
	used, refused := requestedRights(t, sandbox)
	compare(t, granted(t, nil), used, refused)
}

// TestNamespaces checks that a namespaced installation works with permissions in its namespaces only,
// and ignores other namespaces. Job gates are enabled.
func TestNamespaces(t *testing.T) {
	sandbox := audited(t, "rights-namespaces")
	w, err := framework.NewEnvironment(t.Context(), sandbox, framework.Options{Namespaces: append(namespaces(), smoke), JobGates: true})
	framework.Must(t, err)
	outside, err := w.NewShop(t.Context(), "outside", framework.ShopOptions{Replicas: 1, Native: true})
	framework.Must(t, err)
	framework.Must(t, outside.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{}))
	t.Run(smoke, func(t *testing.T) { smokeScenario(w.FixtureIn(t, smoke)) })
	runScenarios(t, w)
	used, refused := requestedRights(t, sandbox)
	compare(t, granted(t, map[string]any{"watchNamespaces": []any{routed}, "jobGates": map[string]any{"enabled": true}}), used, refused)

	r, err := outside.Rollout(t.Context())
	framework.Must(t, err)
	d, err := outside.Deployment(t.Context())
	framework.Must(t, err)
	if r.Status.ObservedGeneration != 0 || d.Labels[v1alpha1.RolloutLabel] != "" {
		t.Errorf("Weir has a hand in a namespace that it was not given: %+v, labels %v", r.Status, d.Labels)
	}
}

// runScenarios runs releases that together exercise the controller's permissions.
func runScenarios(t *testing.T, w *framework.Environment) {
	t.Helper()
	securedSource(t, w)
	t.Run("stories", func(t *testing.T) {
		for name, story := range map[string]func(*framework.Fixture){
			routed: routedScenario, grpc: grpcScenario, native: nativeScenario, volume: volumeScenario, stranger: unrelatedPodScenario, switched: switchedScenario,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				story(w.FixtureIn(t, name))
			})
		}
	})
	if t.Failed() { // Unfinished scenarios would make rights appear unused.
		t.FailNow()
	}
}

// securedSource creates a MetricSource whose Secret the controller must read.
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

// routedScenario promotes a version by analysis and approval, rolls back another by metrics, and deletes
// the Rollout.
func routedScenario(f *framework.Fixture) {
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
	f.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	f.Weir(0, framework.Admin, "approve", framework.Name, "leads")
	f.Await("the promotion", framework.Promoted(1))

	f.Push("v3", map[string]string{"ERROR_RATE": "0.5"})
	f.Await("the rollback", framework.RolledBack(2))
	deleteRollout(f)
}

// grpcScenario releases through a GRPCRoute.
func grpcScenario(f *framework.Fixture) {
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

// nativeScenario releases without a route, with the steps of a class and after a Freeze. It deletes the
// Rollout mid-release.
func nativeScenario(f *framework.Fixture) {
	f.Create(&v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: native}, Spec: v1alpha1.RolloutClassSpec{
		Defaults: v1alpha1.RolloutDefaults{Steps: framework.HeldSteps(50)}, Policy: v1alpha1.RolloutPolicy{MaxConcurrentReleases: 1},
	}})
	f.MustKubectl(framework.Admin, "", "label", "namespace", native, v1alpha1.RolloutClassLabel+"="+native)
	f.Weir(0, framework.Admin, "freeze", "sale", "--for", "1h", "--reason", "peak sales")
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 2})
	f.Manage(v1alpha1.RolloutSpec{})
	f.Push("v2", nil)
	f.Await("the class and the Freeze", func(r *v1alpha1.Rollout) bool {
		return r.Status.Class.Name == native && framework.State(r) == v1alpha1.ReasonFrozen
	})
	f.Weir(0, framework.Admin, "expedite", framework.Name)
	f.Await("the first step", framework.AtStep(0))
	deleteRollout(f)
}

// switchedScenario releases by switching a Service that has no route.
func switchedScenario(f *framework.Fixture) {
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1})
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}}, Steps: []v1alpha1.Step{framework.Hold(100, "1s")},
	})
	f.Push("v2", nil)
	f.Await("the promotion", framework.Promoted(1))
}

// volumeScenario makes Weir look up a volume that only one node can mount.
func volumeScenario(f *framework.Fixture) {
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
	// Weir rechecks a Deployment when it is held, which requires the label.
	f.Must(f.AwaitDeployment(t.Context(), "the label", func(d *appsv1.Deployment) bool { return d.Labels[v1alpha1.RolloutLabel] != "" }))
	f.MustKubectl(framework.Admin, "", "patch", "deployment", framework.Name, "-p",
		`{"spec": {"template": {"spec": {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}}}}`)
	f.Await("the volume to be refused", framework.InState(v1alpha1.ReasonUnsupported))
}

// unrelatedPodScenario makes Weir look up an unrelated pod behind the Service, and a Gateway that has not
// reported on the route.
func unrelatedPodScenario(f *framework.Fixture) {
	t := f.T
	f.Deploy(framework.ShopOptions{Replicas: 1, Deployment: func(d *appsv1.Deployment) {
		d.Spec.Selector.MatchLabels = map[string]string{"app": framework.Name, "part": "web"}
		d.Spec.Template.Labels = d.Spec.Selector.MatchLabels
	}})
	d, err := f.Deployment(t.Context())
	f.Must(err)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.Namespace, Name: stranger, Labels: framework.Labels()}, Spec: d.Spec.Template.Spec}
	f.Create(pod)
	// Weir finds unrelated pods in the EndpointSlices, which it does not watch between releases.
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

// deleteRollout deletes the Rollout and waits until Weir has removed its finalizer.
func deleteRollout(f *framework.Fixture) {
	f.T.Helper()
	r := &v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)}
	f.Delete(r)
	f.AwaitGone(r)
	f.Get(framework.Name, &appsv1.Deployment{})
}
