// Package node adds a real node to a sandbox: a kubelet, containerd, runc, a CNI plugin, CoreDNS and
// enforced NetworkPolicies. The control plane, kube-proxy, the gateway and Prometheus are the sandbox's.
//
// The node needs root, cgroup v1 and nft. It does not support cgroup v2. It shares the sandbox's network,
// which has no route out, and has all other namespaces to itself. Its cgroups are children of the test's.
// It ends with the sandbox and leaves nothing behind, even if the test is killed.
//
// `make node` runs build.sh, which fetches and builds its programs.
package node

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

const (
	// Name is the name of the Node.
	Name = "node-1"
	// PrometheusURL is the sandbox's Prometheus by a name that CoreDNS resolves.
	PrometheusURL = "http://prometheus.kube-system:9090"

	// process is the node's name among the sandbox's processes.
	process = "node"
	// startTimeout bounds each step of the start.
	startTimeout = 2 * time.Minute
)

//go:embed addons.yaml
var addons string

// A Node is a sandbox whose only node is a real one. Down ends both.
type Node struct {
	*framework.Sandbox
	// Admin may do everything.
	Admin client.WithWatch
	// programs is the folder that build.sh has filled.
	programs string
}

// Up starts a sandbox with a real node, and returns when CoreDNS runs on it. The node has the shop's
// image weir.dev/shop with the tags v1, v2 and v3, which also contains BusyBox.
func Up(ctx context.Context, name string) (*Node, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("the real node needs root")
	}
	if _, err := exec.LookPath("nft"); err != nil {
		return nil, fmt.Errorf("the real node needs the package nftables: %w", err)
	}
	nodeinit, err := framework.Binary("node/nodeinit")
	if err != nil {
		return nil, fmt.Errorf("the real node needs `make node`: %w", err)
	}
	s, err := framework.Up(ctx, name, "--nodes=0", "--no-audit")
	if err != nil {
		return nil, err
	}
	n := &Node{Sandbox: s, programs: filepath.Dir(nodeinit)}
	if err := n.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot start the real node: %w\n%s", err, n.Logs()), s.Down(context.WithoutCancel(ctx)))
	}
	return n, nil
}

func (n *Node) start(ctx context.Context) error {
	if !n.KubeProxy {
		return errors.New("kube-proxy cannot run, because nftables does not work in a network namespace")
	}
	config, err := n.Config(framework.Admin)
	if err != nil {
		return err
	}
	if n.Admin, err = client.NewWithWatch(config, client.Options{Scheme: framework.Scheme()}); err != nil {
		return err
	}
	if err := errors.Join(os.Mkdir(n.path(), 0o700), os.Link(filepath.Join(n.Dir, "kubeconfigs", "kubelet.yaml"), n.path("kubeconfig"))); err != nil {
		return err
	}
	supervisor := control.NewClient(n.Dir)
	err = supervisor.Start(ctx, control.Process{
		Name: process,
		Path: filepath.Join(n.programs, "nodeinit"),
		Args: []string{"--cgroup=weir-" + n.Name, "--state=" + n.path(), "--programs=" + n.programs},
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(awaitExit(ctx, supervisor)) }()
	if err := n.prepare(ctx); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}

// awaitExit returns an error when a process of the sandbox or the context has ended.
func awaitExit(ctx context.Context, supervisor *control.Client) error {
	for ; ; time.Sleep(500 * time.Millisecond) {
		processes, err := supervisor.Status(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(processes, func(p control.Status) bool { return p.State == control.Exited }); i >= 0 {
			return fmt.Errorf("%s has ended with exit code %d", processes[i].Name, processes[i].ExitCode)
		}
	}
}

// prepare waits for the kubelet, and adds the images and the add-ons.
func (n *Node) prepare(ctx context.Context) error {
	node, err := framework.Await(ctx, n.Admin, &corev1.NodeList{}, client.ObjectKey{Name: Name}, startTimeout, func(node *corev1.Node) bool {
		return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		})
	})
	if err != nil {
		return fmt.Errorf("the Node is not ready: %w", err)
	}
	// The sandbox has no node lifecycle controller to remove the taint of a new Node.
	if err := n.Admin.Patch(ctx, node, client.RawPatch(types.MergePatchType, []byte(`{"spec": {"taints": null}}`))); err != nil {
		return err
	}
	if err := n.loadOwnImages(ctx); err != nil {
		return err
	}
	if _, _, err := n.Kubectl(ctx, framework.Admin, addons, "create", "--validate=false", "-f", "-"); err != nil {
		return err
	}
	coreDNS := client.ObjectKey{Namespace: "kube-system", Name: "coredns"}
	_, err = framework.Await(ctx, n.Admin, &appsv1.DeploymentList{}, coreDNS, startTimeout, func(d *appsv1.Deployment) bool {
		return d.Status.AvailableReplicas > 0
	})
	if err != nil {
		return fmt.Errorf("CoreDNS is not available: %w", err)
	}
	return nil
}

// path returns a path in the node's state folder.
func (n *Node) path(elem ...string) string {
	return filepath.Join(n.Dir, "node", filepath.Join(elem...))
}

// Program returns the path of a program from the node's packages, such as helm.
func (n *Node) Program(name string) string {
	return filepath.Join(n.programs, "packages", "usr", "bin", name)
}

// Logs returns the last lines that the node's daemons and the containers of Kubernetes and Weir have logged.
func (n *Node) Logs() string {
	const lastLines = 20
	daemons, _ := filepath.Glob(n.path("log", "*.log"))
	containers, _ := filepath.Glob(n.path("log", "pods", "*-system_*", "*", "*.log"))
	var b strings.Builder
	for _, path := range slices.Concat([]string{filepath.Join(n.Dir, "logs", process+".log")}, daemons, containers) {
		data, err := os.ReadFile(path)
		if err != nil {
			data = []byte(err.Error() + "\n")
		}
		lines := slices.Collect(strings.Lines(string(data)))
		fmt.Fprintf(&b, "--- %s\n%s", strings.TrimPrefix(path, n.Dir), strings.Join(lines[max(0, len(lines)-lastLines):], ""))
	}
	return b.String()
}
