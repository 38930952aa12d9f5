package sim

import (
	"math"
	"slices"

	"github.com/weir-dev/weir/rollout/decide"
)

// deploymentController models the Kubernetes Deployment controller. It follows the original line by line
// in choosing which ReplicaSet to scale, create or delete. It reads from caches, and writes with the
// resourceVersion that it read.
type deploymentController struct {
	target, sets version
	// retry is true if the last write failed or was rejected.
	retry bool
	// seenTarget and seenSets are the versions that the last sync read.
	seenTarget, seenSets version
	// current is reused, because allocating it for each sync would slow the simulation.
	current deploymentSync
}

// pending reports whether the controller needs to sync.
func (d *deploymentController) pending() bool {
	return d.retry || d.seenTarget != d.target || d.seenSets != d.sets
}

// deploymentSync is one sync of one Deployment.
type deploymentSync struct {
	env  *environment
	d    target
	all  [2 * maxTemplates]set
	n    int
	fail bool
}

// syncDeployment runs one sync of the Deployment controller.
func (env *environment) syncDeployment() {
	env.dc.seenTarget, env.dc.seenSets, env.dc.retry = env.dc.target, env.dc.sets, false
	p := &env.dc.current
	p.env, p.d, p.n, p.fail = env, *env.target.at(env.dc.target), 0, false
	if p.d.uid == 0 || env.target.live().uid != p.d.uid {
		return
	}
	cached := env.sets.at(env.dc.sets)
	for i := range cached.n {
		s := &p.all[p.n]
		*s = cached.list[i]
		if !s.labelled || s.owner != decide.OwnerTarget && s.owner != decide.OwnerWeir || s.ownerUID != p.d.uid {
			continue
		}
		if s.owner != decide.OwnerTarget && !p.write(s, "adopts", func(s *set) { s.owner = decide.OwnerTarget }) {
			env.dc.retry = true
			return
		}
		p.n++
	}
	p.sync()
	env.dc.retry = env.dc.retry || p.fail
}

func (p *deploymentSync) sync() {
	if p.d.actsPaused != p.d.paused {
		// The controller first updates the paused condition, using the cached resourceVersion.
		if p.env.target.Head() != p.env.dc.target {
			p.fail = true
			return
		}
		p.env.target.next().actsPaused = p.d.paused
		p.env.touched = true
		p.env.log("deployment controller sees paused %t", p.d.paused)
		p.env.dc.target = p.env.target.Head()
	}
	if p.d.paused || p.isScalingEvent() {
		newSet := p.newSet(false)
		if p.fail {
			return
		}
		p.scale(newSet)
		if !p.fail && p.d.paused {
			p.cleanup(newSet)
		}
		p.status()
		return
	}
	newSet := p.newSet(true)
	if p.fail {
		return
	}
	if p.reconcileNew(newSet) {
		p.status()
		return
	}
	if p.reconcileOld(newSet) {
		p.status()
		return
	}
	if newSet != nil && newSet.size == p.d.replicas && newSet.available == p.d.replicas && p.total() == p.d.replicas {
		p.cleanup(newSet)
	}
	p.status()
}

// write updates a ReplicaSet by compare-and-swap, and applies the same change to the local copy s.
func (p *deploymentSync) write(s *set, what string, change func(*set)) bool {
	live := p.env.sets.live().byID(s.id)
	if live == nil || live.rv != s.rv {
		p.fail = true
		return false
	}
	p.env.tellBalancer(false)
	before, failed := *live, p.env.failing()
	change(s)
	s.rv++
	ns := p.env.sets.next().byID(s.id)
	change(ns)
	ns.rv++
	p.env.touched = true
	p.env.log("deployment controller %s %s: size %d", what, s.hash, ns.size)
	p.env.checkDeploymentWrite(&before, ns)
	p.env.checkScaleDown(failed)
	return true
}

// status updates status.observedGeneration and status.replicas.
func (p *deploymentSync) status() {
	if p.fail {
		return
	}
	live := p.env.target.live()
	pods := int32(0)
	for i := range p.n {
		pods += p.all[i].pods
	}
	if live.observed >= p.d.generation && live.statusReplicas == pods {
		return
	}
	t := p.env.target.next()
	t.observed = max(t.observed, p.d.generation)
	t.statusReplicas = pods
	p.env.touched = true
}

// byAge sorts as the controller does: by creation, then by name.
func byAge(a, b *set) int {
	if a.created != b.created {
		return int(a.created - b.created)
	}
	if a.hash.name() < b.hash.name() {
		return -1
	}
	return 1
}

// sorted returns the ReplicaSets for which keep is true, in the given order.
func (p *deploymentSync) sorted(keep func(*set) bool, order func(a, b *set) int) []*set {
	list := make([]*set, 0, p.n)
	for i := range p.n {
		if keep(&p.all[i]) {
			list = append(list, &p.all[i])
		}
	}
	slices.SortStableFunc(list, order)
	return list
}

func active(s *set) bool { return s.size > 0 }

// newSet returns the oldest ReplicaSet with the Deployment's template. If there is none and create is
// true, it creates one.
func (p *deploymentSync) newSet(create bool) *set {
	var found *set
	for i := range p.n {
		if s := &p.all[i]; s.hash.template == p.d.template && (found == nil || byAge(s, found) < 0) {
			found = s
		}
	}
	if found != nil {
		// The controller copies the Deployment's annotations to the ReplicaSet.
		if p.d.locked && !found.locked {
			p.write(found, "annotates", func(s *set) { s.locked = true })
		}
		return found
	}
	if !create {
		return nil
	}
	return p.create()
}

// create creates the new ReplicaSet, unless the handover lock forbids it.
func (p *deploymentSync) create() *set {
	h := hash{template: p.d.template}
	if p.d.locked {
		p.env.log("deployment controller may not create %s: locked", h)
		p.fail = true
		return nil
	}
	if p.env.sets.live().find(h) != nil {
		p.fail = true
		return nil
	}
	// Like the real controller, start with the size that the rolling update allows.
	size := max(0, min(p.d.replicas+p.env.cfg.Surge-p.total(), p.d.replicas))
	p.env.lastID++
	s := set{id: p.env.lastID, rv: 1, hash: h, owner: decide.OwnerTarget, labelled: true, ownerUID: p.d.uid,
		size: size, created: p.env.Now.Unix(), desired: p.d.replicas, max: p.d.replicas + p.env.cfg.Surge}
	ns := p.env.sets.next()
	ns.list[ns.n] = s
	ns.n++
	p.all[p.n] = s
	p.n++
	p.env.touched = true
	p.env.log("deployment controller creates %s with size %d", h, size)
	p.env.checkDeploymentWrite(&set{hash: h}, &s)
	return &p.all[p.n-1]
}

// total returns the sum of all ReplicaSet sizes.
func (p *deploymentSync) total() int32 {
	n := int32(0)
	for i := range p.n {
		n += p.all[i].size
	}
	return n
}

// scaleTo resizes a ReplicaSet and updates its desired-replicas and max-replicas annotations.
func (p *deploymentSync) scaleTo(s *set, size int32) {
	d, m := p.d.replicas, p.d.replicas+p.env.cfg.Surge
	if p.d.replicas == 0 {
		m = p.env.cfg.Surge
	}
	if s.size == size && s.desired == d && s.max == m {
		return
	}
	p.write(s, "scales", func(s *set) { s.size, s.desired, s.max = size, d, m })
}

// isScalingEvent reports whether the Deployment's replicas have changed.
func (p *deploymentSync) isScalingEvent() bool {
	for i := range p.n {
		if s := &p.all[i]; active(s) && s.desired >= 0 && s.desired != p.d.replicas {
			return true
		}
	}
	return false
}

// scale resizes the ReplicaSets while the Deployment is paused or being scaled.
func (p *deploymentSync) scale(newSet *set) {
	if one := p.activeOrLatest(newSet); one != nil {
		if one.size != p.d.replicas {
			p.scaleTo(one, p.d.replicas)
		}
		return
	}
	if newSet != nil && newSet.size == p.d.replicas && newSet.desired == p.d.replicas && newSet.available == p.d.replicas {
		for i := range p.n {
			if s := &p.all[i]; s != newSet && active(s) && !p.fail {
				p.scaleTo(s, 0)
			}
		}
		return
	}
	p.proportion()
}

// activeOrLatest returns the only active ReplicaSet, or nil if there are several. If none is active, it
// returns newSet, or else the newest ReplicaSet.
func (p *deploymentSync) activeOrLatest(newSet *set) *set {
	var only, latest *set
	n := 0
	for i := range p.n {
		s := &p.all[i]
		if active(s) {
			n, only = n+1, s
		}
		if latest == nil || s.created > latest.created {
			latest = s
		}
	}
	switch {
	case n == 1:
		return only
	case n > 1:
		return nil
	case newSet != nil:
		return newSet
	default:
		return latest
	}
}

// proportion distributes the replicas over several active ReplicaSets.
func (p *deploymentSync) proportion() {
	allowed := int32(0)
	if p.d.replicas > 0 {
		allowed = p.d.replicas + p.env.cfg.Surge
	}
	add := allowed - p.total()
	order := func(a, b *set) int { // newer first on a tie
		if a.size != b.size {
			return int(b.size - a.size)
		}
		return byAge(b, a)
	}
	if add < 0 {
		order = func(a, b *set) int { // older first on a tie
			if a.size != b.size {
				return int(b.size - a.size)
			}
			return byAge(a, b)
		}
	}
	list := p.sorted(active, order)
	var want [2 * maxTemplates]int32
	added := int32(0)
	for i, s := range list {
		want[i] = s.size
		if add != 0 {
			share := p.share(s, add, added)
			want[i] += share
			added += share
		}
	}
	for i, s := range list {
		if i == 0 && add != 0 {
			want[0] = max(0, want[0]+add-added)
		}
		if !p.fail {
			p.scaleTo(s, want[i])
		}
	}
}

// share returns how many of the added or removed replicas go to s.
func (p *deploymentSync) share(s *set, add, added int32) int32 {
	if s.size == 0 || add == added {
		return 0
	}
	fraction := int32(0)
	if p.d.replicas == 0 {
		fraction = -s.size
	} else {
		before := s.max
		if before <= 0 {
			before = p.d.statusReplicas
		}
		if before > 0 {
			fraction = int32(math.Round(float64(s.size)*float64(p.d.replicas+p.env.cfg.Surge)/float64(before))) - s.size
		}
	}
	if add > 0 {
		return min(fraction, add-added)
	}
	return max(fraction, add-added)
}

// growth returns the size that the rolling update allows for the new ReplicaSet.
func (p *deploymentSync) growth(s *set) int32 {
	room := p.d.replicas + p.env.cfg.Surge - p.total()
	if room <= 0 {
		return s.size
	}
	return s.size + min(room, p.d.replicas-s.size)
}

// reconcileNew resizes the new ReplicaSet, and reports whether that was needed.
func (p *deploymentSync) reconcileNew(s *set) bool {
	switch {
	case s == nil || s.size == p.d.replicas:
		return false
	case s.size > p.d.replicas:
		p.scaleTo(s, p.d.replicas)
		return true
	}
	if n := p.growth(s); n != s.size {
		p.scaleTo(s, n)
		return true
	}
	return false
}

// reconcileOld scales down old ReplicaSets, and reports whether it scaled any.
func (p *deploymentSync) reconcileOld(newSet *set) bool {
	old := p.sorted(func(s *set) bool { return s != newSet && active(s) }, byAge)
	if len(old) == 0 || newSet == nil {
		return false
	}
	least := p.d.replicas - p.env.cfg.Unavailable
	room := p.total() - least - (newSet.size - newSet.available)
	if room <= 0 {
		return false
	}
	scaled, cleaned := false, int32(0)
	for _, s := range old {
		if n := min(room-cleaned, s.size-s.available); n > 0 && !p.fail {
			p.scaleTo(s, s.size-n)
			cleaned += n
			scaled = true
		}
	}
	available := int32(0)
	for i := range p.n {
		available += p.all[i].available
	}
	take := available - least
	for _, s := range old {
		if n := min(take, s.size); n > 0 && !p.fail {
			p.scaleTo(s, s.size-n)
			take -= n
			scaled = true
		}
	}
	return scaled
}

// cleanup deletes the oldest empty ReplicaSets beyond the history limit.
func (p *deploymentSync) cleanup(newSet *set) {
	old := p.sorted(func(s *set) bool { return s != newSet }, byAge)
	excess := len(old) - p.env.cfg.HistoryLimit
	for _, s := range old {
		if excess <= 0 {
			return
		}
		excess--
		live := p.env.sets.live().byID(s.id)
		if s.size != 0 || s.pods != 0 || live == nil || live.rv != s.rv {
			continue
		}
		if s.hash.String() == p.env.status().Stable.Revision {
			p.env.ledger.cleaned = s.hash
		}
		p.env.sets.next().remove(s.id)
		p.env.touched = true
		p.env.log("deployment controller deletes %s from the history", s.hash)
	}
}
