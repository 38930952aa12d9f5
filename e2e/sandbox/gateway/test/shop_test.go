//go:build e2e

package test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	gwv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
	"github.com/weir-dev/weir/e2e/sandbox/internal/testbox"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// shop is a namespace with versions of the demo app behind the gateway. Its
// name is also the hostname of its routes.
type shop struct {
	t    *testing.T
	name string
	// replicas holds the deployed replica count of each version.
	replicas map[string]int
}

func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{t: t, name: box.Namespace(t, "shop-"), replicas: map[string]int{}}
	t.Cleanup(func() {
		// Delete the pods, so that they do not slow down later tests.
		err := box.Kube.AppsV1().Deployments(s.name).DeleteCollection(context.Background(), metav1.DeleteOptions{}, metav1.ListOptions{})
		if err != nil {
			t.Error(err)
		}
	})
	return s
}

// deploy creates a Deployment and its Service for a version, and waits for the
// pods.
func (s *shop) deploy(version string, replicas int32, env ...corev1.EnvVar) {
	s.t.Helper()
	box.Expose(s.t, s.name, version, version)
	box.Deploy(s.t, s.name, version, replicas, testbox.Shop(version, env...))
	box.RolledOut(s.t, s.name, version)
	s.replicas[version] = int(replicas)
}

// share is a version and its weight.
type share struct {
	version string
	weight  int32
}

func backendRefs(shares []share) []gwv1.HTTPBackendRef {
	var refs []gwv1.HTTPBackendRef
	for _, sh := range shares {
		refs = append(refs, gwv1.HTTPBackendRef{BackendRef: backendRef(sh)})
	}
	return refs
}

func backendRef(sh share) gwv1.BackendRef {
	return gwv1.BackendRef{
		BackendObjectReference: gwv1.BackendObjectReference{Name: gwv1.ObjectName(sh.version), Port: ptr.To[gwv1.PortNumber](80)},
		Weight:                 &sh.weight,
	}
}

func (s *shop) parents() gwv1.CommonRouteSpec {
	return gwv1.CommonRouteSpec{ParentRefs: []gwv1.ParentReference{{Name: "sandbox", Namespace: ptr.To[gwv1.Namespace]("default")}}}
}

// route creates the shop's HTTPRoute and waits until it is applied.
func (s *shop) route(rule gwv1.HTTPRouteRule) {
	s.t.Helper()
	route := &gwv1.HTTPRoute{ObjectMeta: metav1.ObjectMeta{Name: "shop"}, Spec: gwv1.HTTPRouteSpec{
		CommonRouteSpec: s.parents(), Hostnames: []gwv1.Hostname{gwv1.Hostname(s.name)}, Rules: []gwv1.HTTPRouteRule{rule},
	}}
	if _, err := box.gw.GatewayV1().HTTPRoutes(s.name).Create(s.t.Context(), route, metav1.CreateOptions{}); err != nil {
		s.t.Fatal(err)
	}
	s.applied()
	s.awaitEndpoints()
}

// awaitEndpoints waits until the gateway knows all pods of the route's backends, which no status reports.
func (s *shop) awaitEndpoints() {
	s.t.Helper()
	testbox.Eventually(s.t, "endpoints in the gateway", func(context.Context) error {
		response := admin(s.t, "/debug/config")
		defer response.Body.Close() //nolint:errcheck // it is only read
		var rules []proxy.Description
		if err := json.NewDecoder(response.Body).Decode(&rules); err != nil {
			return fmt.Errorf("gateway: %w", err)
		}
		at := slices.IndexFunc(rules, func(d proxy.Description) bool { return d.Route == s.name+"/shop" })
		if at < 0 {
			return errors.New("the gateway has no rule of the route")
		}
		for _, b := range slices.Concat(rules[at].Backends, rules[at].Mirrors) {
			if want := s.replicas[b.Service]; len(b.Endpoints) != want {
				return fmt.Errorf("%s has the endpoints %v, want %d", b.Service, b.Endpoints, want)
			}
		}
		return nil
	})
}

// shift changes the weights, waits until the status reports them as applied, and returns that time.
func (s *shop) shift(shares ...share) time.Time {
	s.t.Helper()
	patch, err := json.Marshal([]map[string]any{{"op": "replace", "path": "/spec/rules/0/backendRefs", "value": backendRefs(shares)}})
	if err != nil {
		s.t.Fatal(err)
	}
	routes := box.gw.GatewayV1().HTTPRoutes(s.name)
	if _, err := routes.Patch(s.t.Context(), "shop", types.JSONPatchType, patch, metav1.PatchOptions{}); err != nil {
		s.t.Fatal(err)
	}
	return s.applied()
}

func (s *shop) applied() time.Time {
	s.t.Helper()
	testbox.Eventually(s.t, "HTTPRoute", func(ctx context.Context) error {
		r, err := box.gw.GatewayV1().HTTPRoutes(s.name).Get(ctx, "shop", metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("API server: %w", err)
		}
		return applied(r.Generation, r.Status.Parents)
	})
	return time.Now()
}

// applied returns an error unless there is one parent and all its conditions are true for generation.
func applied(generation int64, parents []gwv1.RouteParentStatus) error {
	if len(parents) != 1 || len(parents[0].Conditions) != 2 {
		return fmt.Errorf("parents %+v, want one with two conditions", parents)
	}
	for _, c := range parents[0].Conditions {
		if c.Status != metav1.ConditionTrue || c.ObservedGeneration != generation {
			return fmt.Errorf("condition %+v, want it true for generation %d", c, generation)
		}
	}
	return nil
}

// load starts a load on the shop through the gateway and returns its log.
func (s *shop) load(rate int, flags ...string) *load.Log {
	s.t.Helper()
	return box.Load(s.t, "load-"+s.name, append([]string{
		"--target=http://10.0.0.3/shop.Shop/Buy", "--host=" + s.name, "--rate=" + strconv.Itoa(rate), "--bind=10.244.250.1",
	}, flags...)...)
}

// countBrief is like testbox.Count, but first waits for a response. In a short interval, a slow gateway
// may complete no request.
func countBrief(t *testing.T, log *load.Log, from time.Time, over time.Duration) load.Counts {
	t.Helper()
	testbox.Eventually(t, "a response", func(context.Context) error {
		err := log.Refresh()
		if err == nil && log.DueBetween(from, from.Add(over)).Total() == 0 {
			err = errors.New("none yet")
		}
		return err
	})
	return testbox.Count(t, log, from, over)
}

// admin requests path from the gateway's admin port.
func admin(t *testing.T, path string) *http.Response {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DialContext: box.Control.DialContext, DisableKeepAlives: true}}
	response, err := client.Get("http://10.0.0.3:9100" + path)
	if err != nil {
		t.Fatal(err)
	}
	return response
}
