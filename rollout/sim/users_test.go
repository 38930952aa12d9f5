package sim

import (
	"reflect"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
)

// userTarget applies a user's change to the Deployment, subject to the hold policy.
func (env *environment) userTarget(change func(*target)) {
	before := *env.target.live()
	if before.uid == 0 {
		return
	}
	t := env.target.next()
	change(t)
	policy := env.cfg.Hold == v1alpha1.HoldAdmissionPolicy
	if !policy && before.labelled && !t.labelled && (t.locked || t.mark != unmarked) {
		*t = before // The validating policy refuses a write that drops the label but keeps Weir's annotations.
		return
	}
	if before.paused != t.paused {
		// Weir cannot recognize a user's pause without the admission policy, or during a handover. Nor can it on
		// an unlabeled workload that still has an old pause annotation, which a resume does not remove.
		stale := !before.labelled && t.mark != unmarked
		recognized := !stale && env.stage() != v1alpha1.StageAdopting && (policy || !before.labelled && env.hasRun() && (env.status().Workload.UID == "" || !env.rollout.live().exists))
		if env.ledger.wantsPause = t.paused; !recognized {
			env.overlookPause()
		}
	}
	if policy && (before.labelled || t.labelled) {
		holdPolicy(&before, t)
	}
	env.ledger.restoredHeld = env.ledger.restoredHeld && t.paused
	if t.template != before.template || t.replicas != before.replicas || t.paused != before.paused {
		t.generation++
	}
	if t.template != before.template {
		t.changes++
	}
	// The handover lock holds a template only if the Deployment has no ReplicaSet for it.
	held := t.paused || t.locked && !env.hasOwnSet(t.template)
	if !held && (t.template != before.template || before.paused) && t.template != hashNamed(env.status().Stable.Revision).template {
		// The user has bypassed the hold, so the template may run.
		env.ledger.mayRun[t.template] = true
		env.ledger.bypassed = true
	}
	if env.stage() == v1alpha1.StageAdopting && env.followsWorkload(env.status()) || isRolling(env.status()) {
		env.ledger.scaledInRoll = env.ledger.scaledInRoll || t.replicas != before.replicas
		env.ledger.changedInRoll = env.ledger.changedInRoll || t.template != before.template || t.paused && !before.paused
	}
	env.touched = true
	env.log("user: template %s, replicas %d, paused %t", t.template, t.replicas, t.paused)
}

// hasRun reports whether the Deployment has a ReplicaSet. Until it has, a pause is not attributed to the
// user, because clusters without admission policies need it in the manifest.
func (env *environment) hasRun() bool {
	all := env.sets.live()
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerTarget && s.ownerUID == env.target.live().uid {
			return true
		}
	}
	return false
}

// holdPolicy applies the hold admission policy to a user's write.
func holdPolicy(before, t *target) {
	t.labelled = t.labelled || before.labelled
	switch changed := t.template != before.template; {
	case before.paused && !t.paused:
		t.paused, t.mark = true, byWeir
	case !before.paused && t.paused:
		t.mark = byUser
	case changed && t.mark != byUser:
		t.paused, t.mark = true, byWeir
	case !t.paused:
		t.mark = unmarked
	}
}

// hasOwnSet reports whether the Deployment has a ReplicaSet of t, even an empty one.
func (env *environment) hasOwnSet(t template) bool {
	all := env.sets.live()
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerTarget && s.hash.template == t {
			return true
		}
	}
	return false
}

// deploy writes a template.
func (env *environment) deploy(t template, author string) {
	first := env.cfg.PortChanges && env.chance(1, 2) // Tools differ in what they apply first.
	if first {
		env.changePort(t)
	}
	env.userTarget(func(d *target) { d.template, d.author = t, author })
	if !first {
		env.changePort(t)
	}
	env.pushConfig(t)
}

// scale writes the number of replicas, as an HPA does.
func (env *environment) scale(n int32) { env.userTarget(func(d *target) { d.replicas = n }) }

// userRollout applies a user's change to the Rollout.
func (env *environment) userRollout(change func(*v1alpha1.Rollout)) {
	if !env.rollout.live().exists {
		return
	}
	n := env.rollout.next()
	steps := n.Spec.Steps
	n.Spec = n.storedSpec()
	change(&n.Rollout)
	env.resolve(n)
	n.Generation++
	if !reflect.DeepEqual(steps, n.Spec.Steps) {
		env.ledger.stepsChanged = n.Generation
	}
	env.touched = true
}

// setPaused writes spec.paused.
func (env *environment) setPaused(paused bool) {
	env.userRollout(func(r *v1alpha1.Rollout) { r.Spec.Paused = paused })
	env.log("user: spec.paused %t", paused)
}

// deleteRollout deletes the Rollout, which waits for its finalizer.
func (env *environment) deleteRollout() {
	ro := env.rollout.live()
	if !ro.exists || ro.DeletionTimestamp != nil {
		return
	}
	env.noteDeletion()
	defer env.finishRename()
	n := env.rollout.next()
	env.touched = true
	env.log("user: deletes the Rollout")
	if len(n.Finalizers) == 0 {
		n.exists, env.ledger.unguarded = false, true
		return
	}
	at := metav1.NewTime(env.Now)
	n.DeletionTimestamp = &at
	n.Generation++
}

// deleteByForce removes the finalizer of a terminating Rollout, which skips its cleanup.
func (env *environment) deleteByForce() {
	n := env.rollout.next()
	n.Finalizers, n.exists = nil, false
	env.ledger.forced = true
	env.touched = true
	env.log("user: takes the finalizer off")
	env.finishRename()
}

// recreateRollout creates a Rollout with the same name and a new UID.
func (env *environment) recreateRollout() {
	n := env.rollout.next()
	uid := n.UID + "x"
	*n = rolloutObject{exists: true}
	n.Name, n.UID, n.Generation, n.CreationTimestamp = "web", uid, 1, metav1.NewTime(env.Now)
	n.Spec = env.cfg.spec()
	env.resolve(n)
	env.ledger.forget()
	env.removal.isReinstalled = false
	env.touched = true
	env.log("user: creates the Rollout again")
}

// createApproval creates an Approval for the newest release.
func (env *environment) createApproval(action v1alpha1.ApprovalAction, gate, user string, change func(*v1alpha1.ApprovalSpec)) {
	if !env.rollout.live().exists {
		return
	}
	st := env.status()
	if st.Release.Number == 0 && action != v1alpha1.ActionExpedite {
		return
	}
	all := *env.approvals.live()
	env.ledger.approvalCount++
	name := "approval-" + strconv.Itoa(env.ledger.approvalCount)
	a := v1alpha1.Approval{}
	a.Name, a.UID, a.CreationTimestamp = name, types.UID(name), metav1.NewTime(env.Now.Truncate(time.Second))
	a.Spec = v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: "web", UID: env.rollout.live().UID},
		Release:   st.Release.Number, Revision: st.Canary.Revision, Action: action, Gate: gate,
		Approver: &v1alpha1.Approver{Username: user}, Reason: "as requested",
	}
	if a.Spec.Revision == "" {
		a.Spec.Revision = "none"
	}
	if change != nil {
		change(&a.Spec)
	}
	out := make([]v1alpha1.Approval, len(all), len(all)+1)
	copy(out, all)
	*env.approvals.next() = append(out, a)
	env.ledger.allApprovals = append(env.ledger.allApprovals, a.Spec)
	env.touched = true
	env.log("user: %s requests %s %s for release %d", user, action, gate, a.Spec.Release)
}

// randomApproval creates an Approval from a random user, sometimes for the wrong release or revision.
func (env *environment) randomApproval(action v1alpha1.ApprovalAction) {
	users := [...]string{"alice", "bob", "carol"}
	gates := [...]string{"go", "sre", "qa", "sre", "nope"}
	gate := ""
	if action == v1alpha1.ActionApprove {
		gate = gates[env.Rand.IntN(len(gates))]
		if env.chance(1, 12) {
			action = v1alpha1.ActionReject
		}
	}
	var change func(*v1alpha1.ApprovalSpec)
	switch env.Rand.IntN(12) {
	case 0:
		change = func(s *v1alpha1.ApprovalSpec) { s.Release = max(1, s.Release-1) }
	case 1:
		change = func(s *v1alpha1.ApprovalSpec) { s.Revision = "wE" }
	}
	env.createApproval(action, gate, users[env.Rand.IntN(len(users))], change)
}

// applyRoutes simulates a GitOps tool that reapplies the routes. The split policy preserves the weights.
func (env *environment) applyRoutes(replace bool) {
	if !env.routed() {
		return
	}
	rs := env.routes.next()
	for i := range rs.n {
		r := &rs.list[i]
		r.generation++
		r.rv++
		switch {
		case !r.split:
		case !env.cfg.SplitPolicy:
			r.split, r.weight, r.rules, r.session, r.foreign = false, 0, "", 0, true
			r.rewrittenAt = env.Now.Truncate(time.Second)
		case r.rules != "" && env.chance(1, 2): // The policy drops Weir's routing rules if the rules in Git have changed.
			r.rules, r.foreign = "", true
			r.rewrittenAt = env.Now.Truncate(time.Second)
		}
		if r.session > 0 && env.chance(1, 2) {
			r.session = 0
		}
		if replace && !env.cfg.SplitPolicy {
			r.token = 0
		}
	}
	if slices.ContainsFunc(rs.list[:rs.n], func(r route) bool { return r.foreign }) {
		env.ledger.rewrites++
	}
	env.touched = true
	env.log("gitops: applies the routes")
	env.trackExposure()
}

// applyService simulates a GitOps tool that reapplies the Service.
func (env *environment) applyService() {
	env.changePort(env.target.live().template)
	if !env.pinsService() || env.cfg.PinPolicy || env.services.live().user.pin == (hash{}) {
		return
	}
	s := env.services.next()
	s.user.pin = hash{}
	s.user.rv++
	env.ledger.stripped, env.ledger.leaked = true, true
	env.touched = true
	env.log("gitops: takes the pin off the Service")
}

// dropLabel simulates a user's write that removes Weir's label from the Deployment.
func (env *environment) dropLabel() {
	env.userTarget(func(d *target) { d.labelled = false })
}

// deleteRandomObject deletes an Approval, or a ReplicaSet or Service that Weir created.
func (env *environment) deleteRandomObject() {
	switch env.Rand.IntN(4) {
	case 0:
		env.deleteCanarySet()
	case 1:
		env.deleteCanaryService()
	case 2:
		env.losePreview()
	default:
		if all := *env.approvals.live(); len(all) > 0 {
			out := make([]v1alpha1.Approval, len(all)-1)
			copy(out, all[1:])
			*env.approvals.next() = out
			env.touched = true
			env.log("user: deletes %s", all[0].Name)
		}
	}
}

func (env *environment) deleteCanarySet() {
	all := env.sets.live()
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerWeir {
			env.log("user: deletes %s", s.hash)
			env.sets.next().remove(s.id)
			env.ledger.backendDeleted, env.ledger.setDeleted = true, true
			env.touched = true
			return
		}
	}
}

func (env *environment) deleteCanaryService() {
	if env.services.live().canary.exists {
		s := env.services.next()
		s.canary = service{rv: s.canary.rv + 1}
		env.ledger.backendDeleted = true
		env.ledger.serviceDeletions++
		env.touched = true
		env.log("user: deletes the canary's Service")
	}
}

// recreate deletes and recreates the Deployment.
func (env *environment) recreate() {
	before := *env.target.live()
	if before.uid == 0 || before.uid+1 >= len(uids) {
		return
	}
	t := env.target.next()
	*t = target{uid: before.uid + 1, changes: before.changes, generation: 1, template: before.template, replicas: before.replicas, labelled: before.labelled, created: env.Now}
	env.ledger.restoredHeld, env.ledger.recreated = false, true
	env.ledger.mayRun[before.template] = true
	env.ledger.wantsPause = false
	env.touched = true
	env.log("user: deletes the workload and creates it again")
}

// evaluate runs the analysis once, and reports whether the verdict changed.
func (p *process) evaluate() bool {
	env := p.env
	ro := env.rollout.at(p.Cached(kindRollout))
	st := &ro.Status
	switch {
	case !ro.exists || ro.Spec.Analysis == nil:
		return false
	case !st.Release.IsAbortable():
		return p.evaluateStable(&ro.Rollout)
	}
	v := gate.Verdict{Release: st.Release.Number, Revision: st.Canary.Revision, WindowEnd: p.Clock()}
	if at := st.Release.VerifiedAt; at != nil {
		v.StepStart = at.Time
	}
	v.Value, v.Step = env.verdicts(p, st, v.StepStart)
	if c := env.sets.live().find(hashNamed(st.Canary.Revision)); c != nil && c.available > 1 {
		env.ledger.hadTwoPods = true
	}
	switch {
	case !env.cfg.BadNode || env.ledger.hadTwoPods:
	case v.Release%2 == 1 && (v.Step == v1alpha1.VerdictPass || v.Step == v1alpha1.VerdictFail):
		v.Value, v.Step, v.Lone = v1alpha1.VerdictFail, v1alpha1.VerdictFail, true
	case v.Step == v1alpha1.VerdictPass && env.routed() && env.target.live().replicas > 1:
		v.Value, v.Step, v.Lone = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, true
	}
	if env.cfg.Outages && v.Value == v1alpha1.VerdictFail && !v.Lone && st.Record.DesiredWeight == v1alpha1.FullWeight {
		v.Declines = declining()
	}
	env.suspect(&v, st)
	env.compareCounters(&v, st)
	v.SoonestPass = env.soonestPass(p, &v)
	v.PassAt = v.SoonestPass
	v.Message = "5 of 100 requests failed"
	if env.idle && v.Step == v1alpha1.VerdictInconclusive {
		v.Reason, v.Message = evidence.ReasonNoWork, "the canary gets no work"
	}
	if v.Value == v1alpha1.VerdictNoData {
		v.MissingSince, v.Message = faults.Epoch, "no series"
	}
	env.limitSight(&v, st)
	env.showIncident(&v, st)
	env.ledger.show(&v, env.Now)
	if p.evaluated && p.evaluatedUID == ro.UID && p.verdict.Release == v.Release && p.verdict.Revision == v.Revision && p.verdict.StepStart.Equal(v.StepStart) && p.verdict.Value == v.Value && p.verdict.Step == v.Step && p.verdict.Lone == v.Lone &&
		p.verdict.Doubt == v.Doubt && p.verdict.LooksWorse == v.LooksWorse && p.verdict.Samples == v.Samples && p.verdict.MissingUsers == v.MissingUsers &&
		p.verdict.StableFails == v.StableFails && p.verdict.IsStableFailing == v.IsStableFailing {
		p.verdict.PassAt, p.verdict.SoonestPass = v.PassAt, v.SoonestPass // A new estimate alone triggers no reconcile.
		return false
	}
	p.verdict, p.evaluated, p.evaluatedUID = v, true, ro.UID
	p.Wake()
	env.log("%s: analysis of release %d says %s, step %s", p.Term, v.Release, v.Value, v.Step)
	return true
}

// verdicts returns the verdicts on the release and its step. In the fault phase, metrics may be missing or wrong.
func (env *environment) verdicts(p *process, st *v1alpha1.RolloutStatus, verified time.Time) (overall, step v1alpha1.VerdictValue) {
	if !env.metricsUp {
		return v1alpha1.VerdictNoData, v1alpha1.VerdictNoData
	}
	falseFailure := !env.Calm && env.chance(env.cfg.Rates.falseFailure, 1000)
	long := !verified.IsZero() && p.Clock().Sub(verified) >= 20*time.Second
	switch {
	case falseFailure, env.hasOutage && long, env.quality[hashNamed(st.Canary.Revision).template] == failing && long:
		return v1alpha1.VerdictFail, v1alpha1.VerdictFail
	case long && env.idle:
		return v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive
	case long && !env.few:
		return v1alpha1.VerdictPass, v1alpha1.VerdictPass
	case !env.Calm && env.chance(1, 3):
		return v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive
	default:
		return v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure
	}
}

// soonestPass estimates the earliest time of a Pass. It returns zero at the start of a step or without data.
func (env *environment) soonestPass(p *process, v *gate.Verdict) time.Time {
	sound := v.Reason != evidence.ReasonNoWork && (v.Step == v1alpha1.VerdictInconclusive || v.Step == v1alpha1.VerdictNoFailure)
	switch {
	case !sound || v.StepStart.IsZero() || p.Clock().Sub(v.StepStart) < 10*time.Second:
		return time.Time{}
	case env.few:
		return p.Clock().Add(3 * time.Hour)
	default:
		return v.StepStart.Add(20 * time.Second)
	}
}
