package cassandra

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
)

// stopped implements Nodes. It reports that Cassandra has been stopped for this duration.
type stopped time.Duration

func (s stopped) Ask(_ context.Context, targets []nodes.Target) map[types.UID]nodes.Answer {
	if targets[0].ManagementPort != 8080 {
		return nil
	}
	return map[types.UID]nodes.Answer{"pod": {Stopped: time.Duration(s)}}
}

// TestExitedUnderOperator checks that a node counts as unable to start if Cassandra stays stopped after
// cass-operator started it.
func TestExitedUnderOperator(t *testing.T) {
	for _, tc := range []struct {
		state   string
		stopped time.Duration
		want    bool
	}{{"Starting", time.Minute, true}, {"Started-not-Ready", time.Minute, true}, {"Starting", 10 * time.Second, false}, {"Ready-to-Start", time.Hour, false}} {
		f := newFixture(t, func(r *v1alpha1.CassandraRollout) { r.Status.Release.Stage = v1alpha1.StageProgressing })
		f.Nodes = stopped(tc.stopped)
		pod := &corev1.Pod{}
		if err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra-0"}, pod); err != nil {
			t.Fatal(err)
		}
		pod.Labels["cassandra.datastax.com/node-state"] = tc.state
		if err := f.api.Update(t.Context(), pod); err != nil {
			t.Fatal(err)
		}
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		if err := f.api.Status().Update(t.Context(), pod); err != nil {
			t.Fatal(err)
		}
		inputs, _ := f.reconcile(t, atRest)
		if got := inputs[0].Sets[0].Pods[0].CannotStart; strings.Contains(got, "server-system-logger") != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
