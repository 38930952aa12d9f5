package policy

import (
	"cmp"
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/metrics/safe"
)

// A Kind is a kind of policy.
type Kind struct {
	schema.GroupVersionKind
	// Resource is its name in RBAC rules.
	Resource   string
	Namespaced bool
	// NamesRules is false if its objects cannot single out a rule.
	NamesRules bool
}

// String returns the name of the kind's CRD, such as securitypolicies.gateway.envoyproxy.io.
func (k Kind) String() string { return k.Resource + "." + k.Group }

// UpstreamController returns the name that a distribution's controller has in its upstream project.
// It returns any other name unchanged.
func UpstreamController(name string) string {
	if name == "openshift.io/gateway-controller/v1" {
		return "istio.io/gateway-controller"
	}
	return name
}

// proxyGroups lists the API groups whose policies take effect in the proxy that follows a route, and so do not
// guard a Service from other callers. The value is a prefix of the controllers that obey them.
var proxyGroups = map[string]string{
	"gateway.networking.k8s.io":      "",
	"gateway.networking.x-k8s.io":    "",
	"gateway.kgateway.dev":           "",
	"gateway.nginx.org":              "",
	envoyGroup:                       "",
	istioGroup:                       "istio.io/",
	"networking.gke.io":              "networking.gke.io/",
	"gateway.k8s.aws":                "gateway.k8s.aws/",
	"application-networking.k8s.aws": "application-networking.k8s.aws/",
	"alb.networking.azure.io":        "alb.networking.azure.io/",
}

func (k Kind) isOfProxy() bool {
	_, ok := proxyGroups[k.Group]
	return ok
}

// concerns reports whether one of a route's controllers may obey the kind.
func (k Kind) concerns(controllers []string) bool {
	return len(controllers) == 0 || slices.ContainsFunc(controllers, func(c string) bool { return strings.HasPrefix(UpstreamController(c), proxyGroups[k.Group]) })
}

// A List has the policies of one kind, or the reason why they are unknown.
type List struct {
	Kind  Kind
	Items []*Policy
	Err   error
}

// NewList parses objects of one kind.
func NewList(kind Kind, objects []unstructured.Unstructured) List {
	l := List{Kind: kind}
	for i := range objects {
		l.Items = append(l.Items, Parse(&objects[i]))
	}
	return l
}

// Read lists kinds in a namespace. It lists those that name rules in all namespaces if it may, because such
// policies are often kept beside the gateway.
func Read(ctx context.Context, reader client.Reader, namespace string, kinds []Kind) []List {
	lists := make([]List, len(kinds))
	reads := make([]safe.Group, len(kinds))
	for i, kind := range kinds {
		reads[i].Go(func() (err error) {
			objects := &unstructured.UnstructuredList{}
			objects.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
			if kind.NamesRules {
				err = reader.List(ctx, objects)
			}
			if !kind.NamesRules || apierrors.IsForbidden(err) {
				err = reader.List(ctx, objects, client.InNamespace(namespace))
			}
			lists[i] = NewList(kind, objects.Items)
			return err //nolint:wrapcheck // Set.Unchecked names the kind.
		})
	}
	for i, kind := range kinds {
		if err := reads[i].Wait(); err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
			lists[i] = List{Kind: kind, Err: err}
		}
	}
	return lists
}

// Lost returns a policy that applies to a Service but not to its copy, and the field that names the
// Service. It returns nil if there is none.
func (l List) Lost(namespace, name, copyName string) (lost *Policy, field string) {
	lost, t := l.lostByService(namespace, name, copyName)
	return lost, t.field
}

func (l List) lostByService(namespace, name, copyName string) (*Policy, target) {
	return l.lost(
		func(t target) bool { return t.isFor(serviceKind, namespace) && t.name == name },
		func(t, original target) bool {
			return t.isFor(serviceKind, namespace) && t.name == copyName && cmp.Or(t.section, original.section) == original.section
		})
}

// lost returns the first policy by name that has a target for an original, although no equivalent policy has one
// for the copy. A proxy applies one policy of a kind to a backend, and the canary's may need other
// values, such as a host name. Other policies may add up, so only those with equal settings are equivalent.
func (l List) lost(isOriginal func(target) bool, isCopy func(t, original target) bool) (first *Policy, named target) {
	for _, p := range l.Items {
		for _, original := range p.targets {
			if !isOriginal(original) || first != nil && cmp.Or(cmp.Compare(first.Name, p.Name), cmp.Compare(first.Namespace, p.Namespace)) <= 0 {
				continue
			}
			mayDiffer := l.Kind.isOfProxy() && original.kind == serviceKind
			if !slices.ContainsFunc(l.Items, func(other *Policy) bool {
				return other.Namespace == p.Namespace && (mayDiffer || other.settings == p.settings) &&
					slices.ContainsFunc(other.targets, func(t target) bool { return isCopy(t, original) })
			}) {
				first, named = p, original
			}
		}
	}
	return first, named
}
