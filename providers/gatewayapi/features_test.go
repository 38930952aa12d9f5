package gatewayapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

// What versions of Traefik declare, of the features that Weir looks at.
const (
	traefik3612 = "GRPCRoute HTTPRouteQueryParamMatching HTTPRouteResponseHeaderModification"
	traefik371  = traefik3612 + " HTTPRouteBackendRequestHeaderModification"
	traefik376  = traefik371 + " HTTPRouteNamedRouteRule"
)

const nginxController = "gateway.nginx.org/internal"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// planning returns an idle target with one HTTPRoute and the given steps.
func planning(steps ...*v1alpha1.Extras) providers.Target {
	target := ledger()
	target.Routes, target.Planned = target.Routes[:1], steps
	return target
}

func mirroring(weight int32) providers.Target {
	return planning(&v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: weight}})
}

// gateways is a reader for which the Gateway "edge" has the described class. Other Gateways have one without features.
type gateways struct {
	client.Reader
	controller, features       string
	legacy, forbidden, hanging bool
	reads                      int
}

func (g *gateways) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	u, ok := into.(*unstructured.Unstructured)
	if !ok || !strings.HasPrefix(u.GetKind(), "Gateway") {
		return g.Reader.Get(ctx, key, into, opts...)
	}
	g.reads++
	switch {
	case g.hanging:
		<-ctx.Done()
		return ctx.Err()
	case g.forbidden:
		return errors.New("forbidden")
	case u.GetKind() == "Gateway":
		u.Object["spec"] = map[string]any{"gatewayClassName": key.Name + "-class"}
	case key.Name == "edge-class":
		var list []any
		for name := range strings.FieldsSeq(g.features) {
			if g.legacy {
				list = append(list, name)
			} else {
				list = append(list, map[string]any{"name": name})
			}
		}
		u.Object["spec"], u.Object["status"] = map[string]any{"controllerName": g.controller}, map[string]any{"supportedFeatures": list}
	}
	return nil
}

func (g *gateways) splitter(t *testing.T, routes ...*unstructured.Unstructured) *split.Splitter {
	c := newCluster(t, routes...)
	g.Reader = c
	return split.New(c, c, Part(g))
}

func wantRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (!errors.As(err, new(*providers.UnsupportedError)) || !strings.Contains(err.Error(), want)) {
		t.Errorf("got %v, want the refusal %q", err, want)
	}
}

func TestSupportedFeatures(t *testing.T) {
	const mirror = "HTTPRouteRequestMirror"
	value := []v1alpha1.ValueMatch{{Name: "a", Value: "b"}}
	header := planning(&v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: value, Cookies: value}}})
	query := planning(&v1alpha1.Extras{Matches: []v1alpha1.Match{{QueryParams: value}}})
	sessions, begun, grpcMirror := sticky(500, 0), sticky(500, 0), mirroring(100)
	begun.Releasing, grpcMirror.Routes = true, ledger().Routes[1:]
	ending := sticky(500, 0)
	ending.Ending = true
	type spec = map[string]any
	parents := func(refs ...any) func(spec) { return func(s spec) { s["parentRefs"] = refs } }
	rules := func(n int) func(spec) {
		return func(s spec) { s["rules"] = append(s["rules"].([]any), slices.Repeat([]any{spec{}}, n-1)...) }
	}
	ownMirror := func(s spec) {
		s["rules"].([]any)[0].(spec)["filters"] = []any{spec{"requestMirror": spec{"backendRef": spec{"namespace": "audit", "name": "log"}}}}
	}
	core, hiddenTraefik := gateways{features: "HTTPRoute"}, gateways{controller: traefikController, forbidden: true}
	traefik := func(features string) gateways { return gateways{controller: traefikController, features: features} }
	nginx := func(features string) gateways { return gateways{controller: nginxController, features: features} }
	hiddenNGINX := gateways{controller: nginxController, forbidden: true}
	ownFilter := func(s spec) {
		s["rules"].([]any)[0].(spec)["backendRefs"].([]any)[0].(spec)["filters"] = []any{spec{"responseHeaderModifier": spec{}}}
	}
	for name, tc := range map[string]struct {
		class            gateways
		target           providers.Target
		edit             func(spec)
		refusal, warning string
	}{
		"Headers":             {class: core, target: header},
		"Query":               {class: core, target: query, refusal: "lacks HTTPRouteQueryParamMatching"},
		"NoMirror":            {class: core, target: mirroring(100), refusal: `"edge-class" lacks ` + mirror},
		"Mirror":              {class: gateways{features: mirror}, target: mirroring(100)},
		"Percentage":          {class: gateways{features: mirror}, target: mirroring(20), refusal: "PercentageMirror"},
		"PercentageOfCilium":  {class: gateways{controller: ciliumController, features: mirror}, target: mirroring(20)},
		"SecondMirror":        {class: gateways{features: mirror}, target: mirroring(100), edit: ownMirror, refusal: "MultipleMirrors"},
		"Strings":             {class: gateways{features: mirror, legacy: true}, target: mirroring(20), refusal: "PercentageMirror"},
		"GRPC":                {class: core, target: ledger(), refusal: "lacks GRPCRoute"},
		"GRPCBeforeItsName":   {class: gateways{features: "HTTPRoute", legacy: true}, target: ledger()},
		"GRPCMirror":          {class: gateways{features: "GRPCRoute"}, target: grpcMirror, refusal: mirror},
		"SecondParent":        {class: core, target: query, edit: parents(spec{"name": "inner"}, spec{"name": "edge"}), refusal: "Gateway/edge"},
		"Mesh":                {class: core, target: query, edit: parents(spec{"group": "", "kind": "Service", "name": "edge"})},
		"ListenerSet":         {target: query, edit: parents(spec{"kind": "ListenerSet", "name": "edge"}), warning: "names no class"},
		"Undeclared":          {target: mirroring(20), warning: "has no status.supportedFeatures"},
		"UndeclaredWeights":   {target: ledger()},
		"Forbidden":           {class: gateways{forbidden: true}, target: mirroring(20), warning: "forbidden"},
		"NoCookie":            {class: gateways{features: "GRPCRoute"}, target: sessions, refusal: "ResponseHeaderModification"},
		"NoBackendFilters":    {class: gateways{features: traefik3612}, target: sessions, refusal: "filters on backends"},
		"FiltersUnderWay":     {class: gateways{features: traefik3612}, target: begun, warning: "no filters on backends"},
		"FiltersAtTheEnd":     {class: gateways{features: traefik3612}, target: ending},
		"OwnBackendFilter":    {class: gateways{features: traefik3612}, target: sessions, edit: ownFilter, warning: "no filters on backends"},
		"UndeclaredSessions":  {target: sessions, warning: "has no status.supportedFeatures"},
		"NGINXUnderWay":       {class: nginx(traefik3612), target: begun, refusal: "filters on backends"},
		"UndeclaredNGINX":     {class: nginx(""), target: sessions, refusal: "NGINX Gateway Fabric lacks"},
		"UndeclaredPatterns":  {class: nginx(""), target: header, refusal: "before 2.6"},
		"UnreadNGINX":         {class: hiddenNGINX, target: sessions, refusal: "NGINX Gateway Fabric lacks"},
		"UnreadPatterns":      {class: hiddenNGINX, target: header},
		"NGINXWithFilters":    {class: nginx(traefik371), target: sessions},
		"UndeclaredKong":      {class: gateways{controller: kong}, target: mirroring(100), refusal: "Kong lacks " + mirror},
		"Sessions":            {class: gateways{features: traefik371}, target: sessions},
		"Traefik3.6.22":       {class: traefik(traefik3612 + " HTTPRouteNamedRouteRule"), target: sessions, refusal: "3.7.6"},
		"Traefik3.7.1":        {class: traefik(traefik371), target: sessions, refusal: "3.7.6"},
		"Traefik3.7.6":        {class: traefik(traefik376), target: sessions},
		"TraefikUnderWay":     {class: traefik(traefik371), target: begun, warning: "3.7.6"},
		"UnreadTraefik":       {class: hiddenTraefik, target: sessions, warning: "3.7.6"},
		"UnreadTraefikMirror": {class: hiddenTraefik, target: mirroring(100), refusal: mirror},
		"TraefikNineRules":    {class: traefik(traefik376), target: query, edit: rules(9)},
		"TraefikTenRules":     {class: traefik(traefik376), target: query, edit: rules(10), refusal: "rank spec.rules[0]"},
	} {
		t.Run(name, func(t *testing.T) {
			route := servedBy(cmp.Or(tc.class.controller, "example.com/gateway"), 1)
			if tc.edit != nil {
				tc.edit(route.Object["spec"].(spec))
			}
			p := tc.class.splitter(t, route, simpleRoute("GRPCRoute", "ledger-grpc", "ledger"))
			seen, err := p.Observe(t.Context(), tc.target, false)
			wantRefusal(t, err, tc.refusal)
			if (len(seen.Warnings) == 0) != (tc.warning == "") || !strings.Contains(fmt.Sprint(seen.Warnings), tc.warning) {
				t.Errorf("got the warnings %q, want %q", seen.Warnings, tc.warning)
			}
			wantRefusal(t, p.Raise(t.Context(), tc.target, 500, 1, nil), tc.refusal)
		})
	}
}

// TestClassChanges follows a class that loses and gains a feature, and counts its reads.
func TestClassChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mirror = "HTTPRouteRequestMirror"
		g, target, ctx := &gateways{features: mirror}, mirroring(100), t.Context()
		p := g.splitter(t, servedBy("example.com/gateway", 1))
		observe := func(reads int, refusal string) {
			t.Helper()
			g.reads = 0
			_, err := p.Observe(ctx, target, true)
			if wantRefusal(t, err, refusal); g.reads != reads {
				t.Errorf("%d reads, want %d", g.reads, reads)
			}
		}
		observe(2, "")
		time.Sleep(time.Hour)
		observe(0, "")

		g.features, target.Starting, target.Releasing = "HTTPRoute", true, true
		observe(2, mirror)
		g.forbidden = true
		observe(1, mirror)
		g.features, g.forbidden, target.Starting = mirror, false, false
		observe(0, mirror)
		time.Sleep(refusalAge)
		observe(2, "")

		target.Extras = target.Planned[0]
		must(t, p.Raise(ctx, target, 0, 1, nil))
		observe(0, "") // Weir's own mirror is no second one.
		g.features = "HTTPRoute"
		wantRefusal(t, p.Raise(ctx, target, 0, 2, nil), mirror)
		observe(0, mirror)

		target.Releasing, target.Extras = false, nil // A rollback.
		time.Sleep(time.Hour)
		observe(0, "")
		must(t, errors.Join(p.Lower(ctx, target, 0, 3), p.Restore(ctx, target, 3, nil)))
		target.Ending = true // The handover follows, when the route has no token any more.
		observe(0, "")
	})
}

// TestNoMirrorWithoutAnswer checks that a timeout does not count as a class that declares nothing.
func TestNoMirrorWithoutAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, target := &gateways{features: "HTTPRouteRequestMirror", hanging: true}, mirroring(100)
		p := g.splitter(t, servedBy("example.com/gateway", 1))
		target.Releasing, target.Extras = true, target.Planned[0]
		wantRefusal(t, p.Raise(t.Context(), target, 0, 1, nil), "deadline exceeded")
		g.hanging = false
		must(t, p.Raise(t.Context(), target, 0, 1, nil))
	})
}

func TestNoSessionsWithoutAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, target := (&gateways{hanging: true}).splitter(t, servedBy("example.com/gateway", 1)), sticky(500, 0)
		target.Routes, target.Releasing, target.Starting = target.Routes[:1], true, true
		_, err := p.Observe(t.Context(), target, true)
		wantRefusal(t, err, "deadline exceeded")
	})
}

// TestFormerController checks that the current controller stands for a class that cannot be read.
func TestFormerController(t *testing.T) {
	for generation, refusal := range map[int64]string{0: "NGINX Gateway Fabric lacks", 2: ""} {
		route, target := servedBy(nginxController, 1), sticky(500, 0)
		addStatus(route, "example.com/gateway", generation)
		target.Routes = target.Routes[:1]
		wantRefusal(t, (&gateways{forbidden: true}).splitter(t, route).Raise(t.Context(), target, 500, 1, nil), refusal)
	}
}

// TestHangingClass checks that a restarted controller does not wait for a class during a release.
func TestHangingClass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&gateways{hanging: true}).splitter(t, servedBy("example.com/gateway", 1))
		target, began := mirroring(100), time.Now()
		target.Releasing = true
		for range 3 {
			_, err := p.Observe(t.Context(), target, true)
			must(t, err)
		}
		if took := time.Since(began); took > urgentTimeout {
			t.Errorf("took %s", took)
		}
	})
}
