package istio

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

const ambientLabel, waypointLabel, noWaypoint = dataplaneMode + ": ambient", useWaypoint + ": waypoint", useWaypoint + ": none"

func objectf(t *testing.T, format string, args ...any) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(fmt.Appendf(nil, "{"+format+"}", args...), u); err != nil {
		t.Fatal(err)
	}
	return u
}

// webService returns the namespace shop and its Service web, with the given labels and conditions.
func webService(t *testing.T, namespace, service, conditions string) []*unstructured.Unstructured {
	t.Helper()
	return []*unstructured.Unstructured{
		objectf(t, "apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {%s}}", namespace),
		objectf(t, "apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop, labels: {%s}}, spec: {selector: {app: web}}, status: {conditions: [%s]}", service, conditions),
	}
}

func wantRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (!errors.As(err, new(*providers.UnsupportedError)) || !strings.Contains(err.Error(), want)) {
		t.Errorf("got %v, want the refusal %q", err, want)
	}
}

func withoutLists(c client.WithWatch) client.Reader {
	return interceptor.NewClient(c, interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		return errors.New("etcd is down")
	}})
}

func TestCheckAccess(t *testing.T) {
	const web, canary = "{kind: Service, name: web}", "{group: core, kind: Service, name: web-canary}"
	const onWeb, onCanary = "targetRefs: [" + web + "]", "targetRefs: [" + canary + "]"
	key := client.ObjectKey{Namespace: "shop", Name: "web"}
	for name, tc := range map[string]struct {
		namespace, service string
		specs              []string
		want               string
	}{
		"Bypassed":     {"", waypointLabel, []string{onWeb}, `add Service "web-canary" to spec.targetRefs`},
		"ByNamespace":  {waypointLabel, "", []string{onWeb}, "/p0: spec.targetRefs:"},
		"TargetRef":    {waypointLabel, "", []string{"targetRef: " + web}, "/p0: spec.targetRef:"},
		"Both":         {waypointLabel, "", []string{"targetRefs: [" + web + "," + canary + "]"}, ""},
		"Copy":         {waypointLabel, "", []string{"action: ALLOW, targetRef: " + web, onCanary}, ""},
		"WeakerCopy":   {waypointLabel, "", []string{onWeb, "rules: [{}], " + onCanary}, "/p0:"},
		"OneOfTwo":     {waypointLabel, "", []string{"targetRefs: [" + web + "," + canary + "]", "action: DENY, " + onWeb}, "/p1:"},
		"OtherTargets": {waypointLabel, "", []string{"selector: {}", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}]"}, ""},
		"Sidecars":     {"", "", []string{onWeb}, ""},
		"OptedOut":     {waypointLabel, noWaypoint, []string{onWeb}, ""},
	} {
		for _, kind := range AccessKinds() {
			t.Run(name+"/"+kind.Kind, func(t *testing.T) {
				objects := webService(t, tc.namespace, tc.service, "")
				for i, spec := range tc.specs {
					objects = append(objects, objectf(t, "apiVersion: %s, kind: %s, metadata: {name: p%d, namespace: shop}, spec: {%s}", kind.GroupVersion(), kind.Kind, i, spec))
				}
				wantRefusal(t, CheckAccess(t.Context(), newCluster(t, objects...), key, "web-canary"), tc.want)
			})
		}
	}
	for _, unenforced := range []string{"metadata: {annotations: {istio.io/dry-run: 'true'}}, spec: {%s}", "spec: {action: AUDIT, %s}"} {
		if len(enforced([]unstructured.Unstructured{*objectf(t, "kind: AuthorizationPolicy, "+unenforced, onWeb)}).Items) > 0 {
			t.Errorf("%s counts as protection", unenforced)
		}
	}
	for labels, fails := range map[string]bool{waypointLabel: true, "": false} {
		if err := CheckAccess(t.Context(), withoutLists(newCluster(t, webService(t, labels, "", "")...)), key, "web-canary"); (err != nil) != fails {
			t.Errorf("unreadable policies, labels %q: got %v", labels, err)
		}
	}
}

func TestWaypoints(t *testing.T) {
	const (
		virtual = "apiVersion: networking.istio.io/v1, kind: VirtualService, spec: {hosts: [web], gateways: [%s]}"
		http    = "apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, spec: {parentRefs: [%s]}"
		parent  = "{kind: Service, name: web}"
	)
	for name, tc := range map[string]struct{ namespace, service, condition, pod, want string }{
		"None":        {namespace: ambientLabel, want: "it has no waypoint"},
		"PodLabel":    {pod: "labels: {app: web, " + ambientLabel + "}", want: "it has no waypoint"},
		"Captured":    {pod: "labels: {app: web}, annotations: {ambient.istio.io/redirection: enabled}", want: "it has no waypoint"},
		"OptedOut":    {namespace: ambientLabel + "," + waypointLabel, service: noWaypoint, want: noWaypoint},
		"Unbound":     {namespace: ambientLabel, service: waypointLabel, condition: "{type: " + waypointBound + ", status: 'False', message: not ready}", want: "(not ready)"},
		"OfService":   {namespace: ambientLabel, service: waypointLabel},
		"OfNamespace": {namespace: ambientLabel + "," + waypointLabel},
		"NotAmbient":  {},
		"Sidecar":     {namespace: ambientLabel, pod: "labels: {app: web}, annotations: {sidecar.istio.io/status: x}"},
		"PodOptedOut": {namespace: ambientLabel, pod: "labels: {app: web, " + dataplaneMode + ": none}"},
		"NoPods":      {namespace: ambientLabel, pod: "labels: {app: other}"},
	} {
		t.Run(name, func(t *testing.T) {
			pod := objectf(t, "apiVersion: v1, kind: Pod, metadata: {name: web, namespace: shop, %s}", cmp.Or(tc.pod, "labels: {app: web}"))
			part := Part(newCluster(t, append(webService(t, tc.namespace, tc.service, tc.condition), pod)...), nil)
			for _, r := range []struct{ format, parents, refusal, warning string }{
				{virtual, "", tc.want, ""}, {virtual, "mesh, edge", "", tc.want}, {virtual, "edge", "", ""},
				{http, parent, tc.want, ""}, {http, parent + ", {name: edge}", "", tc.want}, {http, "{name: edge}", "", ""},
			} {
				route, status := objectf(t, "metadata: {name: web, namespace: shop}, "+r.format, r.parents), split.Status{}
				wantRefusal(t, part.Attached(t.Context(), targetOf("web"), []*unstructured.Unstructured{route}), r.refusal)
				ending := targetOf("web")
				ending.Ending = true
				wantRefusal(t, part.Attached(t.Context(), ending, []*unstructured.Unstructured{route}), "")
				part.Amend(t.Context(), targetOf("web"), route, true, &status)
				if got := strings.Join(status.Warnings, ""); (got == "") != (r.warning == "") || !strings.Contains(got, r.warning) {
					t.Errorf("%s for %q: got the warning %q, want %q", route.GetKind(), r.parents, got, r.warning)
				}
			}
		})
	}
	for _, tc := range []struct {
		namespace, annotations string
		fails                  bool
	}{{ambientLabel, "", true}, {ambientLabel, "weir.dev/seq: '1'", false}, {"", "", false}} {
		broken := waypoints{withoutLists(newCluster(t, webService(t, tc.namespace, "", "")...))}
		route := objectf(t, "metadata: {namespace: shop, annotations: {%s}}, "+virtual, tc.annotations, "")
		if err := broken.attached(t.Context(), []*unstructured.Unstructured{route}); (err != nil) != tc.fails {
			t.Errorf("unreadable pods, %+v: got %v", tc, err)
		}
	}
}

func TestNoPoliciesAreReadWithoutWaypoint(t *testing.T) {
	c := interceptor.NewClient(newCluster(t, webService(t, "", "", "")...), interceptor.Funcs{
		List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
			t.Errorf("read a %s", list.GetObjectKind().GroupVersionKind().Kind)
			return nil
		},
	})
	wantRefusal(t, CheckAccess(t.Context(), c, client.ObjectKey{Namespace: "shop", Name: "web"}, "web-canary"), "")
}
