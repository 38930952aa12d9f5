package people

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// namesake is a Rollout with the name and the gates of the CassandraRollout in the manual.
const namesake = `apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: orders}
spec:
  workloadRef: {kind: Deployment, name: orders}
  notifications: [{channelRef: {name: buttons}}]
  steps: [{replicas: 1, gates: {approvals: [{name: dba}, {name: calendar, channelRef: {name: calendar}}]}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: namesake}
rules: [{apiGroups: [weir.dev], resources: [rollouts/dba], verbs: [approve]}]
`

// TestRing takes the CassandraRollout of the manual through two datacenters with a button, a
// webhook and a pasted command. A Rollout of the same name waits all the while.
func TestRing(t *testing.T) {
	useChat(t)
	useApp(t)
	var isOpen atomic.Bool
	serve(t, badIP+":8081", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct {
			Data struct{ Kind, Datacenter string }
		}
		if json.NewDecoder(r.Body).Decode(&request) == nil && isOpen.Load() && request.Data.Kind == "CassandraRollout" && request.Data.Datacenter == "us-1" {
			_, _ = io.WriteString(w, `{"answer": "allow"}`)
			return
		}
		_, _ = io.WriteString(w, `{"answer": "wait", "retryAfter": "10s", "reason": "no window yet"}`)
	}))
	secretFor(t, "calendar", "http://"+badHost+":8081/")
	s, err := environment.NewNamespace(t.Context(), "data")
	must(t, err)
	here := func(args ...string) string { return kubectl(t, framework.Admin, append(args, "-n", s.Namespace)...) }
	apply(t, s, systemChannel("calendar"))
	release(t, s, "orders", namesake)
	apply(t, s, datacenter("eu-1")+datacenter("us-1")+"---\n"+printed(manual, "# A ring"))
	here("patch", "wcr/orders", "--type=merge", "-p", `{"spec": {"notifications": [{"channelRef": {"name": "buttons"}}, {"channelRef": {"name": "releases"}}]}}`)
	here("create", "rolebinding", "dba", "--role=orders-dba", "--group=sre-leads")
	here("create", "rolebinding", "approver", "--clusterrole=weir-approver", "--group=sre-leads")
	here("create", "rolebinding", "namesake", "--role=namesake", "--user=carol")
	here("rollout", "status", "statefulset/eu-1", "statefulset/us-1", "--timeout="+patience.String())
	defer func() {
		if t.Failed() {
			t.Log(here("get", "wcr/orders", "-o", "jsonpath={.status}"))
		}
	}()
	reconcileRing(t, client.ObjectKey{Namespace: s.Namespace, Name: "orders"})
	here("wait", "wcr/orders", `--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Stable`, "--timeout="+patience.String())
	here("set", "image", "statefulset/eu-1", "statefulset/us-1", "cassandra=cassandra:v2")

	const asks = "prod-eu: CassandraRollout data/orders waits for approval "
	first := offers(t, asks+"dba in eu-1, 0 of 1\nRelease 1: cassandra v1 to v2", "Approve dba")
	presses(t, carol, asks, "Approve dba")
	whispers(t, carol, "you may not answer gate dba of CassandraRollout orders: it needs verb approve on cassandrarollouts/dba")
	presses(t, alice, asks, "Approve dba")

	framework.Eventually(t, patience, "an Event on the CassandraRollout", func(context.Context) error {
		if events := here("events", "--for", "cassandrarollout/orders"); !strings.Contains(events, "no window yet") {
			return fmt.Errorf("it has %s", events)
		}
		return nil
	})
	isOpen.Store(true)

	offers(t, asks+"irreversible in us-1", "Approve irreversible")
	reads(t, "big-oa")
	acknowledged(t, func() error { return chat.Forge(bob, first) }) // The button of eu-1 must not count in us-1.
	presses(t, alice, asks, "Approve irreversible")

	framework.Eventually(t, patience, "the question in the chat without buttons", func(context.Context) error {
		for _, m := range chat.Messages() {
			if m.Channel == "releases" && strings.HasPrefix(m.Text, asks+"dba in us-1") {
				paste(t, framework.Alice, strings.Split(m.Text, "`")[1])
				return nil
			}
		}
		return fmt.Errorf("it shows %+v", chat.Messages())
	})
	reads(t, "CassandraRollout data/orders has promoted release 1")
	counted(t, s, "CassandraRollout calendar channel:calendar", "CassandraRollout dba alice", "CassandraRollout dba alice", "CassandraRollout irreversible alice")

	here("set", "image", "statefulset/eu-1", "statefulset/us-1", "cassandra=cassandra:v3")
	offers(t, asks+"dba in eu-1, 0 of 1\nRelease 2", "Reject dba")
	presses(t, alice, asks, "Reject dba")
	acknowledged(t, func() error { return chat.Submit(alice, "compactions pile up") })
	offers(t, "CassandraRollout data/orders has stopped release 2", "Retry")
	reads(t, "rejected by alice: compactions pile up")

	const other = "prod-eu: data/orders waits for approval "
	offers(t, other+"dba, 0 of 1", "Approve dba")
	presses(t, carol, other, "Approve dba")
	offers(t, other+"calendar, 0 of 1", "Approve calendar")
}

// counted waits until exactly some Approvals count, given by kind, gate and approver.
func counted(t *testing.T, s *framework.Shop, want ...string) {
	t.Helper()
	framework.Eventually(t, patience, "the Approvals that count", func(ctx context.Context) error {
		var list v1alpha1.ApprovalList
		if err := environment.Admin.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
			return err
		}
		var got []string
		for i := range list.Items {
			if a := &list.Items[i]; meta.IsStatusConditionTrue(a.Status.Conditions, v1alpha1.ConditionAccepted) {
				got = append(got, a.Spec.TargetRef.Kind+" "+a.Spec.Gate+" "+a.Spec.Approver.Username)
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Errorf("-want +got:\n%s", diff)
		}
		return nil
	})
}
