package ingress

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	networkingv1 "k8s.io/api/networking/v1"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestUsedRights checks that the controller uses exactly the permissions that the chart value "ingress"
// adds, and never tries to write a user's Ingress. As the only parallel test, it runs last.
func TestUsedRights(t *testing.T) {
	t.Parallel()
	s := open(t, "rights", "nginx")
	s.begin(s.ingress(), spec(25, 100))
	s.appliedAt(0)
	s.Abort()
	s.awaitNone(&networkingv1.IngressList{})

	rights := func(values map[string]any) map[audit.Right]bool {
		objects, err := chart.Render(values, chart.Cluster{})
		framework.Must(t, err)
		granted, err := audit.Granted(objects, chart.ReleaseName)
		framework.Must(t, err)
		return granted
	}
	added := rights(values())
	for right := range rights(nil) {
		delete(added, right)
	}
	s.Eventually("the audit log to show the granted rights", func(context.Context) error {
		used := usedRights(t)
		diff := cmp.Diff(added, used)
		return framework.Expect(diff == "" && len(used) > 0, "%d rights were used (-granted +used):\n%s", len(used), diff)
	})
}

// usedRights returns the controller's rights on Ingresses in the audit log. It ends the test if the
// controller was refused, or asked for a user's Ingress.
func usedRights(t *testing.T) map[audit.Right]bool {
	t.Helper()
	log, err := os.ReadFile(environment.AuditLog)
	framework.Must(t, err)
	used := map[audit.Right]bool{}
	for line := range bytes.Lines(log) {
		var e auditv1.Event
		// The last line may be incomplete. Tests act as Weir too, with another user agent.
		if json.Unmarshal(line, &e) != nil || e.UserAgent != "weir" || e.ObjectRef == nil || e.ObjectRef.APIGroup != "networking.k8s.io" {
			continue
		}
		ref := e.ObjectRef
		used[audit.Right(e.Verb+" "+ref.APIGroup+"/"+ref.Resource)] = true
		if ref.Name != "" && !strings.HasPrefix(ref.Name, "weir-") || e.Annotations["authorization.k8s.io/decision"] != "allow" {
			t.Fatalf("the controller tried to %s Ingress %s/%s", e.Verb, ref.Namespace, ref.Name)
		}
	}
	return used
}
