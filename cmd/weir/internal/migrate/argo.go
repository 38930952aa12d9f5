package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
)

// argo converts all of an Argo Rollout but its steps and analyses.
func (c *Conversion) argo(spec *field) error {
	status := c.root.at("status")
	if phase := status.at("phase").text(); phase != "Healthy" && phase != "Paused" || status.at("stableRS").text() != status.at("currentPodHash").text() ||
		status.at("observedGeneration").text() != fmt.Sprint(c.old.GetGeneration()) {
		return c.unsettled("status.phase is " + phase)
	}
	c.Serving, c.Spec.Paused = c.old.GetName(), spec.at("paused").isTrue()
	spec.skip("restartAt", "analysis") // Weir keeps no AnalysisRuns.
	c.lose(spec.at("rollbackWindow"), "to let a revert skip the steps, set spec.expedite.revertsWithin")
	for _, key := range c.root.at("metadata", "annotations").keys() {
		if strings.HasPrefix(key, "notifications.argoproj.io/") {
			c.lose(c.root.at("metadata", "annotations", key), useChannel)
		}
	}
	strategy := spec.at("strategy", "blueGreen")
	if strategy.isSet() {
		active := strategy.at("activeService").text()
		c.switchService(active)
		c.addPreview(active, strategy.at("previewService").text())
	} else {
		strategy = spec.at("strategy", "canary")
		c.argoTraffic(strategy)
	}
	for _, key := range []string{"dynamicStableScale", "maxSurge", "maxUnavailable"} {
		c.lose(strategy.at(key), "a release needs room for twice the pods, unless you set spec.capacity (docs/workloads/capacity.md)")
	}
	for _, key := range roleFields {
		c.lose(strategy.at(key), "no pod will get these labels and annotations, and a Service that selects them loses all its pods: remove them from every selector first")
	}
	if delay := strategy.at("abortScaleDownDelaySeconds"); delay.number(0) > 0 {
		c.Spec.Capacity = &v1alpha1.Capacity{ScaleDownDelay: duration(seconds(delay.number(0)))}
	} else {
		c.lose(delay, "to keep the pods of a failed version, set spec.onFailure to Hold")
	}
	if !spec.at("workloadRef").isSet() {
		return c.argoDeployment(spec)
	}
	d, err := c.get(deployment, c.old.GetNamespace(), c.Spec.WorkloadRef.Name)
	if err != nil {
		return err
	}
	if status.at("workloadObservedGeneration").text() != fmt.Sprint(d.GetGeneration()) {
		return c.unsettled("it has not seen the last change of Deployment " + d.GetName())
	}
	spec.skip("selector", "template") // Argo Rollouts writes an empty template.
	c.change("Deployment %s needs the %d replicas of %s: scale it when the steps say so", c.Spec.WorkloadRef.Name, spec.at("replicas").number(1), c)
	c.lose(spec.at("minReadySeconds"), "set it in the Deployment")
	return nil
}

// roleFields are the fields of a strategy that label the pods of one version.
var roleFields = []string{"canaryMetadata", "stableMetadata", "previewMetadata", "activeMetadata"}

const useChannel = "use a Channel (docs/operate/notifications.md)"

// argoDeployment sets the Deployment for a Rollout that has its own pod template.
func (c *Conversion) argoDeployment(spec *field) error {
	shared := map[string]any{}
	for _, key := range []string{"replicas", "selector", "template", "minReadySeconds", "progressDeadlineSeconds", "revisionHistoryLimit"} {
		shared[key] = spec.at(key).take()
	}
	d := &appsv1.Deployment{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(shared, &d.Spec, true); err != nil {
		return fmt.Errorf("cannot write a Deployment for %s: %w", c, err)
	}
	if limit := d.Spec.RevisionHistoryLimit; limit != nil && *limit == 0 {
		*limit = 1
		c.lose(spec.at("revisionHistoryLimit"), "Weir needs at least 1")
	}
	d.Namespace, d.Name, d.Labels, d.Annotations = c.old.GetNamespace(), c.old.GetName(), c.old.GetLabels(), c.old.GetAnnotations()
	for _, m := range []map[string]string{d.Labels, d.Annotations} {
		maps.DeleteFunc(m, func(key, _ string) bool {
			return isOldKey(key) || strings.Contains(key, "notifications.argoproj.io") || key == "argocd.argoproj.io/tracking-id"
		})
	}
	c.Deployment = d
	return nil
}

// LeaveReplicasTo removes the replicas from the Deployment if one of the autoscalers targets the old object. Every
// apply would otherwise undo its work.
func (c *Conversion) LeaveReplicasTo(autoscalers []unstructured.Unstructured) {
	for _, a := range autoscalers {
		if ref := fieldsOf(&a).at("spec", "scaleTargetRef"); c.Deployment != nil && ref.at("kind").text() == c.old.GetKind() && ref.at("name").text() == c.old.GetName() {
			c.Deployment.Spec.Replicas = nil
			c.change("the Deployment leaves its replicas to %s %s, and starts with one pod: scale it when the steps say so", a.GetKind(), a.GetName())
		}
	}
}

// argoTraffic converts the Services and routes of a canary strategy.
func (c *Conversion) argoTraffic(canary *field) {
	routing := canary.at("trafficRouting")
	if !routing.isSet() { // All Services then lead to both versions.
		c.lose(canary.at("stableService"), "this Service will also lead to the canary: to prevent that, name only the other Services in spec.traffic.serviceRefs")
		c.lose(canary.at("canaryService"), "for a Service that leads only to the canary, set spec.traffic.previewServiceName")
		c.services[canary.at("canaryService").text()] = ""
		return
	}
	routing.skip("managedRoutes")
	stable := cmp.Or(canary.at("stableService").text(), canary.at("pingPong", "pingService").text())
	old := canary.at("canaryService").text()
	c.services[old] = ""
	if refs := c.argoRoutes(routing); len(refs) > 0 {
		c.Spec.Traffic, c.services[old] = &v1alpha1.Traffic{RouteRefs: refs}, workload.CanaryServiceName(stable)
	} else if stable != "" {
		c.switchService(stable)
	}
}

// argoRoutes returns the routes of the first router that Weir supports. A Rollout has only one provider.
func (c *Conversion) argoRoutes(routing *field) (refs []v1alpha1.RouteReference) {
	add := func(kind string, f *field, name, namespace string, rules ...string) {
		if namespace != "" && namespace != c.old.GetNamespace() {
			c.lose(f, "Weir splits only routes in the workload's namespace")
		} else {
			refs = append(refs, v1alpha1.RouteReference{Kind: kind, Name: name, RuleNames: rules})
		}
	}
	switch gateway, istio := routing.at("plugins", "argoproj-labs/gatewayAPI"), routing.at("istio"); {
	case gateway.isSet():
		for _, kind := range [][2]string{{"HTTPRoute", "httpRoute"}, {"GRPCRoute", "grpcRoute"}} {
			for _, f := range gateway.oneOrMore(kind[1], kind[1]+"s") {
				add(kind[0], f, cmp.Or(f.text(), f.at("name").text()), gateway.at("namespace").text())
			}
		}
	case istio.isSet():
		for _, f := range istio.oneOrMore("virtualService", "virtualServices") {
			var rules []string
			for _, rule := range f.at("routes").items() {
				rules = append(rules, rule.text())
			}
			parts := strings.Split(f.at("name").text()+".", ".")
			add(virtualService.Kind, f, parts[0], parts[1], rules...)
		}
		if rule := istio.at("destinationRule"); rule.isSet() {
			c.change("Weir splits by Services, and does not use subset %s of DestinationRule %s. Keep subset %s while a route names it, "+
				"and copy any trafficPolicy to a DestinationRule for the canary's Service",
				rule.at("canarySubsetName").text(), rule.at("name").text(), rule.at("stableSubsetName").text())
		}
	default:
		routing.at("alb").skip("servicePort", "rootService") // Weir reads the action in the Ingress.
		for _, f := range append(routing.at("nginx").oneOrMore("stableIngress", "stableIngresses"), routing.at("alb").oneOrMore("ingress", "ingresses")...) {
			add("Ingress", f, f.text(), "")
		}
	}
	return refs
}
