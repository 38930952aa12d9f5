package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// flagger converts all of a Canary but its analysis.
func (c *Conversion) flagger(spec *field) error {
	c.Serving, c.IsPrimary = c.Spec.WorkloadRef.Name+primary, true
	if err := c.checkPromoted(spec); err != nil {
		return err
	}
	spec.skip("revertOnDeletion")
	spec.at("autoscalerRef").skip("apiVersion", "kind", "name") // It targets the Deployment already.
	c.lose(spec.at("autoscalerRef", "primaryScalerReplicas"), "set these limits in your own autoscaler")
	if tracked := c.root.at("status", "trackedConfigs"); len(tracked.keys()) > 0 {
		c.lose(tracked, "an edit of "+strings.Join(tracked.keys(), " or ")+" will reach all pods without a release: "+
			"set spec.versionedConfigMaps, or put a hash in the names (docs/workloads/configmaps.md)")
	}
	service, name := spec.at("service"), c.flaggerService()
	c.services[name+primary] = name
	c.change("the settings of spec.service stay in Service %s and in the routes and DestinationRules that Flagger created: keep those, and add them to Git", name)
	service.skip("port", "portName", "targetPort", "appProtocol", "portDiscovery", "headless", "trafficDistribution", "apex")

	route := v1alpha1.RouteReference{Name: name}
	provider, _, _ := strings.Cut(spec.at("provider").text(), ":")
	switch { // Without the field, a flag of Flagger's decides.
	case provider == "gatewayapi", provider == "" && service.at("gatewayRefs").isSet():
		route.Kind = "HTTPRoute"
	case provider == "nginx", provider == "" && spec.at("ingressRef").isSet():
		spec.skip("ingressRef")
		route = v1alpha1.RouteReference{Kind: "Ingress", Name: spec.at("ingressRef", "name").text()}
	case provider == "istio":
		route.Kind = virtualService.Kind
	case provider == "":
		if _, err := c.get(virtualService, c.old.GetNamespace(), name); err == nil {
			route.Kind = virtualService.Kind
		} else if !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) {
			return err
		}
	case provider != "kubernetes":
		c.lose(spec.at("provider"), "Weir cannot split its routes, and switches the Service instead: for exact weights, use an HTTPRoute")
	}
	if route.Kind == "" {
		if provider != "kubernetes" {
			c.change("deleting the Canary also deletes any route that Flagger created: before that, point the route at Service %s and remove its owner reference", name)
		}
		c.switchService(name)
		c.addPreview(name, name+"-canary")
		return nil
	}
	c.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{route}}
	service.skip("gateways", "gatewayRefs", "hosts", "delegation", "trafficPolicy", "match", "rewrite", "retries", "timeout", "headers", "mirror", "corsPolicy")
	return nil
}

// checkPromoted returns an error unless Flagger has promoted the Deployment's template. The phase lags behind a push.
func (c *Conversion) checkPromoted(spec *field) error {
	if spec.at("suspend").isTrue() {
		return fmt.Errorf("%s is true, so the Deployment may have an untested version: set it to false, and wait for Flagger's next check", spec.at("suspend"))
	}
	if phase := c.root.at("status", "phase").text(); phase != "Initialized" && phase != "Succeeded" {
		return c.unsettled("status.phase is " + phase)
	}
	var images [2][]string
	for i, name := range []string{c.Spec.WorkloadRef.Name, c.Serving} {
		d, err := c.get(deployment, c.old.GetNamespace(), name)
		if err != nil {
			return err
		}
		pod := fieldsOf(d).at("spec", "template", "spec")
		for _, container := range append(pod.at("initContainers").items(), pod.at("containers").items()...) {
			images[i] = append(images[i], container.at("image").text())
		}
	}
	if !slices.Equal(images[0], images[1]) {
		return c.unsettled("Deployment " + c.Serving + " has other images")
	}
	return nil
}

func (c *Conversion) flaggerService() string {
	return cmp.Or(c.root.at("spec", "service", "name").text(), c.Spec.WorkloadRef.Name)
}

// flaggerSteps converts the analysis of a Canary.
func (c *Conversion) flaggerSteps(spec *field) {
	analysis, full := spec.at("analysis"), atWeight(v1alpha1.FullWeight)
	if !analysis.isSet() {
		analysis = spec.at("canaryAnalysis")
	}
	if skip := spec.at("skipAnalysis"); skip.isTrue() {
		c.lose(skip, "every release runs its steps, unless you run 'kubectl weir promote'")
	}
	interval := max(10*time.Second, v1alpha1.Duration(analysis.at("interval").text()).Or(time.Minute))
	c.lose(analysis.at("alerts"), useChannel)
	if session := analysis.at("sessionAffinity"); session.isSet() && c.canMatch() {
		c.Spec.Traffic.SessionAffinity = &v1alpha1.SessionAffinity{CookieName: session.at("cookieName").text()}
		if age := session.at("maxAge").number(0); age > 0 {
			c.Spec.Traffic.SessionAffinity.MaxAge = duration(seconds(age))
		}
	}
	exposures, iterations := c.flaggerExposures(analysis)
	lost, hooks := c.flaggerMetrics(analysis, interval), c.flaggerHooks(analysis, isWithoutTraffic(exposures[0]))

	c.approve(atWeight(0), hooks["confirm-rollout"])
	c.replaceCheck(preview(intstr.FromInt32(1)), hooks["pre-rollout"])
	for _, exposure := range exposures {
		if weightOf(exposure) > 0 && weightOf(c.lastExposure()) == 0 {
			c.approve(c.lastExposure(), hooks["confirm-traffic-increase"])
		}
		if d := time.Duration(iterations) * interval; weightOf(exposure) == 0 && len(c.Limits) > 0 {
			c.measure(exposure, d)
		} else {
			c.hold(exposure, d)
		}
		c.replaceCheck(exposure, cmp.Or(lost, hooks["rollout"]))
	}
	c.approve(c.lastExposure(), hooks["confirm-promotion"])
	if weightOf(c.lastExposure()) < v1alpha1.FullWeight {
		c.hold(full, 0)
	}
}

// flaggerExposures returns at least one exposure, and the number of intervals that each lasts.
func (c *Conversion) flaggerExposures(analysis *field) (all []v1alpha1.Step, iterations int32) {
	first := preview(intstr.FromString("100%"))
	if iterations = analysis.at("iterations").number(0); iterations == 0 && c.root.at("spec", "provider").text() == "kubernetes" {
		iterations = 10 // Flagger ignores the weights then.
	}
	if iterations > 0 && c.hasRoutes() {
		first.Matches = c.flaggerMatches(analysis.at("match"))
	}
	if c.canMatch() && !analysis.at("match").isSet() && analysis.at("mirror").isTrue() {
		first.Mirror = &v1alpha1.Mirror{Weight: analysis.at("mirrorWeight").number(0)}
	}
	if iterations > 0 {
		return []v1alpha1.Step{first}, iterations
	}
	var weights []int32
	last := cmp.Or(analysis.at("maxWeight").number(0), 100)
	for _, f := range analysis.at("stepWeights").items() {
		last = f.number(0)
		weights = append(weights, last)
	}
	if step := analysis.at("stepWeight").number(0); step > 0 {
		weights = nil
		for weight := int32(0); weight < min(last, 100); weight += step { // The last weight may exceed maxWeight.
			weights = append(weights, weight+step)
		}
	}
	if first.Mirror != nil || len(weights) == 0 {
		all = append(all, first)
	}
	for _, weight := range weights {
		all = append(all, atWeight(100*min(weight, 100)))
	}
	return all, 1
}

// flaggerMatches converts the matches of headers. It drops a match as a whole, because a part would select more requests.
func (c *Conversion) flaggerMatches(list *field) (all []v1alpha1.Match) {
	for _, item := range list.items() {
		var m v1alpha1.Match
		for _, name := range item.at("headers").keys() {
			m.Headers = append(m.Headers, valueMatch(name, item.at("headers", name)))
		}
		if len(m.Headers) == 0 || len(item.unread()) > 0 || slices.ContainsFunc(m.Headers, func(h v1alpha1.ValueMatch) bool { return h.Value == "" }) {
			c.lose(item, "only matches of headers are converted")
			continue
		}
		if header := &m.Headers[0]; c.Spec.Provider() == v1alpha1.ProviderIngress {
			if len(all) > 0 || len(m.Headers) > 1 || header.Name == "cookie" { // Flagger takes the value for the name of a cookie.
				c.lose(item, "an Ingress matches only one header, and no cookie: for more, use an HTTPRoute")
				continue
			}
			if item.at("headers", header.Name, "regex").isSet() { // NGINX searches for a pattern, and Weir matches the whole value.
				header.Value = ".*(" + header.Value + ").*"
			}
		}
		all = append(all, m)
	}
	return all
}

// flaggerHooks reports all webhooks, and returns the name of the first of each type that can stop a release. A
// load test counts only if the canary gets no other requests.
func (c *Conversion) flaggerHooks(analysis *field, needsLoad bool) map[string]string {
	const useJob = "Weir sends no requests, so run the load test as " + Guide + " shows"
	names := map[string]string{}
	for _, hook := range analysis.at("webhooks").items() {
		kind := cmp.Or(hook.at("type").text(), "rollout")
		switch isLoad := kind == "rollout" && hook.at("metadata", "cmd").isSet() && cmp.Or(hook.at("metadata", "type").text(), "cmd") == "cmd"; {
		case kind == "post-rollout", kind == "event":
			c.lose(hook, useChannel)
		case strings.HasPrefix(kind, "confirm-"):
			c.lose(hook, "the gate becomes an approval, which is asked once in a release: let a system answer it (docs/gates/webhooks.md)")
		case kind == "rollback":
			kind = "rollout"
			c.loseCheck(hook, "let that system run 'kubectl weir abort'")
		case isLoad && !needsLoad:
			c.lose(hook, useJob)
			continue
		case isLoad:
			c.loseCheck(hook, useJob)
		default:
			c.loseCheck(hook, useSmokeTest)
		}
		names[kind] = cmp.Or(names[kind], hook.at("name").text(), kind)
	}
	return names
}
