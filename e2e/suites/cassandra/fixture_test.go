package cassandra

import (
	"context"
	"os"
	"reflect"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
)

// The nodes of the usual ring.
const (
	eu1, eu2, eu3 = "eu-1/cassandra-eu-1-r1-0", "eu-1/cassandra-eu-1-r2-0", "eu-1/cassandra-eu-1-r3-0"
	us1, us2, us3 = "us-1/cassandra-us-1-r1-0", "us-1/cassandra-us-1-r2-0", "us-1/cassandra-us-1-r3-0"
)

var (
	oneDatacenter  = []testring.Datacenter{{Name: "eu-1"}}
	twoDatacenters = []testring.Datacenter{{Name: "eu-1"}, {Name: "us-1"}}
	// defaultLayout has two datacenters of three racks, with one node each.
	defaultLayout = testring.Layout{Version: "5.0.4", Datacenters: twoDatacenters, Nodes: 3}
)

// current is the ring that is up, if any. There is only one at a time.
var current *testring.Ring

func discardRing() error {
	if current == nil {
		return nil
	}
	defer func() { current = nil }()
	return current.Down(context.Background())
}

// fixture adds the actions and checks of this suite to a ring's fixture.
type fixture struct {
	*testring.Fixture
	// reusable is true if the next test may reuse the ring, provided that this test passes.
	reusable bool
}

// shared returns a fixture with the default ring, which the test must leave healthy and up to date.
func shared(t *testing.T) *fixture {
	t.Helper()
	f := own(t, defaultLayout)
	f.reusable = true
	return f
}

// own returns a fixture with a ring that is discarded after the test.
func own(t *testing.T, layout testring.Layout) *fixture {
	t.Helper()
	if current != nil && reflect.DeepEqual(current.Layout, layout) {
		f := newFixture(t)
		f.deleteRollouts()
		return f
	}
	f := empty(t, layout)
	f.Must(f.Start(t.Context()))
	f.Logf("the ring is up")
	return f
}

// empty returns a fixture with a sandbox and a controller, but no nodes.
func empty(t *testing.T, layout testring.Layout) *fixture {
	t.Helper()
	err := discardRing()
	if err == nil {
		current, err = testring.Up(t.Context(), layout)
	}
	framework.Must(t, err)
	f := newFixture(t)
	self, err := os.Executable()
	f.Must(err)
	f.Control("start", framework.ControllerName, "--env", asController+"="+cluster.Kubeconfig(f.Dir, string(framework.Weir), false), "--", self)
	f.Logf("the sandbox is up")
	return f
}

// newFixture returns a fixture for the current ring. Unless that is reusable, it ends with the test.
func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: testring.NewFixture(t, current)}
	t.Cleanup(func() {
		if t.Failed() {
			log := f.ControllerLog(t.Context())
			t.Logf("the controller:\n%s", log[max(0, len(log)-4000):])
			f.SaveLogs()
		}
		if t.Failed() || !f.reusable {
			f.Must(discardRing())
		}
	})
	return f
}

// deleteRollouts deletes the CassandraRollouts of the previous scenario.
func (f *fixture) deleteRollouts() {
	f.T.Helper()
	list := &v1alpha1.CassandraRolloutList{}
	f.Must(f.Admin.List(f.T.Context(), list))
	for i := range list.Items {
		f.Delete(&list.Items[i])
	}
	for i := range list.Items {
		f.AwaitGone(&list.Items[i])
	}
	// The next scenario must not inherit the failures of this one.
	f.push(func(set *appsv1.StatefulSet) { delete(set.Annotations, "weir.dev/datacenter-memory") })
}

// begin hands the ring to Weir and starts the load.
func (f *fixture) begin() {
	f.T.Helper()
	f.ManageRing()
	f.AwaitReason(v1alpha1.ReasonStable)
	f.LoadRing()
}
