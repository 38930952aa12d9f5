package cassandra

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// mostPods is how many pods a node that cannot start may get: two with the new template and one
// with the old. The StatefulSet controller may win the race for the last one, which costs another.
const mostPods = 4

// TestRestartAll: every node restarts once, datacenter after datacenter, although the controller
// is killed whenever a node rejoins.
func TestRestartAll(t *testing.T) {
	s := shared(t)
	s.begin()
	s.weir("restart")
	all := []string{eu1, eu2, eu3, us1, us2, us3}
	for _, id := range all {
		s.awaitRestart(id)
		s.awaitReady(id)
		s.sandbox("kill", framework.ControllerName)
		s.sandbox("start", framework.ControllerName)
	}
	s.awaitEnd()
	s.expectRestarts(all...)
}

// TestBadConfiguration: one node tries it, and returns by itself with the old one.
func TestBadConfiguration(t *testing.T) {
	s := shared(t)
	s.begin()
	s.push(env("CONFIG", "no_such_setting: true"))
	s.awaitReason(v1alpha1.ReasonRolledBack)
	s.expectWhy(title(eu1), "cannot start with the new template")
	if n := s.node(eu1); !n.IsReady() || n.Env("CONFIG") != "" {
		t.Errorf("%s is not back with the old template", eu1)
	}
	restarts := s.expectOnly(eu1, mostPods)
	s.push(env("CONFIG", ""))
	s.awaitReason(v1alpha1.ReasonStable)
	s.expectRestarts(restarts...)
}

// TestCut: gossip reports two nodes as up that cannot reach each other. The release names them and
// waits, both before a node's turn and while it restarts.
func TestCut(t *testing.T) {
	s := shared(t)
	s.begin()
	s.weir("pause") // A cut takes a few polls to show.
	s.must(s.Cut(t.Context(), s.nodes(eu1), s.nodes(us1)))
	s.restartTwo()
	time.Sleep(aWhile)
	s.weir("resume")
	s.expectWhy("cannot restart yet", title(eu1), title(us1), "has received nothing")
	s.expectStandstill()

	proceed, second := s.delayStart(eu2), s.nodes(eu2)
	s.must(s.Heal(t.Context()))
	s.awaitRestart(eu2)
	s.must(s.Cut(t.Context(), second, s.nodes(us2)))
	proceed()
	s.awaitReady(eu2)
	s.expectWhy(title(eu2), title(us2), "has received nothing")
	s.expectStandstill(eu1, eu2)
	s.must(s.Heal(t.Context()))
	s.awaitEnd()
	s.expectRestarts(eu1, eu2)
}

// TestNodeDiesMeanwhile: while a node restarts, one in the other datacenter dies. Nothing else
// restarts until it is back.
func TestNodeDiesMeanwhile(t *testing.T) {
	s := shared(t)
	s.begin()
	proceed, revive := s.delayStart(eu1), s.delayStart(us2)
	s.restartTwo()
	s.awaitRestart(eu1)
	s.await("the status to show the node as down", func() bool { return s.rollout.Status.Nodes[0].State == "DN" })
	s.kill(us2)
	proceed()
	s.await("the first node to rejoin", func() bool { return s.rollout.Status.Restarting == nil })
	s.expectWhy(title(us2), "down")
	s.expectStandstill(eu1)
	revive()
	s.awaitEnd()
	s.expectRestarts(eu1, eu2)
}

// TestBrokenConfigMap: the bad configuration is in a ConfigMap of constant name, so the old
// template does not help. One node stays down, and is left alone until the ConfigMap is mended.
func TestBrokenConfigMap(t *testing.T) {
	s := shared(t)
	s.begin()
	configure := func(text string) {
		s.must(s.GitOps.Update(t.Context(), &corev1.ConfigMap{ObjectMeta: testring.Named(testring.ConfigMap), Data: map[string]string{"CONFIG": text}}))
		s.push(func(set *appsv1.StatefulSet) {
			if set.Labels["rack"] != "r3" {
				env("CHECKSUM", fmt.Sprintf("%x", sha256.Sum256([]byte(text))))(set)
			}
		}, "eu-1")
	}
	configure("concurrent_compactor: 1")
	s.awaitEvent("ConfigurationNotHeld", testring.ConfigMap)
	s.awaitEvent("ChangeNotAtFault", title(eu1))
	s.expectWhy(title(eu1), "has been down")
	restarts, crashes := s.expectOnly(eu1, mostPods), s.node(eu1).Crashes()
	s.await("the node to crash again", func() bool { return s.node(eu1).Crashes() > crashes })
	s.expectStandstill(restarts...)

	configure("concurrent_compactors: 1")
	s.awaitEnd()
	s.expectRestarts(append(restarts, eu1, eu2)...)
}

// TestSlowStart: a node needs three times the progress deadline. The release says so, and does not
// end its process.
func TestSlowStart(t *testing.T) {
	const deadline = 10 * time.Second
	s := shared(t)
	s.rollout.Spec.ProgressDeadline = v1alpha1.Duration(deadline.String())
	s.begin()
	proceed, old := s.delayStart(eu1), s.node(eu1).UID
	s.restartTwo()
	s.awaitRestart(eu1)
	overdue := time.After(3 * deadline)
	// While the old pod ends, Weir gives that as the reason.
	s.await("the new pod", func() bool {
		return slices.ContainsFunc(s.nodes(eu1), func(n testring.Node) bool { return n.UID != old })
	})
	s.expectWhy(v1alpha1.ReasonHeld, title(eu1), "replaying its commit log")
	<-overdue
	s.expectRestarts(eu1)
	proceed()
	s.awaitEnd()
	s.expectRestarts(eu1, eu2)
	if crashes := s.node(eu1).Crashes(); crashes > 0 {
		t.Errorf("the slow node's process started %d times, want once", crashes+1)
	}
}

// TestAbortInSecondDatacenter: an abort takes back the datacenter that is being updated. The
// finished one stays new until the templates are reverted. Nothing else starts the aborted template.
func TestAbortInSecondDatacenter(t *testing.T) {
	s := own(t, usual)
	s.rollout.Spec.Between = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "next"}}}
	s.begin()
	s.push(version("5.0.6"))
	s.awaitQuestion("next")
	s.expectStandstill(eu1, eu2, eu3)
	proceed := s.delayStart(us2)
	s.approve("next")
	s.awaitRestart(us2)
	s.weir("abort")
	s.awaitReason(v1alpha1.ReasonRollingBack)
	proceed()
	s.awaitAborted()
	s.expectWhy("3 nodes of eu-1")
	s.expectVersion("5.0.6", eu1, eu2, eu3)
	s.expectVersion("5.0.4", us1, us2, us3)
	s.expectOrder(eu1, eu2, eu3, us1, us2, us1)

	s.expectText(s.weirAs(framework.Carol, 1, "restart", "--datacenter", "us-1"), "would release it again", "--revert")
	restarts := s.witness.Restarts()
	for _, remake := range []func(){s.orphan(us1), s.orphan(us2), s.orphan(us3)} {
		s.awaitReason(v1alpha1.ReasonWorkloadNotFound)
		remake()
	}
	s.awaitReason(v1alpha1.ReasonRolledBack)
	s.expectStandstill(restarts...)

	s.weir("abort", "--revert")
	s.awaitEnd()
	s.expectVersion("5.0.4", eu1, eu2, eu3, us1, us2, us3)
	s.expectRestarts(append(restarts, eu1, eu2, eu3)...)
}
