package gateway

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
	"github.com/weir-dev/weir/e2e/sandbox/internal/match"
	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
)

// translateIngresses returns the table entries of the ALB Ingresses, and for each Ingress the error of its
// group or "". A group with an error keeps its previous rules.
func (c *controller) translateIngresses() ([]match.Entry[*proxy.Rule], map[objectKey]string) {
	ingresses, _ := c.core.Networking().V1().Ingresses().Lister().List(labels.Everything())
	classes, _ := c.core.Networking().V1().IngressClasses().Lister().List(labels.Everything())
	slices.SortFunc(ingresses, byName)
	built, failures := map[string][]alb.Rule{}, map[objectKey]string{}
	var all []alb.Rule
	for name, group := range alb.Groups(ingresses, classes) {
		rules, err := alb.Build(c.service, group...)
		failure := ""
		if err != nil {
			rules, failure = c.ingressGroups[name], err.Error()
		}
		for _, ing := range group {
			failures[objectKey{kindIngress, ing.Namespace, ing.Name}] = failure
		}
		built[name], all = rules, append(all, rules...)
	}
	c.ingressGroups = built
	slices.SortStableFunc(all, func(a, b alb.Rule) int { return byName(a.Ingress, b.Ingress) })
	var entries []match.Entry[*proxy.Rule]
	for _, r := range all {
		entries = append(entries, match.Entry[*proxy.Rule]{Host: r.Host, Match: match.Match{Path: ingressPath(r)}, Rule: c.ingressRule(r)})
	}
	return entries, failures
}

func byName(a, b *networkingv1.Ingress) int {
	return cmp.Compare(a.Namespace+"/"+a.Name, b.Namespace+"/"+b.Name)
}

func (c *controller) ingressRule(r alb.Rule) *proxy.Rule {
	rule := &proxy.Rule{Kind: kindIngress, Namespace: r.Ingress.Namespace, Route: r.Ingress.Name, Name: r.Path, Status: r.Status}
	for _, g := range r.TargetGroups {
		backend := proxy.WeightedBackend{Weight: int64(g.Weight)}
		if s := g.Service; s != nil {
			backend.Service = s.Name
			backend.Backend = c.backends.get(backendKey{
				namespace: s.Namespace, service: s.Name, uid: s.UID, port: g.Port.Name, targetGroup: r.Ingress.Name + ":" + g.PortRef.String(),
			})
		}
		rule.Backends = append(rule.Backends, backend)
	}
	return rule
}

func ingressPath(r alb.Rule) match.Path {
	switch {
	case r.PathType == networkingv1.PathTypeExact:
		return match.Exact(r.Path)
	case r.PathType == networkingv1.PathTypePrefix, r.Path == "":
		return match.Prefix(r.Path)
	}
	// A quoted path always compiles.
	path, _ := match.Regex(strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(r.Path)))
	return path
}
