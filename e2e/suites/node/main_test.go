// Package node tests Weir on a real node, which needs root and cgroup v1. Before it runs:
//
//	make sandbox node
//	make release VERSION=v0.1.0 PLATFORMS=linux_amd64
//
// Each test has a node of its own, and checks that the node has not changed the machine.
package node

import (
	"context"
	"os"
	"testing"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/node"
)

// repository is the root of the checkout.
const repository = "../../.."

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	if os.Getenv(holdVariable) != "" {
		os.Exit(holdNode())
	}
	m.Run()
}

// start starts a node that ends with the test.
func start(t *testing.T) *node.Node {
	t.Helper()
	before := readMachine(t)
	t.Cleanup(func() {
		if diff := cmp.Diff(before, readMachine(t)); diff != "" {
			framework.Unsafe(t, "the node has changed the machine (-before +after):\n%s", diff)
		}
	})
	n, err := node.Up(t.Context(), "node")
	framework.Must(t, err)
	t.Log("the node is up")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(n.Logs())
		}
		if err := n.Down(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return n
}

// environmentOf returns the environment of a node on which Weir is installed.
func environmentOf(n *node.Node) *framework.Environment {
	return &framework.Environment{Sandbox: n.Sandbox, Admin: n.Admin, GitOps: n.Admin, Hold: v1alpha1.HoldAdmissionPolicy}
}
