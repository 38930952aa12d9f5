package lint

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/workload"
)

const routeRefsField = "spec.traffic.routeRefs"

// trafficFindings runs the controller's checks of routes and Services if a valid object is a Rollout. The files
// may leave its namespace or its Services open. Only what is refused for each likely choice is reported.
func (s *store) trafficFindings(ctx context.Context, file string, object *unstructured.Unstructured, classes *Classes) (findings []Finding) {
	var r v1alpha1.Rollout
	if traffic, _, _ := unstructured.NestedFieldNoCopy(object.Object, "spec", "traffic"); traffic == nil || object.GetKind() != v1alpha1.KindRollout ||
		runtime.DefaultUnstructuredConverter.FromUnstructured(classes.effective(object).Object, &r) != nil {
		return nil
	}
	best := -1
	for _, namespace := range likelyNamespaces(&r, classes.all) {
		switch found, resolved := s.reader(r, file, namespace).checkTraffic(ctx); {
		case resolved > best:
			findings, best = found, resolved
		case resolved == best:
			findings = common(findings, found)
		}
	}
	seen := map[Finding]bool{} // Routes may share a Service, and so its policies.
	return slices.DeleteFunc(findings, func(f Finding) bool {
		repeated := seen[f]
		seen[f] = true
		return repeated
	})
}

// namespaceMention matches a namespace in an object's JSON: in a field, or in the host name of a Service.
var namespaceMention = regexp.MustCompile(`"namespace":"([-a-z0-9]+)"|\.([-a-z0-9]+)\.svc\b`)

// likelyNamespaces returns the namespace of r, or else the default and those that its routes and Services mention.
func likelyNamespaces(r *v1alpha1.Rollout, all catalog) []string {
	if r.Namespace != "" {
		return []string{r.Namespace}
	}
	names := []string{metav1.NamespaceDefault}
	for _, ref := range trafficReferences(r.Spec.Traffic) {
		for _, g := range all.groups(ref.kind, "") {
			for _, o := range g.byName[ref.name][:min(len(g.byName[ref.name]), maxAlike)] {
				for _, match := range namespaceMention.FindAllStringSubmatch(string(o.text), -1) {
					names = append(names, match[1]+match[2])
				}
			}
		}
	}
	if names = unique(names); len(names) > maxChoices {
		return nil
	}
	return names
}

// common returns the findings of a whose fields b reports too.
func common(a, b []Finding) []Finding {
	return slices.DeleteFunc(a, func(x Finding) bool {
		return !slices.ContainsFunc(b, func(y Finding) bool { return x.Object == y.Object && x.Field == y.Field })
	})
}

// checkTraffic returns the refusals in the reader's namespace, and how many references can be resolved there.
func (f *reader) checkTraffic(ctx context.Context) (findings []Finding, resolved int) {
	var (
		routes         []route
		routed, behind []string
	)
	f.attached = f.readPolicies(ctx)
	for _, ref := range f.rollout.Spec.Traffic.ServiceRefs {
		if routed = append(routed, ref.Name); f.service(ctx, ref.Name) != nil {
			resolved++
		}
	}
	isComplete := true
	for _, ref := range f.rollout.Spec.Traffic.RouteRefs {
		r := f.route(ctx, ref)
		found, refusals := r.observe(ctx, nil)
		if len(found.Routes) == 0 && ref.Kind == ingress.Kind {
			refusals = f.headerFindings(ref.Name)
		}
		findings, behind = append(findings, refusals...), append(behind, found.Services...)
		resolved += len(found.Routes) + min(1, len(found.Services))
		if len(refusals) > 0 || len(found.Services) == 0 {
			isComplete = false
			continue
		}
		r.own, r.unknown = f.classify(ctx, unique(found.Services))
		routes, routed, isComplete = append(routes, r), append(routed, r.own...), isComplete && len(r.unknown) == 0
	}
	routed = unique(routed)
	for _, r := range routes {
		findings = append(findings, r.refusals(ctx, routed)...)
	}
	if !isComplete {
		behind = routed
	}
	if isComplete || len(routed) > 0 {
		findings = append(findings, f.serviceFindings(ctx, routed, behind)...)
	}
	return findings, resolved
}

// route is one route of a Rollout, with its provider.
type route struct {
	files  *reader
	router providers.Router
	target providers.Target
	// own names the backends that select the workload's pods, and unknown those that may.
	own, unknown []string
}

func (f *reader) route(ctx context.Context, ref v1alpha1.RouteReference) route {
	r := route{files: f, target: rollout.PlannedTarget(f.rollout)}
	r.target.Routes, r.target.Releasing = []v1alpha1.RouteReference{ref}, true
	r.target.Policies = rollout.PolicySet(f.rollout, f.attached)
	if ref.Kind == ingress.Kind {
		r.router = f.ingressRouter(ctx, ref.Name) // With Starting, it would make a dry run.
	} else {
		r.router, r.target.Starting = discovery.NewSplitter(f), true
	}
	return r
}

// refusals returns what is refused whether the fewest or all of the unknown backends select the workload's pods.
// routed names the workload's Services behind all routes.
func (r route) refusals(ctx context.Context, routed []string) []Finding {
	choices := [][]string{slices.Concat(r.own, r.unknown)}
	switch {
	case len(choices[0]) == 0:
		choices[0] = routed
	case len(r.own) > 0:
		choices = slices.Insert(choices, 0, r.own)
	case len(r.unknown) > maxChoices:
		return nil
	default:
		choices = slices.AppendSeq(choices, slices.Chunk(r.unknown, 1))
	}
	_, findings := r.observe(ctx, choices[0])
	for i := 1; i < len(choices) && len(findings) > 0; i++ {
		_, others := r.observe(ctx, choices[i])
		findings = common(findings, others)
	}
	return findings
}

// observe reads the route as if the named Services were the workload's.
func (r route) observe(ctx context.Context, services []string) (found providers.Observation, findings []Finding) {
	defer func() {
		if cause := recover(); cause != nil { // Providers rely on the schemas of routes, which only a cluster has.
			ref := r.target.Routes[0]
			findings = []Finding{r.files.finding(routeRefsField, fmt.Sprintf(
				"cannot check %s %s, which may be malformed (%v): validate it with 'kubectl apply --dry-run=server'", ref.Kind, ref.Name, cause))}
		}
	}()
	for _, name := range slices.Sorted(slices.Values(services)) {
		r.target.Pairs = append(r.target.Pairs, providers.Pair{Stable: name, Canary: workload.CanaryServiceName(name)})
	}
	found, err := r.router.Observe(ctx, r.target, true)
	return found, r.files.findingsOf(err)
}

// findingsOf returns a finding for each refusal in err. Other errors mean that the files do not show enough.
func (f *reader) findingsOf(err error) (findings []Finding) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			findings = append(findings, f.findingsOf(err)...)
		}
		return findings
	}
	refusal, ok := errors.AsType[*providers.UnsupportedError](err)
	if !ok {
		return nil
	}
	kind, name, _ := strings.Cut(refusal.Object, "/")
	file, ok := f.files[[2]string{kind, name}]
	if !ok {
		return []Finding{f.finding(routeRefsField, refusal.Error())}
	}
	return []Finding{{
		File: file, Object: refusal.Object, Field: refusal.Field, Warning: true,
		Message: fmt.Sprintf("%s: %s (blocks Rollout %s)", refusal.Problem, refusal.Remedy, f.rollout.Name),
	}}
}

// finding returns a warning about a field of the Rollout.
func (f *reader) finding(field, message string) Finding {
	return Finding{File: f.file, Object: v1alpha1.KindRollout + "/" + f.rollout.Name, Field: field, Message: message, Warning: true}
}
