package admission

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// turned is the Service web as a push has turned it to a version that is still held.
const turned = `apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web, version: "2"}
  ports: [{name: http, port: 80, targetPort: 9090}, {name: metrics, port: 81, targetPort: 8081}]
`

// hold is Weir's write that has the Service fit the stable version.
const hold = `{"metadata":{"labels":{"weir.dev/pin":"abc","weir.dev/rollout":"web"},
	"annotations":{"weir.dev/held":"selector app=web,version=2 app=web,version=1;80/TCP 9090 8080"}},
	"spec":{"selector":{"version":"1"},"ports":[{"name":"http","port":80,"targetPort":8080},{"name":"metrics","port":81,"targetPort":8081}]}}`

// leading is where the Service web leads, and for what its user's words are kept.
type leading struct {
	Selector    map[string]string
	HTTP, Other string
	Held        bool
}

func leadingOf(s *corev1.Service) leading {
	return leading{s.Spec.Selector, s.Spec.Ports[0].TargetPort.String(), s.Spec.Ports[1].TargetPort.String(), s.Annotations[v1alpha1.HeldAnnotation] != ""}
}

// What a tool writes again and again must not turn the Service away from the version that
// has it; what is new is the user's.
func TestHeldIsKept(t *testing.T) {
	stable := map[string]string{"app": "web", "version": "1", "pod-template-hash": "abc"}
	kept := leading{stable, "8080", "8081", true}
	cases := map[string]struct {
		reason, input string
		args          []string
		want          leading
	}{
		"ClientSideApply": {"GitOps in the manner of kubectl apply", turned, []string{"apply", "-f", "-"}, kept},
		"ForcedApply":     {"GitOps in the manner of Flux", turned, []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}, kept},
		"Replace":         {"GitOps in the manner of Argo CD's Replace=true", turned, []string{"replace", "-f", "-"}, kept},
		"Label":           {"a write about something else", "", []string{"label", "service/web", "team=shop"}, kept},
		"AnotherPort": {
			"the next push", edit(turned, "9090", "9191"), []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}, leading{stable, "9191", "8081", true},
		},
		"AnotherLabel": {
			"the next push", edit(turned, `"2"`, `"3"`), []string{"replace", "-f", "-"},
			leading{map[string]string{"app": "web", "version": "3", "pod-template-hash": "abc"}, "8080", "8081", true},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newNamespace(t)
			c.kubectl(t, framework.GitOps, turned, "apply", "--server-side", "-f", "-")
			c.patchService(t, hold)
			if diff := cmp.Diff(kept, leadingOf(c.service(t))); diff != "" {
				t.Fatalf("Weir's own write: -want, +got:\n%s", diff)
			}
			c.kubectl(t, framework.GitOps, tc.input, tc.args...)
			if diff := cmp.Diff(tc.want, leadingOf(c.service(t))); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// No drift: a tool that compares by the API server finds nothing to do.
func TestHeldIsNoDrift(t *testing.T) {
	c := newNamespace(t)
	c.kubectl(t, framework.GitOps, turned, "apply", "--server-side", "-f", "-")
	c.patchService(t, hold)
	if out, _ := c.kubectl(t, framework.GitOps, turned, "diff", "--server-side", "-f", "-"); out != "" {
		t.Errorf("what is held shows as a drift:\n%s", out)
	}
}
