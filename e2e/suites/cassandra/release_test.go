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

// maxPods is how many pods a node that cannot start may get: two with the new template and one
// with the old. The StatefulSet controller may win the race for the last one, which costs another.
const maxPods = 4

// TestRestartAll checks that every node restarts once, datacenter after datacenter, although the
// controller is killed whenever a node rejoins.
func TestRestartAll(t *testing.T) {
	f := shared(t)
	f.begin()
	f.weir("restart")
	all := []string{eu1, eu2, eu3, us1, us2, us3}
	for _, id := range all {
		f.AwaitRestart(id)
		f.AwaitReady(id)
		f.Control("kill", framework.ControllerName)
		f.Control("start", framework.ControllerName)
	}
	f.AwaitEnd()
	f.ExpectRestarts(all...)
}

// TestBadConfiguration checks that only one node gets a bad configuration, and that it is rolled back
// automatically.
func TestBadConfiguration(t *testing.T) {
	f := shared(t)
	f.begin()
	f.push(env("CONFIG", "no_such_setting: true"))
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectWhy(title(eu1), "cannot start with the new template")
	if n := f.node(eu1); !n.IsReady() || n.Env("CONFIG") != "" {
		t.Errorf("%s is not back with the old template", eu1)
	}
	restarts := f.expectOnly(eu1, maxPods)
	f.push(env("CONFIG", ""))
	f.awaitEvent("ConfigurationReverted", title(eu1), testring.ConfigMap) // The push may have changed that too.
	f.AwaitReason(v1alpha1.ReasonStable)
	f.ExpectRestarts(append(restarts, eu1)...)
}

// TestCut restarts one rack in each datacenter. The first node comes back unable to reach a node of
// the other datacenter, although gossip reports both as up. The release names the two and waits, and
// finishes when the network is back.
func TestCut(t *testing.T) {
	f := shared(t)
	f.begin()
	proceed, first := f.DelayStart(eu1), f.nodes(eu1)
	f.weir("restart", "--rack", "r1")
	f.AwaitRestart(eu1)
	f.Must(f.Cut(t.Context(), first, f.nodes(us2)))
	proceed()
	f.AwaitReady(eu1)
	f.expectWhy(title(eu1), title(us2), "has received nothing")
	f.AwaitStatus("status.wait to name the cut", func(now *status) bool {
		o := now.Wait.Obstacle
		ends := []string{o.From.Datacenter + "/" + o.From.Name, o.To.Datacenter + "/" + o.To.Name}
		return now.Wait.Reason == v1alpha1.WaitRing && o.Broken && slices.Contains(ends, eu1) && slices.Contains(ends, us2)
	})
	if w := f.Object.Status.Wait; w.Until == nil || time.Until(w.Until.Time) > 5*time.Minute {
		t.Errorf("the release is not held within 5 minutes: %+v", w)
	}
	f.expectNoMoreRestarts(eu1)
	f.Must(f.Heal(t.Context()))
	f.AwaitEnd()
	f.ExpectRestarts(eu1, us1)
}

// TestCutBeforeRestart cuts the network between two nodes, and checks that no node restarts until it recovers.
func TestCutBeforeRestart(t *testing.T) {
	// Weir finds a cut when a node has tried to send across it. No status shows that during a pause.
	const untilFound = 12 * time.Second
	f := shared(t)
	f.begin()
	f.weir("check") // It returns when Weir has seen all nodes connected.
	f.weir("pause")
	f.Must(f.Cut(t.Context(), f.nodes(eu1), f.nodes(us1)))
	f.weir("restart", "--datacenter", "eu-1", "--rack", "r1")
	f.ExpectRestartsFor(untilFound)
	f.weir("resume")
	f.expectWhy("cannot restart yet", title(eu1), title(us1), "has received nothing")
	f.expectNoMoreRestarts()
	f.Must(f.Heal(t.Context()))
	f.AwaitEnd()
	f.ExpectRestarts(eu1)
}

// TestFreeze checks that no node restarts in a Freeze until a user expedites the release.
func TestFreeze(t *testing.T) {
	f := shared(t)
	f.begin()
	freeze := &v1alpha1.Freeze{Spec: v1alpha1.FreezeSpec{Reason: "peak trading"}}
	freeze.Name, freeze.Spec.EndTime.Time = "sale", time.Now().Add(time.Hour)
	f.Must(f.Admin.Create(t.Context(), freeze))
	defer func() { f.Must(f.Admin.Delete(t.Context(), freeze)) }()
	f.weir("restart", "--datacenter", "eu-1", "--rack", "r1")
	f.AwaitReason(v1alpha1.ReasonFrozen)
	f.expectWhy("Freeze sale", "peak trading", "expedite")
	f.expectNoMoreRestarts()
	f.weirAs(framework.Admin, 0, "expedite", "--reason", "an urgent fix")
	f.AwaitEnd()
	f.ExpectRestarts(eu1)
}

// TestNodeDiesMeanwhile kills a node while one in the other datacenter restarts. No further node may
// restart until it is back.
func TestNodeDiesMeanwhile(t *testing.T) {
	f := shared(t)
	f.begin()
	proceed, revive := f.DelayStart(eu1), f.DelayStart(us2)
	f.restartTwo()
	f.AwaitRestart(eu1)
	f.AwaitStatus("the status to show the node as down", func(now *status) bool { return now.Nodes[0].State == "DN" })
	f.kill(us2)
	proceed()
	f.AwaitStatus("the first node to rejoin", func(now *status) bool { return now.Restarting == nil })
	f.expectWhy(title(us2), "down")
	f.expectNoMoreRestarts(eu1)
	revive()
	f.AwaitEnd()
	f.ExpectRestarts(eu1, eu2)
}

// TestBrokenConfigMap breaks a ConfigMap that both templates use, so a rollback does not help. One node
// stays down, and Weir leaves it alone until the ConfigMap is fixed.
func TestBrokenConfigMap(t *testing.T) {
	f := shared(t)
	f.begin()
	configure := func(text string) {
		f.Must(f.GitOps.Update(t.Context(), &corev1.ConfigMap{ObjectMeta: testring.Named(testring.ConfigMap), Data: map[string]string{"CONFIG": text}}))
		f.push(func(set *appsv1.StatefulSet) {
			if set.Labels["rack"] != "r3" {
				env("CHECKSUM", fmt.Sprintf("%x", sha256.Sum256([]byte(text))))(set)
			}
		}, "eu-1")
	}
	configure("concurrent_compactor: 1")
	f.awaitEvent("ConfigurationNotHeld", testring.ConfigMap)
	f.awaitEvent("ChangeNotAtFault", title(eu1))
	f.expectWhy(title(eu1), "has been down")
	restarts, crashes := f.expectOnly(eu1, maxPods), f.node(eu1).Crashes()
	f.AwaitNodes("the node to crash again", func(nodes map[string]testring.Node) bool { return nodes[eu1].Crashes() > crashes })
	f.expectNoMoreRestarts(restarts...)

	configure("concurrent_compactors: 1")
	f.AwaitEnd()
	f.ExpectRestarts(append(restarts, eu1, eu2)...)
}

// TestSlowStart checks that Weir reports, but does not kill, a node that takes three times the progress
// deadline to start.
func TestSlowStart(t *testing.T) {
	const deadline = 5 * time.Second
	f := shared(t)
	f.Object.Spec.ProgressDeadline = v1alpha1.Duration(deadline.String())
	f.begin()
	proceed := f.DelayStart(eu1)
	f.restartTwo()
	f.AwaitRestart(eu1)
	overdue := time.Now().Add(3 * deadline)
	// While the old pod is terminating, Weir reports that as the reason instead.
	f.AwaitNodes("the new pod", func(nodes map[string]testring.Node) bool { return nodes[eu1].Pod != nil })
	f.expectWhy(v1alpha1.ReasonHeld, title(eu1), "replaying its commit log")
	f.ExpectRestartsFor(time.Until(overdue), eu1)
	proceed()
	f.AwaitEnd()
	f.ExpectRestarts(eu1, eu2)
	if crashes := f.node(eu1).Crashes(); crashes > 0 {
		t.Errorf("the slow node's process started %d times, want once", crashes+1)
	}
}

// TestAbortInSecondDatacenter checks that an abort rolls back only the datacenter in progress. The finished
// datacenter keeps the new version until the templates are reverted. No other node starts the aborted template.
func TestAbortInSecondDatacenter(t *testing.T) {
	f := own(t, defaultLayout)
	f.Object.Spec.Between = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "next"}}}
	f.begin()
	f.push(version("5.0.6"))
	f.awaitApprovalRequest("next")
	f.expectNoMoreRestarts(eu1, eu2, eu3)
	proceed := f.DelayStart(us2)
	f.approve("next")
	f.AwaitRestart(us2)
	f.weir("abort")
	f.AwaitReason(v1alpha1.ReasonRollingBack)
	proceed()
	f.awaitAborted()
	f.expectWhy("3 nodes of eu-1")
	f.expectVersion("5.0.6", eu1, eu2, eu3)
	f.expectVersion("5.0.4", us1, us2, us3)
	f.expectOrder(eu1, eu2, eu3, us1, us2, us1)

	f.expectText(f.weirAs(framework.Carol, 1, "restart", "--datacenter", "us-1"), "would release it again", "--revert")
	restarts := f.Recorder.Restarts()
	for _, remake := range []func(){f.orphan(us1), f.orphan(us2), f.orphan(us3)} {
		f.AwaitReason(v1alpha1.ReasonWorkloadNotFound)
		remake()
	}
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectNoMoreRestarts(restarts...)

	f.weir("abort", "--revert")
	f.AwaitEnd()
	f.AwaitReason(v1alpha1.ReasonStable)
	f.expectVersion("5.0.4", eu1, eu2, eu3, us1, us2, us3)
	f.ExpectRestarts(append(restarts, eu1, eu2, eu3, us1, us2)...) // The last two have read the ConfigMap since the push.
}
