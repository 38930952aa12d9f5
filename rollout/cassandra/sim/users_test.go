package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// weather is how often things happen, out of 100 that do.
type weather struct {
	deploy, approve, abort, retry, promote, pause, request int
	die, cut, heal, cordon, deaf, stream, volume, outgrow  int
	mend, scale, recreate, loosen, remove                  int
	drain, stick, lose, alter, repair, blind, task         int
}

// randomWeather draws a climate: most things happen in some schedules only.
func randomWeather(r *rand.Rand) weather {
	some := func(most int) int {
		if r.IntN(3) == 0 {
			return 0
		}
		return r.IntN(most + 1)
	}
	return weather{
		deploy: 5 + some(15), approve: 10 + some(20), abort: some(5), retry: some(6), promote: some(5), pause: some(5), request: some(5),
		die: some(12), cut: some(8), heal: 10, cordon: some(4), deaf: some(5), stream: some(4), volume: some(2), outgrow: some(4),
		mend: some(4), scale: some(2), recreate: some(2), loosen: some(2), remove: some(2),
		drain: some(4), stick: some(2), lose: some(16), alter: some(12), repair: some(6), blind: some(4), task: some(3),
	}
}

// randomRates draws the faults of the controller's own processes.
func (w *World) randomRates(r *rand.Rand) {
	w.Faults.Crash, w.Faults.SplitRead, w.Faults.LostAnswer = r.IntN(30), r.IntN(100), r.IntN(30)
	w.Faults.Depose, w.Faults.Lag, w.Faults.Skew = r.IntN(12), r.IntN(8), r.IntN(2000)
}

// stepLists are the steps that schedules have.
var stepLists = [][]v1alpha1.CassandraStep{
	nil,
	{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "first"}}}}, {Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "1m"}}},
	{{Nodes: intstr.FromString("50%")}},
	{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "0s"}}},
}

// act is one thing that happens, drawn by the weather.
func (w *World) act() {
	we := &w.cfg.Weather
	node := w.Rand.IntN(len(w.places))
	c := &w.nodes[node]
	acts := [...]struct {
		rate int
		do   func()
	}{
		{we.deploy, func() { w.deployPart(template(1 + w.Rand.IntN(maxTemplates))) }},
		{we.approve, w.approveSomething},
		{we.abort, func() { w.say(v1alpha1.ActionAbort, "", "alice") }},
		{we.retry, func() { w.say(v1alpha1.ActionRetry, "", "alice") }},
		{we.promote, func() { w.say(v1alpha1.ActionPromote, "", "alice") }},
		{we.pause, func() { w.pause(!w.owner.Live().Spec.Paused) }},
		{we.request, func() { w.request(node) }},
		{we.die, func() { w.die(node) }},
		{we.cut, func() { w.setCut(node, w.Rand.IntN(len(w.places)), true) }},
		{we.heal, func() { w.heal() }},
		{we.cordon, func() { c.cordoned = !c.cordoned }},
		{we.deaf, func() { c.deaf = !c.deaf }},
		{we.stream, func() { c.streamsUntil = w.Now.Add(10 * time.Minute) }},
		{we.volume, func() { c.lostVolume = true; w.die(node) }},
		{we.outgrow, func() { c.needs = template(2 + w.Rand.IntN(maxTemplates)); w.die(node) }},
		{we.mend, func() { w.quality[1+w.Rand.IntN(maxTemplates)] = good }},
		{we.scale, func() { w.scale(w.places[node].set, int8(w.Rand.IntN(2)*w.cfg.Nodes)) }},
		{we.recreate, func() { w.recreate(w.places[node].set) }},
		{we.recreate, func() { w.orphan(w.places[node].set) }},
		{we.remove, w.remove},
		{we.loosen, func() { w.loosen(w.places[node].set) }},
		{we.drain, func() { w.drain(node) }},
		{we.stick, func() { c.stuck = true }},
		{we.lose, func() { w.lose(w.places[node].datacenter, !w.lost[w.places[node].datacenter]) }},
		{we.alter, func() { w.alter(node, w.Chance(1, 2)) }},
		{we.repair, func() { c.repairing = !c.repairing }},
		{we.blind, func() { w.blind = !w.blind }},
		{we.task, func() { w.hasTask = !w.hasTask }},
	}
	n := w.Rand.IntN(130)
	for i := range acts {
		if n -= acts[i].rate; n < 0 {
			acts[i].do()
			return
		}
	}
}

// deployPart writes a template into some sets: operators write one rack after the other, and
// Git reaches datacenters minutes apart.
func (w *World) deployPart(t template) {
	if w.Rand.IntN(3) > 0 {
		w.deploy(t, -1)
		return
	}
	w.deploy(t, w.Rand.IntN(w.nsets))
}

// deploy writes a template into one set, or into all.
func (w *World) deploy(t template, only int) {
	for i := range w.nsets {
		if only >= 0 && i != only {
			continue
		}
		one := &w.sets.Live()[i]
		if one.uid == 0 || one.template == t {
			continue
		}
		if !w.cfg.Policy && one.labelled && one.partition < decide.Held && w.cfg.Mutant != NoPolicy {
			w.Log("admission refuses %s for %s: its partition is lowered", t, w.setName(i))
			continue
		}
		n := &w.sets.Next()[i]
		n.rv++
		n.generation++
		n.template = t
		if w.cfg.Mutant == NoPolicy {
			n.partition = 0
		} else if n.labelled {
			n.partition, n.loose = decide.Held, false
		}
		w.Log("user: gives %s template %s", w.setName(i), t)
		w.pushed(i, t)
	}
}

// mend is what people do when the storm is over.
func (w *World) mend() {
	w.heal()
	if w.owner.Live().Spec.Paused {
		w.pause(false)
	}
	for i := range w.nsets {
		w.scale(i, int8(w.cfg.Nodes))
	}
}

// approveNow approves a gate that waits, and reports whether there was one.
func (w *World) approveNow() bool {
	g := w.openGate()
	if g != nil {
		w.say(v1alpha1.ActionApprove, g.Name, "alice")
	}
	return g != nil
}

// openGate returns an approval on record that nobody has given, or nil.
func (w *World) openGate() *v1alpha1.GateStatus {
	r := &w.status().Release
	for _, gates := range [][]v1alpha1.GateStatus{r.SafetyGates, r.Gates} {
		for i := range gates {
			if g := &gates[i]; g.Type == v1alpha1.GateApproval && g.State != v1alpha1.GatePassed && !w.answered(g) {
				return g
			}
		}
	}
	return nil
}

// answered says whether somebody has approved a gate since it was asked.
func (w *World) answered(g *v1alpha1.GateStatus) bool {
	for _, a := range *w.approvals.Live() {
		if a.Spec.Gate == g.Name && a.Spec.TargetRef.UID == w.owner.Live().UID && a.Spec.Release == w.status().Release.Number &&
			a.Spec.Revision == w.status().Release.Revision && (g.AskedAt == nil || !a.CreationTimestamp.Time.Before(g.AskedAt.Add(-3*time.Second))) {
			return true
		}
	}
	return false
}

// approveSomething answers a gate that is asked, or some gate.
func (w *World) approveSomething() {
	if w.approveNow() {
		return
	}
	w.say(v1alpha1.ActionApprove, []string{"first", "next", v1alpha1.GateUnhealthy, v1alpha1.GateIrreversible, v1alpha1.GateRepaired}[w.Rand.IntN(5)], "bob")
}

// say creates an Approval for the release as it is on record.
func (w *World) say(action v1alpha1.ApprovalAction, gate, user string) {
	o := w.owner.Live()
	if !o.exists || o.Status.Release.Revision == "" {
		return
	}
	all := *w.approvals.Live()
	n := strconv.Itoa(len(all) + 1)
	one := v1alpha1.Approval{}
	one.Name, one.UID, one.CreationTimestamp = "approval-"+n, types.UID("a"+n), metav1.NewTime(w.Now.Truncate(time.Second))
	one.Spec = v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: "CassandraRollout", Name: o.Name, UID: o.UID}, Release: o.Status.Release.Number,
		Revision: o.Status.Release.Revision, Action: action, Gate: gate, Approver: &v1alpha1.Approver{Username: user},
	}
	*w.approvals.Next() = append(all[:len(all):len(all)], one)
	w.Log("%s: %s %s", user, action, gate)
}

func (w *World) pause(paused bool) {
	o := w.owner.Next()
	o.Spec.Paused = paused
	o.Generation++
	w.Log("user: sets spec.paused to %t", paused)
}

// request asks for a restart of a node.
func (w *World) request(node int) {
	if p := &w.pods.Live()[node]; p.uid != 0 && !p.terminating {
		n := &w.pods.Next()[node]
		n.rv++
		n.requested = true
		w.Log("user: asks for a restart of %s", w.podName(node))
	}
}

// die ends the process of a node. The kubelet starts it again in the same pod.
func (w *World) die(node int) {
	p := &w.pods.Live()[node]
	if p.uid == 0 || !p.ready {
		return
	}
	n := &w.pods.Next()[node]
	n.rv++
	n.ready, n.changedAt, n.startsAt = false, w.Now, w.Now.Add(w.startTime(n.template))
	w.goDown(node)
	w.Log("%s dies", w.podName(node))
}

// drain cordons the machine of a node and evicts its pod.
func (w *World) drain(node int) {
	if p := &w.pods.Live()[node]; p.uid != 0 && !p.terminating {
		w.nodes[node].cordoned = true
		w.Log("user: drains the machine of %s", w.podName(node))
		w.endPod(node)
	}
}

// lose cuts Weir off from a region, or connects it again. A write that is on its way still lands.
func (w *World) lose(datacenter int, lost bool) {
	if w.cfg.Regions && w.lost[datacenter] != lost {
		w.lost[datacenter] = lost
		w.Log("region %s: lost %t", datacenterNames[datacenter], lost)
	}
}

// problems reports lost regions and datacenters without a set, as the shell does.
func (w *World) problems(read []decide.Set) (problems []decide.Problem) {
	for i, name := range datacenterNames[:w.cfg.Datacenters] {
		if w.lost[i] {
			problems = append(problems, decide.Unreachable(name, "no answer."))
		} else if len(read) < w.nsets && !slices.ContainsFunc(read, func(s decide.Set) bool { return s.Datacenter == name }) {
			problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonWorkloadNotFound, Message: "No StatefulSet has the labels of datacenter " + name + ". Create it."})
		}
	}
	if w.hasTask {
		problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonBlocked, Message: "A task is replacing pods. Look at it."})
	}
	return problems
}

// setCut drops all packets between two nodes, or lets them pass again.
func (w *World) setCut(a, b int, cut bool) {
	if a != b && w.cut[a][b] != cut {
		w.cut[a][b], w.cut[b][a] = cut, cut
		w.cutAt[a][b], w.cutAt[b][a] = w.Now, w.Now
		w.Log("the network between %s and %s: cut %t", w.podName(a), w.podName(b), cut)
	}
}

// heal mends what is broken around the nodes.
func (w *World) heal() {
	w.blind, w.hasTask = false, false
	w.restoreSets()
	for i := range w.places {
		c := &w.nodes[i]
		c.deaf, c.cordoned, c.stuck, c.bare, c.repairing = false, false, false, false, false
		w.lose(w.places[i].datacenter, false)
		for j := range i {
			w.setCut(i, j, false)
		}
	}
}

// scale changes the size of a set: to nothing, or back. Admission does not see kubectl scale.
func (w *World) scale(i int, replicas int8) {
	one := &w.sets.Live()[i]
	if one.uid == 0 || one.replicas == replicas {
		return
	}
	n := &w.sets.Next()[i]
	n.rv++
	n.generation++
	n.replicas = replicas
	w.Log("user: scales %s to %d", w.setName(i), replicas)
}

// mayRecreate reports whether a set that is made anew would be held.
func (w *World) mayRecreate(i int) bool {
	return w.sets.Live()[i].labelled && w.cfg.Policy && w.owner.Live().exists && w.owner.Live().DeletionTimestamp == nil
}

// orphan deletes a set without its pods, and leaves it to a later event to make it anew.
func (w *World) orphan(i int) {
	if w.sets.Live()[i].uid != 0 && w.mayRecreate(i) {
		w.sets.Next()[i].uid = 0
		w.Log("user: deletes %s without its pods", w.setName(i))
	}
}

// restoreSets makes the sets anew that were deleted.
func (w *World) restoreSets() {
	for i := range w.nsets {
		if w.sets.Live()[i].uid == 0 {
			w.recreate(i)
		}
	}
}

// recreate makes a set anew over its pods. Its controller knows only the newest template then; the
// policy holds it.
func (w *World) recreate(i int) {
	if !w.mayRecreate(i) {
		return
	}
	w.lastUID++
	n := &w.sets.Next()[i]
	*n = set{uid: w.lastUID, rv: n.rv + 1, generation: 1, template: n.template, replicas: n.replicas, partition: decide.Held, labelled: true}
	w.Log("user: makes %s anew over its pods", w.setName(i))
	w.openWindow(i, recreated)
}

// loosen is somebody who sets the partition of a set to 0.
func (w *World) loosen(i int) {
	one := &w.sets.Live()[i]
	if one.uid == 0 || one.partition == 0 {
		return
	}
	n := &w.sets.Next()[i]
	n.rv++
	n.generation++
	n.partition, n.loose = 0, true
	w.Log("user: sets the partition of %s to 0", w.setName(i))
}

// remove deletes the CassandraRollout, which goes when Weir has given the sets back, or makes it
// anew.
func (w *World) remove() {
	o := w.owner.Live()
	if !o.exists {
		w.ledger.release, w.ledger.failed = release{}, [maxSets]failure{}
		for i := range w.nsets {
			w.openWindow(i, unmanaged)
		}
		n := w.owner.Next()
		*n = owner{exists: true}
		n.Name, n.UID, n.Generation, n.CreationTimestamp = "shop", o.UID+"1", 1, metav1.NewTime(w.Now)
		n.Spec = w.cfg.spec()
		w.Log("user: creates the CassandraRollout")
		return
	}
	if o.DeletionTimestamp != nil {
		return
	}
	w.restoreSets() // Later, their label would hold them for nobody.
	n := w.owner.Next()
	now := metav1.NewTime(w.Now)
	n.DeletionTimestamp, n.exists = &now, len(n.Finalizers) > 0
	w.Log("user: deletes the CassandraRollout")
}
