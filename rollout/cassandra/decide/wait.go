package decide

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// wait is the reason why no further node restarts. Both status.wait and the Ready message are made from it.
type wait struct {
	reason WaitReason
	// short completes the words "waits for".
	short string
	// summary, detail and remedy are as in status.wait. summary defaults to short.
	summary, detail, remedy string
	// decision suggests commands such as approve. Only the Ready message has it, because views offer their own.
	decision string

	gate     string
	pods     []v1alpha1.PodReference
	obstacle v1alpha1.RingObstacle
	// isFault is true if something is proven to be broken.
	isFault bool
	// arose is when the obstacle or the gap in the metrics arose, and until is when the wait ends or times out. They are zero if unknown.
	arose, until time.Time
	// soak is the soak time that has to begin anew after the wait.
	soak time.Duration
}

// Kinds of obstacles that do not come from polling the ring.
const (
	WarmingUp  ring.Kind = "WarmingUp"
	hasProblem ring.Kind = "Problem"
)

// nodeDown is the obstacle of a wait for a node that is down.
var nodeDown = v1alpha1.RingObstacle{Type: string(ring.NodeDown)}

// maxHeadline is the length beyond which a sentence is no summary.
const maxHeadline = 160

func (w *wait) headline() string {
	return cmp.Or(w.summary, "Waiting for "+cmp.Or(w.short, "the StatefulSets"))
}

// message returns all texts of w, from what has happened to the next step.
func (w *wait) message() string {
	end := ""
	if !w.until.IsZero() && slices.Contains([]WaitReason{WaitSettle, WaitHold, WaitFrozen, WaitRing}, w.reason) { // The others time out.
		end = "The wait ends at " + words.Clock(w.until) + "."
	}
	return words.Join(" ", w.headline()+".", w.detail, end, w.remedy, w.decision)
}

// note adds a sentence to the detail.
func (w *wait) note(sentence string) { w.detail = words.Join(" ", w.detail, sentence) }

// lead puts a more important summary before that of w.
func (w *wait) lead(summary, detail string) {
	w.summary, w.detail = summary, words.Join(" ", detail, w.headline()+".", w.detail)
}

// command returns a quoted command for the CassandraRollout.
func (d *decider) command(verb string, args ...string) string {
	return words.Command(verb, strings.Join(append([]string{d.reference()}, args...), " "))
}

// promotionSkips names what a promotion gives up.
const promotionSkips = "the remaining gates and approvals of all datacenters, including soak times and analyses"

// promoteOrAbort completes the word "Run" with the two decisions that end a wait.
func (d *decider) promoteOrAbort() string {
	return d.command("promote") + " to skip " + promotionSkips + ", or " + d.command("abort") + " to go back."
}

// kubectl returns a quoted command for the cluster of a datacenter.
func (d *decider) kubectl(datacenter, command string) string {
	if cluster := d.in.Rollout.Spec.ClusterOf(datacenter); cluster != "" {
		command += " --context " + cluster
	}
	return words.Kubectl(command, d.in.Rollout.Namespace)
}

// inspect returns the advice to look at a pod.
func (d *decider) inspect(pod v1alpha1.PodReference) string {
	return "Look at the log of " + pod.Name + ", and at " + d.kubectl(pod.Datacenter, "describe pod "+pod.Name) + "."
}

func title(pod v1alpha1.PodReference) string { return pod.Name + " (" + pod.Datacenter + ")" }

// pods returns n as the value of wait.pods.
func (n *node) pods() []v1alpha1.PodReference {
	return []v1alpha1.PodReference{{Name: n.name, Datacenter: n.set.Datacenter}}
}

// awaitWorkload waits for Kubernetes to carry out a change.
func (d *decider) awaitWorkload(short, detail string) {
	d.waiting = wait{reason: WaitWorkload, short: short, detail: detail}
}

// awaitController waits until the StatefulSet controller has observed a set.
func (d *decider) awaitController(s *Set) {
	d.awaitWorkload("the controller of StatefulSet "+s.Name, "The StatefulSet controller has not processed the latest change to "+s.Name+" ("+s.Datacenter+") yet.")
}

// awaitNode waits for a restarting node to do something.
func (d *decider) awaitNode(n *node, what, detail string) {
	d.waiting = wait{reason: WaitBack, short: n.title() + " to " + what, detail: detail, pods: n.pods()}
}

// awaitResume waits for the end of spec.paused.
func (d *decider) awaitResume(summary, detail string) {
	d.waiting = wait{reason: WaitPaused, short: "spec.paused to be false", summary: summary, detail: detail, decision: "To go on, run " + d.command("resume") + "."}
}

// problemWait returns the wait for a problem, whose message has both the cause and the next step.
func problemWait(message string) wait {
	return wait{reason: WaitProblem, short: "a problem to be fixed", summary: "Weir cannot restart any node", remedy: message}
}

// obstacleWait returns the wait for an obstacle. impact is a sentence about what it delays, or "".
func (d *decider) obstacleWait(o *ring.Obstacle, impact string) wait {
	if o.Kind == hasProblem {
		w := problemWait(o.Message)
		w.note(impact)
		return w
	}
	if cut := &d.old.Wait.Obstacle; cut.Broken && o.IsUnproven() { // A restart of the controller loses the evidence.
		o = cmp.Or(d.in.Ring.WhyStillCut(cut.From, cut.To), o)
	}
	w := wait{
		reason: WaitRing, short: o.Short, detail: words.Join(" ", o.Message, impact), remedy: o.Remedy,
		obstacle: o.Status(), isFault: o.IsFault || o.Kind == ring.NodeDown, arose: o.Since, until: o.Until,
	}
	for _, pod := range [...]v1alpha1.PodReference{o.Node, o.Receiver} {
		if pod.Name != "" {
			w.pods = append(w.pods, pod)
		}
	}
	if w.isFault || o.Lasting {
		w.summary = describeObstacle(w.obstacle, w.pods)
	}
	if o.Lasting {
		w.reason = WaitHeld
	}
	return w
}

// awaitRing waits for an obstacle in the ring, and requests any probes that may clear it.
func (d *decider) awaitRing(o *ring.Obstacle, impact string) {
	d.waiting = d.obstacleWait(o, impact)
	if d.probes == nil {
		d.probes = d.in.Ring.Probes(o)
	}
}

// findings complete a sentence about a node.
var findings = map[ring.Kind]string{
	ring.BareTable:      "has a table without columns",
	ring.NodeDown:       "is down",
	ring.NodeUnknown:    "does not answer Weir",
	ring.WrongName:      "is in another datacenter than the spec says",
	ring.OldVersion:     "runs a version of Cassandra that Weir does not support",
	ring.ForeignNode:    "of the ring belongs to no selected StatefulSet",
	ring.NodeMoving:     "is joining or leaving the ring",
	ring.SchemaDiffers:  "has another schema than its peers",
	ring.Streaming:      "is streaming data",
	ring.HintsPending:   "still lacks writes that it has missed",
	ring.QuorumLost:     "cannot restart without the risk that a keyspace loses its quorum",
	ring.MachineDrained: "is on a cordoned machine",
	ring.WrongHost:      "has lost its volume",
	ring.LoadUnknown:    "does not report its load",
	ring.DataMissing:    "has come back without most of its data",
}

// describeObstacle returns a summary for an obstacle that concerns the first of pods, or "" if it has none.
func describeObstacle(o v1alpha1.RingObstacle, pods []v1alpha1.PodReference) string {
	switch finding := findings[ring.Kind(o.Type)]; {
	case o.UnreachableDatacenter != "":
		return "Datacenter " + o.UnreachableDatacenter + " is unreachable"
	case o.Broken:
		return "Messages from " + title(o.From) + " do not reach " + title(o.To)
	case finding == "":
		return ""
	case len(pods) == 0:
		return "A node " + finding
	default:
		return "Node " + title(pods[0]) + " " + finding
	}
}
