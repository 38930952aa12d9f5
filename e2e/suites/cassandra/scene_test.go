package cassandra

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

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
	// usual has two datacenters of three racks, with one node each.
	usual = testring.Layout{Version: "5.0.4", Datacenters: twoDatacenters, Nodes: 3}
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

// scene is a ring as one scenario uses it.
type scene struct {
	*testring.Ring
	t *testing.T
	// rollout is the CassandraRollout as it was last read.
	rollout *v1alpha1.CassandraRollout
	witness *testring.Witness
	// reusable says that the next scenario may have the ring, if this one passes.
	reusable bool
}

// shared gives a scenario the usual ring, which it must leave healthy and up to date.
func shared(t *testing.T) *scene {
	t.Helper()
	s := own(t, usual)
	s.reusable = true
	return s
}

// own gives a scenario a ring that ends with it.
func own(t *testing.T, layout testring.Layout) *scene {
	t.Helper()
	if current != nil && reflect.DeepEqual(current.Layout, layout) {
		return enter(t)
	}
	s := empty(t, layout)
	s.must(s.Start(t.Context()))
	s.log("the ring is up")
	return s
}

// empty gives a scenario a sandbox with a controller, but no nodes.
func empty(t *testing.T, layout testring.Layout) *scene {
	t.Helper()
	err := discardRing()
	if err == nil {
		current, err = testring.Up(t.Context(), layout)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := enter(t)
	self, err := os.Executable()
	s.must(err)
	s.sandbox("start", framework.ControllerName, "--env", asController+"="+cluster.Kubeconfig(s.Dir, string(framework.Weir), false), "--", self)
	s.log("the sandbox is up")
	return s
}

func enter(t *testing.T) *scene {
	s := &scene{Ring: current, t: t, rollout: current.Rollout()}
	t.Cleanup(s.leave)
	return s
}

// leave hands the ring on, or ends it so that the next scenario starts afresh.
func (s *scene) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if s.reusable && !s.t.Failed() {
		err := s.deleteRollouts(ctx)
		if err == nil {
			return
		}
		s.t.Errorf("cannot delete the CassandraRollouts: %v", err)
	}
	if s.t.Failed() {
		log := s.ControllerLog(ctx)
		s.t.Logf("the controller:\n%s", log[max(0, len(log)-4000):])
		for _, dir := range []string{"logs", "pods"} {
			if err := os.CopyFS(filepath.Join(s.t.ArtifactDir(), dir), os.DirFS(filepath.Join(s.Dir, dir))); err != nil {
				s.t.Log(err)
			}
		}
	}
	s.must(discardRing())
}

func (s *scene) deleteRollouts(ctx context.Context) error {
	if err := s.Admin.DeleteAllOf(ctx, &v1alpha1.CassandraRollout{}, client.InNamespace(testring.Namespace)); err != nil {
		return err
	}
	for left := (&v1alpha1.CassandraRolloutList{}); ; time.Sleep(lookInterval) {
		if err := s.Admin.List(ctx, left); err != nil || len(left.Items) == 0 {
			return err
		}
	}
}

// begin hands the ring to Weir and starts the load.
func (s *scene) begin() {
	s.t.Helper()
	s.create()
	s.awaitReason(v1alpha1.ReasonStable)
	s.startLoad()
}

// create creates the CassandraRollout, and watches the pods from then on.
func (s *scene) create() {
	s.t.Helper()
	var err error
	s.witness, err = s.Watch(s.t.Context())
	s.must(err)
	s.t.Cleanup(func() { s.must(errors.Join(s.witness.Faults()...)) })
	s.must(s.Admin.Create(s.t.Context(), s.rollout))
}

// startLoad sends requests until the scenario ends. None may fail.
func (s *scene) startLoad() {
	s.t.Helper()
	load, err := s.StartLoad(s.t.Context())
	s.must(err)
	s.t.Cleanup(func() {
		served, failed := load.Stop()
		s.log("%d requests served, %d failed", served, len(failed))
		if served == 0 || len(failed) > 0 {
			s.t.Errorf("the first failed requests: %v", errors.Join(failed[:min(len(failed), 10)]...))
		}
	})
}

func (s *scene) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) log(format string, args ...any) {
	s.t.Helper()
	s.t.Logf(time.Now().Format(time.TimeOnly)+" "+format, args...)
}
