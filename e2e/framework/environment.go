package framework

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	eventsv1 "k8s.io/api/events/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

const (
	// ControllerName is the name of the first controller's supervised process.
	ControllerName = "weir"
	// controllerIP is the address of the controller's metrics and health endpoints inside the sandbox.
	controllerIP = "10.0.0.4"
	// PrometheusURL and gatewayURL are addresses inside the sandbox.
	PrometheusURL = "http://10.0.0.2:9090"
	gatewayURL    = "http://10.0.0.3"
	// drainDelay is the shops' capacity.scaleDownDelay. It is just long enough for the gateway to remove
	// the endpoints.
	drainDelay = "2s"
)

// Environment is a sandbox with Weir in it.
type Environment struct {
	*Sandbox
	// Admin has all permissions. GitOps acts as a developer's GitOps tool.
	Admin, GitOps client.WithWatch
	// Hold is how the controller holds new templates.
	Hold v1alpha1.HoldMode
}

// Options configure Weir in an environment.
type Options struct {
	// ControllerArgs are further flags of the controller.
	ControllerArgs []string
	// WithoutMutatingPolicies must be true if the sandbox does not serve MutatingAdmissionPolicy.
	WithoutMutatingPolicies bool
	// WithoutController is true if the caller starts the controller.
	WithoutController bool
	// Installed is true if the caller has already installed Weir. Only the chart's MetricSource is added.
	Installed bool
	// GoldenSignals enables the chart's analysis template for mesh metrics.
	GoldenSignals bool
	// ErrorLimit, such as 1%, makes that template judge by this limit alone. A limit yields a verdict
	// in seconds, while comparing versions takes minutes.
	ErrorLimit string
	// GatewaySignals sets the MetricSource's requestsByService to [GatewayRequests].
	GatewaySignals bool
	// JobGates lets steps run Jobs.
	JobGates bool
	// VersionedConfigMaps lets Rollouts version their ConfigMaps before an upgrade. Today's chart does by default.
	VersionedConfigMaps bool
	// ALB lets Weir write the Ingresses of the AWS Load Balancer Controller.
	ALB bool
	// WithoutCassandra keeps the controller from reconciling CassandraRollouts, so that a test can.
	WithoutCassandra bool
	// Namespaces lists the namespaces to create and watch. If it is empty, Weir watches all namespaces.
	Namespaces []string
	// RemoteReaderNamespaces lists the namespaces that other clusters may read. They are created.
	RemoteReaderNamespaces []string
}

// values returns the chart values for the options. Only the address of Prometheus is always set.
func (o Options) values() map[string]any {
	source := map[string]any{"create": true, "url": PrometheusURL}
	values := map[string]any{"metricSource": source}
	if o.GatewaySignals {
		r := GatewayRequests()
		source["requestsByService"] = map[string]any{
			"total": string(r.Total), "failed": string(r.Failed), "refused": string(r.Refused), "duration": string(r.Duration),
			"serviceLabel": r.ServiceLabel, "namespaceLabel": r.NamespaceLabel,
		}
	}
	if len(o.Namespaces) > 0 {
		values["watchNamespaces"] = listValue(o.Namespaces)
	}
	if len(o.RemoteReaderNamespaces) > 0 {
		values["remoteReader"] = map[string]any{"namespaces": listValue(o.RemoteReaderNamespaces)}
	}
	if o.GoldenSignals {
		signals := map[string]any{"create": true}
		if o.ErrorLimit != "" {
			signals["maxErrorRatio"], signals["latencyRole"] = o.ErrorLimit, "Advisory"
		}
		values["analysisTemplates"] = map[string]any{"goldenSignals": signals}
	}
	if o.JobGates {
		values["jobGates"] = map[string]any{"enabled": true}
	}
	if o.ALB {
		values["alb"] = true
	}
	if o.WithoutCassandra {
		values["cassandra"] = map[string]any{"enabled": false}
		values["statefulSets"] = map[string]any{"enabled": true}
	}
	return values
}

// listValue returns a list in the form that Helm validates.
func listValue(items []string) (list []any) {
	for _, item := range items {
		list = append(list, item)
	}
	return list
}

// GatewayRequests returns the requestsByService for the sandbox's gateway.
func GatewayRequests() *v1alpha1.ServiceRequests {
	const total = "sandbox_gateway_requests_total"
	return &v1alpha1.ServiceRequests{
		Total: total, Failed: total + `{code=~"5..|499|0"}`, Refused: total + `{code=~"4..",code!="499"}`,
		Duration: "sandbox_gateway_request_duration_seconds", ServiceLabel: "service", NamespaceLabel: "namespace",
	}
}

// Scheme returns a scheme with every kind that the suites use.
func Scheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, rbacv1.AddToScheme, discoveryv1.AddToScheme, eventsv1.AddToScheme, policyv1.AddToScheme,
		autoscalingv2.AddToScheme, authorizationv1.AddToScheme, networkingv1.AddToScheme, gatewayv1.Install, v1alpha1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			panic(err) // Registering a kind twice is a programming error.
		}
	}
	return scheme
}

// NewEnvironment installs the chart into a sandbox and starts the controller there.
func NewEnvironment(ctx context.Context, s *Sandbox, opts Options) (*Environment, error) {
	// Keep library logs out of the output and the measurements.
	log.SetLogger(logr.Discard())
	e := &Environment{Sandbox: s}
	for user, c := range map[User]*client.WithWatch{Admin: &e.Admin, GitOps: &e.GitOps} {
		watcher, err := e.client(user)
		if err != nil {
			return nil, err
		}
		*c = watcher
	}
	e.Hold = v1alpha1.HoldAdmissionPolicy
	if opts.WithoutMutatingPolicies {
		e.Hold = v1alpha1.HoldPaused
	}
	for _, name := range slices.Concat(opts.Namespaces, opts.RemoteReaderNamespaces) {
		if _, err := e.NewNamespace(ctx, name); err != nil {
			return nil, err
		}
	}
	for _, name := range opts.Namespaces {
		opts.ControllerArgs = append(opts.ControllerArgs, "--namespace="+name)
	}
	if opts.JobGates {
		opts.ControllerArgs = append(opts.ControllerArgs, "--job-gates")
	}
	if opts.ALB {
		opts.ControllerArgs = append(opts.ControllerArgs, "--alb")
	}
	var err error
	if opts.Installed {
		err = chart.ApplyKind(ctx, e.Admin, "MetricSource", opts.values())
	} else {
		err = chart.Install(ctx, e.Admin, chart.InstallOptions{WithoutController: true, Values: opts.values()})
	}
	if err != nil {
		return nil, fmt.Errorf("cannot install the chart: %w", err)
	}
	if opts.WithoutController {
		return e, nil
	}
	return e, e.StartController(ctx, ControllerName, opts.ControllerArgs...)
}

// client returns a client with watch support for a user.
func (e *Environment) client(user User) (client.WithWatch, error) {
	config, err := e.Config(user)
	if err != nil {
		return nil, err
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: Scheme()})
	if err != nil {
		return nil, fmt.Errorf("cannot make a client for %s: %w", user, err)
	}
	return c, nil
}

// StartController starts a controller as a supervised process with the given name. It does not wait for
// the controller to be ready.
func (e *Environment) StartController(ctx context.Context, name string, args ...string) error {
	binary, err := Binary("weir")
	if err != nil {
		return err
	}
	command := append([]string{
		"start", e.Process(name), "--", binary, "controller",
		"--kubeconfig", filepath.Join(e.Dir, "kubeconfigs", "weir.yaml"),
		"--hold", string(e.Hold),
		"--leader-election-namespace", chart.Namespace,
		"--metrics-bind-address", controllerIP + ":8080",
		"--health-probe-bind-address", controllerIP + ":8081",
	}, args...)
	if e.prefix != "" { // The ports belong to the first cluster's controller.
		command = append(command, "--metrics-bind-address=0", "--health-probe-bind-address=0")
	}
	if _, err := e.Run(ctx, command...); err != nil {
		return fmt.Errorf("cannot start the controller: %w", err)
	}
	return nil
}

// ControllerLog returns the controller's log output.
func (e *Environment) ControllerLog(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	out, err := e.Run(ctx, "logs", e.Process(ControllerName))
	if err != nil {
		return err.Error()
	}
	return out
}
