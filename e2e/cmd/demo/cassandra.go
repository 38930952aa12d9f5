package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

const (
	// ringTimeout bounds each wait for the ring.
	ringTimeout = 15 * time.Minute
	// cutDuration is how long the network cut lasts after Weir has reported it.
	cutDuration = 20 * time.Second
)

// ringDemo restarts a Cassandra ring with the real controller and its default intervals.
type ringDemo struct {
	*testring.Ring
	rollout  *v1alpha1.CassandraRollout
	recorder *testring.Recorder
	began    time.Time
	shown    int // restarts that have been printed
}

// runCassandra shows a rolling restart of two datacenters under load, and a network cut that blocks it.
func runCassandra(ctx context.Context, keep bool) (err error) {
	printLine("starting a Kubernetes control plane and six Cassandra nodes in two datacenters on this machine ...")
	ring, err := testring.Up(ctx, testring.Layout{Version: "5.0.4", Datacenters: []testring.Datacenter{{Name: "eu-1"}, {Name: "us-1"}}, Nodes: 3})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, ring.Down(context.WithoutCancel(ctx))) }()
	d := &ringDemo{Ring: ring, rollout: ring.Rollout()}
	if err := d.prepare(ctx); err != nil {
		return err
	}
	load, err := d.StartLoad(ctx)
	if err != nil {
		return err
	}
	printLine("in each datacenter a client reads and writes at LOCAL_QUORUM")
	err = d.restart(ctx)
	served, failed := load.Stop()
	if err != nil {
		return err
	}
	faults := d.recorder.Faults()
	printLine("%d nodes restarted, %d of them while another was down\n%d requests were served, %d failed", d.shown, len(faults), served, len(failed))
	if keep {
		binary, _ := framework.Binary("weir") // The binary has already run, so it exists.
		printLine("\nThe ring stays up until Ctrl-C. In another terminal:\n\n  export KUBECONFIG=%q\n  %s check wcr/shop -n %s", d.Kubeconfig(framework.Admin), binary, testring.Namespace)
		<-ctx.Done()
	}
	return errors.Join(slices.Concat(faults, failed)...)
}

// prepare starts the controller and the nodes, and creates the CassandraRollout.
func (d *ringDemo) prepare(ctx context.Context) (err error) {
	if err := d.StartController(ctx, framework.ControllerName); err != nil {
		return err
	}
	if err := d.Start(ctx); err != nil {
		return err
	}
	if d.recorder, err = d.Record(ctx); err != nil {
		return err
	}
	if err := d.Admin.Create(ctx, d.rollout); err != nil {
		return fmt.Errorf("cannot create the CassandraRollout: %w", err)
	}
	return d.await(ctx, d.isStable)
}

func (d *ringDemo) restart(ctx context.Context) error {
	d.began = time.Now()
	if err := d.weir(ctx, "restart"); err != nil {
		return err
	}
	// Expediting covers only the templates that Weir has observed, so wait for all of them.
	if err := d.await(ctx, func() bool { return d.rollout.Status.Updated == "0/3" }); err != nil {
		return err
	}
	printLine("Weir would wait two minutes for further changes. Expediting ends that wait and overrides any Freeze, but skips no gate or check:")
	if err := d.weirAs(ctx, framework.Admin, "expedite"); err != nil {
		return err
	}
	if err := d.await(ctx, func() bool { return d.shown >= 2 }); err != nil {
		return err
	}
	if err := d.cut(ctx); err != nil {
		return err
	}
	if err := d.await(ctx, d.isStable); err != nil {
		return err
	}
	return d.weir(ctx, "status")
}

// cut disconnects the first node from the last, waits until Weir reports it, and restores the network.
// It fails if a node restarts in the meantime.
func (d *ringDemo) cut(ctx context.Context) error {
	nodes, err := d.Nodes(ctx)
	if err != nil {
		return err
	}
	last, before := len(nodes)-1, d.shown
	if err := d.Cut(ctx, nodes[:1], nodes[last:]); err != nil {
		return err
	}
	d.note("the network now drops all messages between %s and %s", nodes[0].Name, nodes[last].Name)
	if err := d.await(ctx, func() bool { return strings.Contains(testring.Ready(d.rollout).Message, "has received nothing") }); err != nil {
		return err
	}
	if err := d.weir(ctx, "why"); err != nil {
		return err
	}
	named := time.Now()
	if err := d.await(ctx, func() bool { return time.Since(named) > cutDuration }); err != nil {
		return err
	}
	if d.shown > before {
		return errors.New("a node restarted while the network was cut")
	}
	d.note("no node has restarted since the cut; the network is back")
	return d.Heal(ctx)
}

func (d *ringDemo) isStable() bool { return testring.Ready(d.rollout).Reason == v1alpha1.ReasonStable }

// await prints node restarts until done returns true.
func (d *ringDemo) await(ctx context.Context, done func() bool) error {
	err := wait.PollUntilContextTimeout(ctx, time.Second, ringTimeout, true, func(ctx context.Context) (bool, error) {
		for _, id := range d.recorder.Restarts()[d.shown:] {
			d.note("%s restarts", path.Base(id))
			d.shown++
		}
		err := d.Admin.Get(ctx, client.ObjectKeyFromObject(d.rollout), d.rollout)
		return err == nil && done(), err
	})
	if err != nil {
		return fmt.Errorf("the release does not go on: %w\n%s", err, testring.Ready(d.rollout).Message)
	}
	return nil
}

func (d *ringDemo) note(format string, args ...any) {
	printLine("%6s  %s", time.Since(d.began).Round(time.Second), fmt.Sprintf(format, args...))
}

// weir runs a CLI command as a developer.
func (d *ringDemo) weir(ctx context.Context, command string) error {
	return d.weirAs(ctx, framework.Carol, command)
}

// weirAs runs a CLI command and prints it with its output.
func (d *ringDemo) weirAs(ctx context.Context, user framework.User, command string) error {
	out, code, err := d.CLI(ctx, user, command, "wcr/shop")
	printLine("\n$ kubectl weir %s wcr/shop\n%s", command, out)
	if err == nil && code != 0 {
		return fmt.Errorf("kubectl weir %s ended with code %d", command, code)
	}
	return err
}
