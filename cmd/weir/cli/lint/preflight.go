package lint

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/decide"
)

// Preflight returns the effective spec of a valid Rollout in file, and the reasons why the controller would refuse
// it. of is its class, or nil. The files may leave its namespace or its Services open. Only what is refused for
// each likely choice is reported.
func (c *Classes) Preflight(ctx context.Context, r *v1alpha1.Rollout, of *v1alpha1.RolloutClass, file string) (_ class.Resolved, findings []Finding) {
	var unfit []class.Ignored
	best := -1
	for _, namespace := range likelyNamespaces(r, c.all) {
		f := c.files().reader(*r, of, file, namespace)
		outlook, found := f.preflight(ctx)
		switch shown := f.shownReferences(c.all); {
		case shown > best:
			best, unfit, findings = shown, outlook.Ignored, f.forEachChoice(ctx, found)
		case shown == best && len(findings) > 0:
			findings = common(findings, f.forEachChoice(ctx, found))
		}
	}
	return class.ResolveWithout(r, of, unfit), findings
}

// namespaceMention matches a namespace in an object's JSON: in a field, or in the host name of a Service.
var namespaceMention = regexp.MustCompile(`"namespace":"([-a-z0-9]+)"|\.([-a-z0-9]+)\.svc\b`)

// likelyNamespaces returns the namespace of r, or else the default, those of the objects that it refers to, and
// those that its routes and Services mention.
func likelyNamespaces(r *v1alpha1.Rollout, all catalog) []string {
	if r.Namespace != "" {
		return []string{r.Namespace}
	}
	names := []string{metav1.NamespaceDefault}
	for _, ref := range references(r) {
		for _, g := range all.groups(ref.kind, "") {
			for _, o := range g.byName[ref.name][:min(len(g.byName[ref.name]), maxAlike)] {
				if names = append(names, o.Namespace); !strings.HasPrefix(ref.field, "spec.traffic") {
					continue
				}
				for _, match := range namespaceMention.FindAllStringSubmatch(string(o.text), -1) {
					names = append(names, match[1]+match[2])
				}
			}
		}
	}
	if names = slices.DeleteFunc(unique(names), func(name string) bool { return name == "" }); len(names) > maxChoices {
		return nil
	}
	return names
}

// shownReferences returns how many of the Rollout's references the files have in the reader's namespace. The
// backends of its routes count as one more.
func (f *reader) shownReferences(all catalog) (n int) {
	for _, ref := range references(f.rollout) {
		if slices.ContainsFunc(all.groups(ref.kind, f.rollout.Namespace), func(g *group) bool { return len(g.byName[ref.name]) > 0 }) {
			n++
		}
	}
	if len(f.backends) > 0 && f.backends[0] != unknownService {
		n++
	}
	return n
}

// forEachChoice returns the findings that remain if none or only one of the assumed backends is the workload's.
func (f *reader) forEachChoice(ctx context.Context, findings []Finding) []Finding {
	assumed := f.assumedServices(ctx)
	if len(findings) == 0 || len(assumed) == 0 || len(f.rollout.Spec.Traffic.ServiceRefs) > 0 {
		return findings
	}
	if len(assumed) > maxChoices {
		return nil
	}
	for _, only := range append(assumed, "") {
		f.only = &only
		if outlook, others := f.preflight(ctx); len(outlook.Services) > 0 {
			findings = common(others, findings) // The last choice assumes least.
		}
	}
	return findings
}

// common returns the findings of a whose fields b reports too.
func common(a, b []Finding) []Finding {
	return slices.DeleteFunc(a, func(x Finding) bool {
		return !slices.ContainsFunc(b, func(y Finding) bool { return x.Object == y.Object && x.Field == y.Field })
	})
}

// preflight runs the controller's checks on the files.
func (f *reader) preflight(ctx context.Context) (rollout.Outlook, []Finding) {
	routes := &guessingRouter{files: f}
	outlook := rollout.Preflight(ctx, f, f.rollout, rollout.PreflightOptions{
		NewRouter: func(reader client.Reader) rollout.Routes {
			routes.Routes = router.ReadOnly(reader, meta.NewDefaultRESTMapper(nil), f.rollout.Namespace, router.Assumed{Controller: ingress.NGINX})
			return routes
		},
		CheckAccess: istio.CheckAccess, Policies: f.readPolicies(ctx),
	})
	findings := routes.refusals
	for _, p := range outlook.Problems {
		// The workload may be elsewhere, and Classes.Of knows what the files show of a class.
		if p.Reason != v1alpha1.ReasonWorkloadNotFound && p.Field != decide.ClassField {
			findings = append(findings, f.finding(p.Field, p.Message))
		}
	}
	return outlook, findings
}

// unknownService stands for the backends that the files do not show.
const unknownService = "unknown"

// guessingRouter assumes that the routes which the files lack lead to the workload. It keeps the refusals, so that
// they are reported in the files of the refused objects.
type guessingRouter struct {
	rollout.Routes
	files    *reader
	refusals []Finding
}

// Observe implements providers.Router.
func (g *guessingRouter) Observe(ctx context.Context, target providers.Target, live bool) (seen providers.Observation, err error) {
	f := g.files
	defer func() {
		if cause := recover(); cause != nil { // Providers rely on the schemas of routes, which only a cluster has.
			err, g.refusals = errNotShown, []Finding{f.finding(router.RefsField, fmt.Sprintf(
				"cannot check the routes, of which one may be malformed (%v): validate them with 'kubectl apply --dry-run=server'", cause))}
		}
	}()
	target.Pairs = slices.DeleteFunc(slices.Clone(target.Pairs), func(p providers.Pair) bool { return p.Stable == unknownService })
	seen, err = g.Routes.Observe(ctx, target, live)
	if len(g.refusals) == 0 { // The first call has no pairs, so its refusals rest on no guess.
		g.addRefusals(err)
	}
	if len(seen.Routes) < len(target.Routes) || len(seen.Services) == 0 {
		seen.Routes, seen.Services = append(seen.Routes, unknownService), slices.Concat(seen.Services, []string{unknownService}, f.serviceRefs())
	}
	if f.backends = seen.Services; f.lacksController {
		seen.Uncounted = ""
	}
	return seen, nil
}

// addRefusals adds a finding for each refusal in err. Other errors mean that the files do not show enough.
func (g *guessingRouter) addRefusals(err error) {
	f := g.files
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			g.addRefusals(err)
		}
	} else if missing, ok := errors.AsType[*providers.NotFoundError](err); ok && missing.Kind == ingress.Kind {
		for i := range f.rollout.Spec.Steps { // Neither provider would accept these headers.
			g.addRefusals(ingress.ValidateHeader(missing.Name, &f.rollout.Spec.Steps[i].Extras))
		}
	} else if refusal, ok := errors.AsType[*providers.UnsupportedError](err); ok {
		finding := f.finding(router.RefsField, refusal.Error())
		if file, ok := f.files[refusal.Object]; ok {
			finding = Finding{
				File: file, Object: refusal.Object, Field: refusal.Field, Warning: true,
				Message: fmt.Sprintf("%s: %s (blocks Rollout %s)", refusal.Problem, refusal.Remedy, f.rollout.Name),
			}
		}
		if !slices.Contains(g.refusals, finding) { // Routes may share a Service, and so its policies.
			g.refusals = append(g.refusals, finding)
		}
	}
}

// finding returns a warning about a field of the Rollout.
func (f *reader) finding(field, message string) Finding {
	return Finding{File: f.file, Object: v1alpha1.KindRollout + "/" + f.rollout.Name, Field: field, Message: message, Warning: true}
}
