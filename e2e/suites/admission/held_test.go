package admission

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// retargetedService is the Service web after a push has pointed it at a version that is still held.
const retargetedService = `apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web, version: "2"}
  ports: [{name: http, port: 80, targetPort: 9090}, {name: metrics, port: 81, targetPort: 8081}]
`

// hold is Weir's patch that points the Service back at the stable version.
const hold = `{"metadata":{"labels":{"weir.dev/pin":"abc","weir.dev/rollout":"web"},
	"annotations":{"weir.dev/held":"selector app=web,version=2 app=web,version=1;80/TCP 9090 8080"}},
	"spec":{"selector":{"version":"1"},"ports":[{"name":"http","port":80,"targetPort":8080},{"name":"metrics","port":81,"targetPort":8081}]}}`

// serviceTargets holds a Service's selector and target ports, and whether Weir has saved the user's values.
type serviceTargets struct {
	Selector    map[string]string
	HTTP, Other string
	Held        bool
}

func targetsOf(s *corev1.Service) serviceTargets {
	return serviceTargets{s.Spec.Selector, s.Spec.Ports[0].TargetPort.String(), s.Spec.Ports[1].TargetPort.String(), s.Annotations[v1alpha1.HeldAnnotation] != ""}
}

// TestHeldIsKept checks that reapplying a Service does not point it away from the serving version, while
// new edits take effect.
func TestHeldIsKept(t *testing.T) {
	stable := map[string]string{"app": "web", "version": "1", "pod-template-hash": "abc"}
	kept := serviceTargets{stable, "8080", "8081", true}
	cases := map[string]struct {
		reason, input string
		args          []string
		want          serviceTargets
	}{
		"ClientSideApply": {"GitOps in the manner of kubectl apply", retargetedService, []string{"apply", "-f", "-"}, kept},
		"ForcedApply":     {"GitOps in the manner of Flux", retargetedService, []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}, kept},
		"Replace":         {"GitOps in the manner of Argo CD's Replace=true", retargetedService, []string{"replace", "-f", "-"}, kept},
		"Label":           {"a write about something else", "", []string{"label", "service/web", "team=shop"}, kept},
		"AnotherPort": {
			"the next push", edit(retargetedService, "9090", "9191"), []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}, serviceTargets{stable, "9191", "8081", true},
		},
		"AnotherLabel": {
			"the next push", edit(retargetedService, `"2"`, `"3"`), []string{"replace", "-f", "-"},
			serviceTargets{map[string]string{"app": "web", "version": "3", "pod-template-hash": "abc"}, "8080", "8081", true},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newNamespace(t)
			c.kubectl(t, framework.GitOps, retargetedService, "apply", "--server-side", "-f", "-")
			c.patchService(t, hold)
			if diff := cmp.Diff(kept, targetsOf(c.service(t))); diff != "" {
				t.Fatalf("Weir's own write: -want, +got:\n%s", diff)
			}
			c.kubectl(t, framework.GitOps, tc.input, tc.args...)
			if diff := cmp.Diff(tc.want, targetsOf(c.service(t))); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestHeldIsNoDrift checks that a server-side diff of a held Service is empty.
func TestHeldIsNoDrift(t *testing.T) {
	c := newNamespace(t)
	c.kubectl(t, framework.GitOps, retargetedService, "apply", "--server-side", "-f", "-")
	c.patchService(t, hold)
	if out, _ := c.kubectl(t, framework.GitOps, retargetedService, "diff", "--server-side", "-f", "-"); out != "" {
		t.Errorf("what is held shows as a drift:\n%s", out)
	}
}
