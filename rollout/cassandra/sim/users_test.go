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

// faultRates holds the relative frequencies of faults and user actions.
type faultRates struct {
	deploy, approve, abort, retry, promote, pause, request       int
	die, cut, heal, cordon, unreachable, stream, volume, outgrow int
	fixTemplate, scale, recreate, resetPartition, remove         int
	drain, stick, lose, alter, repair, noMetrics, task           int
}

// randomFaultRates enables a random subset of faults and user actions.
func randomFaultRates(r *rand.Rand) faultRates {
	some := func(most int) int {
		if r.IntN(3) == 0 {
			return 0
		}
		return r.IntN(most + 1)
	}
	return faultRates{
		deploy: 5 + some(15), approve: 10 + some(20), abort: some(5), retry: some(6), promote: some(5), pause: some(5), request: some(5),
		die: some(12), cut: some(8), heal: 10, cordon: some(4), unreachable: some(5), stream: some(4), volume: some(2), outgrow: some(4),
		fixTemplate: some(4), scale: some(2), recreate: some(2), resetPartition: some(2), remove: some(2),
		drain: some(4), stick: some(2), lose: some(16), alter: some(12), repair: some(6), noMetrics: some(4), task: some(3),
	}
}

// randomRates draws the faults of the controller's own processes.
func (env *environment) randomRates(r *rand.Rand) {
	env.Faults.Crash, env.Faults.SplitRead, env.Faults.LostAnswer = r.IntN(30), r.IntN(100), r.IntN(30)
	env.Faults.Depose, env.Faults.Lag, env.Faults.Skew = r.IntN(12), r.IntN(8), r.IntN(2000)
}

// stepLists holds the values of spec.steps that schedules choose from.
var stepLists = [][]v1alpha1.CassandraStep{
	nil,
	{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "first"}}}}, {Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "1m"}}},
	{{Nodes: intstr.FromString("50%")}},
	{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "0s"}}},
}

// act injects a random fault or user action.
func (env *environment) act() {
	env.changeFreezes()
	if env.cfg.Edits && env.Chance(1, 4) {
		env.editSpec()
	}
	if env.cfg.LateFaults && env.Chance(1, 8) {
		env.rejectOrCompact()
	}
	rates := &env.cfg.Rates
	node := env.Rand.IntN(len(env.places))
	c := &env.nodes[node]
	acts := [...]struct {
		rate int
		do   func()
	}{
		{rates.deploy, func() { env.deployPart(template(1 + env.Rand.IntN(maxTemplates))) }},
		{rates.approve, env.approveSomething},
		{rates.abort, func() { env.createApproval(v1alpha1.ActionAbort, "", "alice") }},
		{rates.retry, func() { env.createApproval(v1alpha1.ActionRetry, "", "alice") }},
		{rates.promote, func() { env.createApproval(v1alpha1.ActionPromote, "", "alice") }},
		{rates.pause, func() { env.pause(!env.owner.Live().Spec.Paused) }},
		{rates.request, func() { env.request(node) }},
		{rates.die, func() { env.die(node) }},
		{rates.cut, func() { env.setCut(node, env.Rand.IntN(len(env.places)), true) }},
		{rates.heal, func() { env.heal() }},
		{rates.cordon, func() { c.cordoned = !c.cordoned }},
		{rates.unreachable, func() { c.unreachable = !c.unreachable }},
		{rates.stream, func() { c.streamsUntil = env.Now.Add(10 * time.Minute) }},
		{rates.volume, func() { c.lostVolume = true; env.die(node) }},
		{rates.outgrow, func() { c.needs = template(2 + env.Rand.IntN(maxTemplates)); env.die(node) }},
		{rates.fixTemplate, func() { env.quality[1+env.Rand.IntN(maxTemplates)] = good }},
		{rates.scale, func() { env.scale(env.places[node].set, int8(env.Rand.IntN(2)*env.cfg.Nodes)) }},
		{rates.recreate, func() { env.recreate(env.places[node].set) }},
		{rates.recreate, func() { env.orphan(env.places[node].set) }},
		{rates.remove, env.remove},
		{rates.resetPartition, func() { env.resetPartition(env.places[node].set) }},
		{rates.drain, func() { env.drain(node) }},
		{rates.stick, func() { c.stuck = true }},
		{rates.lose, func() { env.lose(env.places[node].datacenter, !env.lost[env.places[node].datacenter]) }},
		{rates.alter, func() { env.alter(node, env.Chance(1, 2)) }},
		{rates.repair, func() { c.repairing = !c.repairing }},
		{rates.noMetrics, func() { env.noMetrics = !env.noMetrics }},
		{rates.task, func() { env.hasTask = !env.hasTask }},
	}
	n := env.Rand.IntN(130)
	for i := range acts {
		if n -= acts[i].rate; n < 0 {
			acts[i].do()
			return
		}
	}
}

// deployPart writes a template to all StatefulSets, or to a random one. Operators update one rack at a
// time, and GitOps tools reach datacenters minutes apart.
func (env *environment) deployPart(t template) {
	if env.Rand.IntN(3) > 0 {
		env.deploy(t, -1)
		return
	}
	env.deploy(t, env.Rand.IntN(env.nsets))
}

// deploy writes a template to the StatefulSet with index only, or to all if only is negative.
func (env *environment) deploy(t template, only int) {
	for i := range env.nsets {
		if only >= 0 && i != only {
			continue
		}
		one := &env.sets.Live()[i]
		if one.uid == 0 || one.template == t {
			continue
		}
		if !env.cfg.Policy && one.labelled && one.partition < decide.Held && env.cfg.Mutant != NoPolicy {
			env.Log("admission refuses %s for %s: its partition is open", t, env.setName(i))
			continue
		}
		n := &env.sets.Next()[i]
		n.rv++
		n.generation++
		env.ledger.replaced[n.template] = true
		n.template, n.pushedAt = t, env.Now
		if env.cfg.Mutant == NoPolicy {
			n.partition = 0
		} else if n.labelled {
			n.partition, n.partitionReset = decide.Held, false
		}
		env.Log("user: gives %s template %s", env.setName(i), t)
		env.pushed(i, t)
	}
}

// changeAtRest edits, freezes, pushes and reverts in the middle of a release, which the fault phase rarely
// lives to see.
func (env *environment) changeAtRest() {
	if !env.cfg.Edits && !env.cfg.SharedConfig && !env.cfg.LateFaults && !env.hasFreezes() || !env.cfg.Cooperative || !env.owner.Live().exists {
		return
	}
	before := env.sets.Live()[0].template
	env.deploy(template(1+env.Rand.IntN(maxTemplates)), -1)
	env.cfg.Cooperative = false
	for range 3 {
		if len(env.Violations) > 0 {
			return
		}
		env.recoveryStarted = false
		env.wait(time.Duration(env.Rand.IntN(600)) * time.Second)
		if env.hasFreezes() {
			env.freeze(scopes[1+env.Rand.IntN(4)/3])
		}
		switch n := env.Rand.IntN(5); {
		case n == 0:
			env.approveNow()
		case n < 4 && env.cfg.Edits && (n == 1 || !env.hasFreezes()):
			env.editSpec()
		case n == 2:
			env.drain(env.Rand.IntN(len(env.places)))
			env.heal()
		case n == 3:
			env.deployPart(before)
		default:
			env.deployPart(template(1 + env.Rand.IntN(maxTemplates)))
		}
	}
	env.recoveryStarted = false
	env.Breathe()
	env.cfg.Cooperative = true // From now on users approve, but they end no Freeze.
	env.Settle(env)
}

// fixFaults simulates users who fix all faults, resume and scale back up after the fault phase.
func (env *environment) fixFaults() {
	env.freeze("")
	env.heal()
	if env.owner.Live().Spec.Paused {
		env.pause(false)
	}
	for i := range env.nsets {
		env.scale(i, int8(env.cfg.Nodes))
	}
}

// approveNow approves a gate that waits, and reports whether there was one.
func (env *environment) approveNow() bool {
	g := env.openGate()
	if g != nil {
		env.createApproval(v1alpha1.ActionApprove, g.Name, "alice")
	}
	return g != nil
}

// openGate returns an approval gate that is still waiting for a user, or nil.
func (env *environment) openGate() *v1alpha1.GateStatus {
	r := &env.status().Release
	for _, gates := range [][]v1alpha1.GateStatus{r.SafetyGates, r.Gates} {
		for i := range gates {
			if g := &gates[i]; g.Type == v1alpha1.GateApproval && g.State != v1alpha1.GatePassed && !env.answered(g) {
				return g
			}
		}
	}
	return nil
}

// answered reports whether a user has answered g since its approval was requested.
func (env *environment) answered(g *v1alpha1.GateStatus) bool {
	for _, a := range *env.approvals.Live() {
		if a.Spec.Gate == g.Name && a.Spec.TargetRef.UID == env.owner.Live().UID && a.Spec.Release == env.status().Release.Number &&
			a.Spec.Revision == env.status().Release.Revision && (g.AskedAt == nil || !a.CreationTimestamp.Time.Before(g.AskedAt.Add(-3*time.Second))) {
			return true
		}
	}
	return false
}

// approveSomething approves the waiting gate, or else a random gate.
func (env *environment) approveSomething() {
	if env.approveNow() {
		return
	}
	env.createApproval(v1alpha1.ActionApprove, []string{"first", "next", v1alpha1.GateUnhealthy, v1alpha1.GateIrreversible, v1alpha1.GateRepaired}[env.Rand.IntN(5)], "bob")
}

// createApproval creates an Approval for the release in the status.
func (env *environment) createApproval(action v1alpha1.ApprovalAction, gate, user string) {
	o := env.owner.Live()
	if !o.exists || o.Status.Release.Revision == "" {
		return
	}
	all := *env.approvals.Live()
	n := strconv.Itoa(len(all) + 1)
	env.ledger.datacenterOf[o.Status.Release.Revision] = o.Status.Datacenter
	one := v1alpha1.Approval{}
	one.Name, one.UID, one.CreationTimestamp = "approval-"+n, types.UID("a"+n), metav1.NewTime(env.Now.Truncate(time.Second))
	one.Spec = v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: "CassandraRollout", Name: o.Name, UID: o.UID}, Release: o.Status.Release.Number,
		Revision: o.Status.Release.Revision, Action: action, Gate: gate, Approver: &v1alpha1.Approver{Username: user},
	}
	if queued := o.Status.Release.QueuedRevision; action == v1alpha1.ActionExpedite && queued != "" { // As the plugin does.
		one.Spec.Release, one.Spec.Revision, env.ledger.isRunning = one.Spec.Release+1, queued, false
	}
	*env.approvals.Next() = append(all[:len(all):len(all)], one)
	env.Log("%s: %s %s", user, action, gate)
}

func (env *environment) pause(paused bool) {
	o := env.owner.Next()
	o.Spec.Paused = paused
	o.Generation++
	env.Log("user: sets spec.paused to %t", paused)
}

// request asks for a restart of a node.
func (env *environment) request(node int) {
	if p := &env.pods.Live()[node]; p.uid != 0 && !p.terminating {
		n := &env.pods.Next()[node]
		n.rv++
		n.requested = true
		env.Log("user: asks for a restart of %s", env.podName(node))
	}
}

// die ends the process of a node. The kubelet starts it again in the same pod.
func (env *environment) die(node int) {
	p := &env.pods.Live()[node]
	if p.uid == 0 || !p.ready {
		return
	}
	n := &env.pods.Next()[node]
	n.rv++
	n.ready, n.changedAt, n.startsAt = false, env.Now, env.Now.Add(env.startTime(n.template))
	n.exitedAt, n.crashedAt, n.isRejoined = env.Now, env.Now, env.ledger.rejoined[node] == n.uid && env.Now.Sub(env.ledger.rejoinedAt) > clockSkew
	n.exits++
	if env.ledger.updated[node] == n.uid {
		n.crashes++
	}
	n.exitedAfter = p.changedAt.Add(-env.startTime(n.template))
	n.wasOutdated = n.template != env.sets.Live()[env.places[node].set].template
	env.ledger.crashes++
	env.goDown(node)
	env.Log("%s dies", env.podName(node))
}

// drain cordons the machine of a node and evicts its pod.
func (env *environment) drain(node int) {
	if p := &env.pods.Live()[node]; p.uid != 0 && !p.terminating {
		env.nodes[node].cordoned = true
		env.Log("user: drains the machine of %s", env.podName(node))
		env.endPod(node)
	}
}

// lose disconnects Weir from a region, or reconnects it. A write in flight still succeeds.
func (env *environment) lose(datacenter int, lost bool) {
	if env.cfg.Regions && env.lost[datacenter] != lost {
		env.lost[datacenter] = lost
		env.Log("region %s: lost %t", datacenterNames[datacenter], lost)
	}
}

// problems returns unreachable regions, datacenters without a StatefulSet and blocking tasks, as the
// real reconciler does.
func (env *environment) problems(read []decide.Set) (problems []decide.Problem) {
	for i, name := range datacenterNames[:env.cfg.Datacenters] {
		if env.lost[i] {
			problems = append(problems, decide.Unreachable(name, "no answer."))
		} else if len(read) < env.nsets && !slices.ContainsFunc(read, func(s decide.Set) bool { return s.Datacenter == name }) {
			problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonWorkloadNotFound, Message: "No StatefulSet has the labels of datacenter " + name + ". Create it."})
		}
	}
	if env.hasTask {
		problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonBlocked, Message: "A task is replacing pods. Look at it."})
	}
	return problems
}

// setCut drops all packets between two nodes, or lets them pass again.
func (env *environment) setCut(a, b int, cut bool) {
	if a != b && env.cut[a][b] != cut {
		env.cut[a][b], env.cut[b][a] = cut, cut
		env.cutAt[a][b], env.cutAt[b][a] = env.Now, env.Now
		env.Log("the network between %s and %s: cut %t", env.podName(a), env.podName(b), cut)
	}
}

// heal ends all injected faults in the network, the nodes and the cluster.
func (env *environment) heal() {
	env.noMetrics, env.hasTask = false, false
	env.restoreSets()
	for i := range env.places {
		c := &env.nodes[i]
		c.unreachable, c.cordoned, c.stuck, c.emptyTable, c.repairing = false, false, false, false, false
		c.isDiskFull = false
		env.lose(env.places[i].datacenter, false)
		for j := range i {
			env.setCut(i, j, false)
		}
	}
}

// scale scales a StatefulSet to zero or back. Like kubectl scale, it bypasses admission.
func (env *environment) scale(i int, replicas int8) {
	one := &env.sets.Live()[i]
	if one.uid == 0 || one.replicas == replicas {
		return
	}
	n := &env.sets.Next()[i]
	n.rv++
	n.generation++
	n.replicas = replicas
	env.Log("user: scales %s to %d", env.setName(i), replicas)
}

// mayRecreate reports whether StatefulSet i would be held if it were recreated.
func (env *environment) mayRecreate(i int) bool {
	return env.sets.Live()[i].labelled && env.cfg.Policy && env.owner.Live().exists && env.owner.Live().DeletionTimestamp == nil
}

// orphan deletes a StatefulSet without its pods. A later event recreates it.
func (env *environment) orphan(i int) {
	if env.sets.Live()[i].uid != 0 && env.mayRecreate(i) {
		env.sets.Next()[i].uid = 0
		env.Log("user: deletes %s without its pods", env.setName(i))
	}
}

// restoreSets recreates the deleted StatefulSets.
func (env *environment) restoreSets() {
	for i := range env.nsets {
		if env.sets.Live()[i].uid == 0 {
			env.recreate(i)
		}
	}
}

// recreate recreates a StatefulSet, which adopts its pods. Its controller then knows only the newest
// template, and the admission policy holds it.
func (env *environment) recreate(i int) {
	if !env.mayRecreate(i) {
		return
	}
	env.lastUID++
	n := &env.sets.Next()[i]
	*n = set{uid: env.lastUID, rv: n.rv + 1, generation: 1, template: n.template, pushedAt: n.pushedAt, replicas: n.replicas, partition: decide.Held, labelled: true}
	env.Log("user: recreates %s, which adopts its pods", env.setName(i))
	env.openWindow(i, recreated)
}

// resetPartition simulates a user who sets a StatefulSet's partition to 0.
func (env *environment) resetPartition(i int) {
	one := &env.sets.Live()[i]
	if one.uid == 0 || one.partition == 0 {
		return
	}
	n := &env.sets.Next()[i]
	n.rv++
	n.generation++
	n.partition, n.partitionReset = 0, true
	env.Log("user: sets the partition of %s to 0", env.setName(i))
}

// remove deletes the CassandraRollout, or recreates it if it is gone. The finalizer delays the deletion
// until Weir has stopped managing the StatefulSets.
func (env *environment) remove() {
	o := env.owner.Live()
	if !o.exists {
		env.ledger.release, env.ledger.failed = release{}, [maxSets]failure{}
		env.ledger.history, env.ledger.configSeen = history{}, [maxNodes]bool{}
		for i := range env.nsets {
			env.openWindow(i, unmanaged)
		}
		n := env.owner.Next()
		*n = owner{exists: true}
		n.Name, n.UID, n.Generation, n.CreationTimestamp = "shop", o.UID+"1", 1, metav1.NewTime(env.Now)
		n.Spec = env.cfg.spec()
		env.Log("user: creates the CassandraRollout")
		return
	}
	if o.DeletionTimestamp != nil {
		return
	}
	env.restoreSets() // If recreated later, they would stay held without an owner.
	n := env.owner.Next()
	now := metav1.NewTime(env.Now)
	n.DeletionTimestamp, n.exists = &now, len(n.Finalizers) > 0
	env.Log("user: deletes the CassandraRollout")
}
