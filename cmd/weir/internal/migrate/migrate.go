// Package migrate converts an Argo Rollout or a Flagger Canary, and finds what these tools leave behind. It
// does no I/O.
//
// Every field that is set and that the conversion does not read is reported as lost. At most two approvals take
// the place of the checks that are lost.
package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// Guide is the page with the steps of a migration.
	Guide = "docs/start/migrating.md"
	// HashLabel is the label by which Argo Rollouts tells versions apart.
	HashLabel = "rollouts-pod-template-hash"
	// primary is the suffix of Flagger's copies, and of the label value that selects their pods.
	primary = "-primary"
)

var (
	argoRollout    = schema.GroupVersionKind{Group: "argoproj.io", Version: "v1alpha1", Kind: "Rollout"}
	flaggerCanary  = schema.GroupVersionKind{Group: "flagger.app", Version: "v1beta1", Kind: "Canary"}
	deployment     = appsv1.SchemeGroupVersion.WithKind(v1alpha1.KindDeployment)
	virtualService = schema.GroupVersionKind{Group: "networking.istio.io", Version: "v1beta1", Kind: "VirtualService"}

	// Kinds are those that [Convert] accepts.
	Kinds = []schema.GroupVersionKind{argoRollout, flaggerCanary}
)

// A Getter returns an object that the old one refers to.
type Getter func(kind schema.GroupVersionKind, namespace, name string) (*unstructured.Unstructured, error)

// A Conversion holds Weir's settings for an object of another tool.
type Conversion struct {
	// Deployment is nil if the old object names one.
	Deployment *appsv1.Deployment
	// Serving is the name with which the pods begin that serve now. IsPrimary is true if it names a Deployment.
	Serving   string
	IsPrimary bool
	// Spec has no analysis. Its steps and the fields below are set by [Conversion.Finish].
	Spec v1alpha1.RolloutSpec
	// Limits are the metrics of the old analysis.
	Limits []v1alpha1.Metric
	// Changed and Lost describe the settings that work differently, and those that are not carried over.
	Changed, Lost []string
	// Lasted is how long the steps of a good release took with the old tool, without pod starts and approvals.
	Lasted time.Duration

	old  *unstructured.Unstructured
	root *field
	get  Getter
	// specs are those of all objects that were read.
	specs []*field
	// services maps the names of the old tool's Services to those that get their requests in Weir, or to "".
	services   map[string]string
	comparison Comparison
	approvals  []string
	// replacedEarly says, for each approval that takes the place of lost checks, whether it comes before any traffic.
	replacedEarly []bool
	// lateHold is how long the last step measures what the old tool measured at weight 0.
	lateHold time.Duration
}

// A Comparison is the analysis beside which the limits are kept.
type Comparison struct {
	Metrics []v1alpha1.Metric
	// Signals is nil unless a gateway or mesh counts the requests.
	Signals *metrics.RequestCounters
	Source  v1alpha1.PrometheusSource
}

// Target returns the name of the Deployment that an object of one of [Kinds] manages, or that replaces it.
func Target(old *unstructured.Unstructured) string {
	spec := fieldsOf(old).at("spec")
	return cmp.Or(spec.at("workloadRef", "name").text(), spec.at("targetRef", "name").text(), old.GetName())
}

// describe returns a name for an object of one of [Kinds] that nobody mistakes for one of Weir's.
func describe(kind, name string) string {
	if kind == argoRollout.Kind {
		return "Argo Rollout " + name
	}
	return "Flagger Canary " + name
}

// String names the old object.
func (c *Conversion) String() string { return describe(c.old.GetKind(), c.old.GetName()) }

// Convert converts the workload and the routes of an object of one of [Kinds]. It fails unless the last release
// has succeeded, because Weir takes the pod template that it finds for the stable one.
func Convert(old *unstructured.Unstructured, get Getter) (*Conversion, error) {
	c := &Conversion{old: old, root: fieldsOf(old), get: get, services: map[string]string{}}
	c.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: Target(old)}
	spec := c.root.at("spec")
	c.specs = []*field{spec}
	ref, convert := spec.at("targetRef"), c.flagger
	if c.isArgo() {
		ref, convert = spec.at("workloadRef"), c.argo
	}
	ref.skip("apiVersion", "name", "scaleDown")
	if kind := ref.at("kind").text(); ref.isSet() && kind != v1alpha1.KindDeployment {
		return nil, fmt.Errorf("%s is %q: run these pods in a Deployment first", ref.at("kind"), kind)
	}
	deadline, aborts := spec.at("progressDeadlineSeconds"), !c.isArgo() || spec.at("progressDeadlineAbort").isTrue()
	if n := deadline.number(0); n > 0 && aborts {
		c.Spec.ProgressDeadline = duration(seconds(n))
	} else if n > 0 {
		c.change("%s caused no rollback. Weir can roll back if pods are not ready after 10m, unless the Deployment's progressDeadlineSeconds or startup probes allow more", deadline)
	}
	return c, convert(spec)
}

// Finish converts the steps and the analysis. It is separate because the comparison depends on the routes.
func (c *Conversion) Finish(comparison Comparison) {
	c.comparison = comparison
	if spec := c.root.at("spec"); c.isArgo() {
		c.argoSteps(spec.at("strategy"))
	} else {
		c.flaggerSteps(spec)
	}
	c.finishSteps()
	for _, spec := range c.specs {
		for _, f := range spec.unread() {
			c.lose(f, "")
		}
	}
	if len(c.Limits) > 0 {
		c.change("the old limits apply during all steps. Missing data makes a release wait, but a step with too few requests goes on: " +
			"to roll back instead, set onMissingData and onLowTraffic in spec.analysis")
	}
}

func (c *Conversion) isArgo() bool { return c.old.GetKind() == argoRollout.Kind }

func (c *Conversion) unsettled(why string) error {
	remedy := "finish the release, or revert the template"
	if !c.isArgo() { // A plain revert starts no release, so the phase stays Failed.
		remedy += " and add an annotation to it, so that Flagger promotes it again"
	}
	return fmt.Errorf("%s has not promoted its pod template (%s), and Weir would take that for the stable version: %s", c, why, remedy)
}

// template returns the spec of a template, and has its unread fields reported.
func (c *Conversion) template(kind, namespace, name string) (*field, error) {
	o, err := c.get(c.old.GroupVersionKind().GroupVersion().WithKind(kind), namespace, name)
	if err != nil {
		return nil, err
	}
	spec := fieldsOf(o).at("spec")
	c.specs = append(c.specs, spec)
	return spec, nil
}

// lose reports f if it is set. It never prints the value, which may be a secret.
func (c *Conversion) lose(f *field, advice string) {
	if f.take(); f.isSet() {
		c.Lost = appendNew(c.Lost, words.Join(": ", f.String(), advice))
	}
}

func (c *Conversion) change(format string, args ...any) {
	c.Changed = appendNew(c.Changed, fmt.Sprintf(format, args...))
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

func (c *Conversion) hasRoutes() bool {
	return c.Spec.Traffic != nil && len(c.Spec.Traffic.RouteRefs) > 0
}

// switchService sets traffic without a route.
func (c *Conversion) switchService(name string) {
	c.Spec.Traffic = &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: name}}}
}

// addPreview lets Weir create a Service in place of old, which leads to the new version of the Service stable.
func (c *Conversion) addPreview(stable, old string) {
	name := old
	if name == stable+"-canary" { // The API refuses that name.
		name = stable + "-preview"
		c.change("Service %s takes the place of %s: tell its callers", name, old)
	}
	c.Spec.Traffic.PreviewServiceName, c.services[old] = name, ""
}

func seconds(n int32) time.Duration { return time.Duration(n) * time.Second }

func duration(d time.Duration) v1alpha1.Duration {
	return v1alpha1.Duration(words.Span(d.Round(time.Second)))
}
