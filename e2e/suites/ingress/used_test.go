package ingress

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestUsedRights comes last. The controller has used exactly the rights that the value ingress
// adds, and has never tried to write an Ingress of a user.
func TestUsedRights(t *testing.T) {
	rights := func(values map[string]any) map[audit.Right]bool {
		objects, err := chart.Render(values, chart.Cluster{})
		must(t, err)
		granted, err := audit.Granted(objects, chart.ReleaseName)
		must(t, err)
		return granted
	}
	added := rights(values())
	for right := range rights(nil) {
		delete(added, right)
	}
	log, err := os.ReadFile(environment.AuditLog)
	must(t, err)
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
			t.Errorf("the controller tried to %s Ingress %s/%s", e.Verb, ref.Namespace, ref.Name)
		}
	}
	if diff := cmp.Diff(added, used); diff != "" || len(used) == 0 {
		t.Errorf("%d rights were used (-granted +used):\n%s", len(used), diff)
	}
}
