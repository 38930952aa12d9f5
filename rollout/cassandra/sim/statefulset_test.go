package sim

import "time"

// syncSet runs one sync of the StatefulSet controller on its caches, and reports whether anything
// changed. It closely follows pkg/controller/statefulset/stateful_set_control.go of Kubernetes 1.37.2.
func (env *environment) syncSet(i int) bool {
	seen, pods := env.sets.At(env.controller.sets)[i], env.pods.At(env.controller.pods)
	if seen.uid == 0 {
		return false
	}
	c := sync{env: env, i: i, set: seen, first: env.first[i], update: seen.template, current: seen.current}
	if c.current == 0 {
		c.current = c.update
	}
	c.pods = pods[c.first : c.first+env.cfg.Nodes]
	c.run()
	return c.writeStatus() || c.changed
}

// sync holds the state of one StatefulSet sync.
type sync struct {
	env             *environment
	i, first        int
	set             set
	pods            []pod
	update, current template
	changed         bool
}

// run creates, deletes and replaces pods.
func (c *sync) run() {
	monotonic := !c.env.cfg.Parallel
	for o := range int(c.set.replicas) {
		p := &c.pods[o]
		if p.uid == 0 {
			c.create(o)
			if monotonic {
				return
			}
			continue
		}
		if monotonic && (p.terminating || !p.ready) {
			return
		}
	}
	for o := len(c.pods) - 1; o >= int(c.set.replicas); o-- {
		if p := &c.pods[o]; p.uid != 0 {
			if !p.terminating {
				c.delete(o, false)
			}
			if monotonic {
				return
			}
		}
	}
	if c.env.cfg.Kubernetes == before135 {
		c.replaceHighest()
		return
	}
	c.replaceSome()
}

// replaceHighest deletes the highest old pod, unless one above it is not available.
func (c *sync) replaceHighest() {
	for o := int(c.set.replicas) - 1; o >= int(c.set.partition); o-- {
		p := &c.pods[o]
		if p.uid != 0 && p.template != c.update && !p.terminating {
			c.delete(o, true)
			return
		}
		if p.uid == 0 || !p.ready || p.terminating {
			return
		}
	}
}

// replaceSome models the controller's maxUnavailable code path, with a value of 1.
func (c *sync) replaceSome() {
	unavailable, waiting := 0, 0
	for o := range int(c.set.replicas) {
		if p := &c.pods[o]; p.uid == 0 || !p.ready || p.terminating {
			unavailable++
			if c.env.cfg.Parallel && p.uid != 0 && p.template != c.update && !p.terminating && c.env.cfg.Kubernetes == from137 {
				waiting++
			}
		}
	}
	if unavailable >= 1 && waiting == 0 {
		return
	}
	if c.env.cfg.Parallel && c.env.cfg.Kubernetes == from137 {
		for o := int(c.set.replicas) - 1; o >= int(c.set.partition); o-- {
			if p := &c.pods[o]; p.uid != 0 && p.template != c.update && !p.ready && !p.terminating {
				c.delete(o, true)
			}
		}
	}
	for o, budget := int(c.set.replicas)-1, 1-unavailable; o >= int(c.set.partition) && budget > 0; o-- {
		if p := &c.pods[o]; p.uid != 0 && p.template != c.update && p.ready && !p.terminating {
			c.delete(o, true)
			budget--
		}
	}
}

// create creates a pod. Below the partition, the pod gets the current revision.
func (c *sync) create(ordinal int) {
	env, node := c.env, c.first+ordinal
	if env.pods.Live()[node].uid != 0 || env.sets.Live()[c.i].uid != c.set.uid {
		return // The pod already exists, or the StatefulSet is gone.
	}
	t := c.update
	if int32(ordinal) < c.set.partition {
		t = c.current
	}
	env.lastUID++
	env.pods.Next()[node] = pod{uid: env.lastUID, rv: 1, template: t, failedPods: env.failedPods(node, t), createdAt: env.Now, changedAt: env.Now, startsAt: env.Now.Add(env.startTime(t))}
	c.changed = true
	env.Log("controller: creates %s with %s", env.podName(node), t)
	env.created(node, &c.set, t)
}

// delete deletes a pod by name, without preconditions.
func (c *sync) delete(ordinal int, replace bool) {
	env, node := c.env, c.first+ordinal
	p := &env.pods.Live()[node]
	if p.uid == 0 || p.terminating {
		return
	}
	if replace && !env.exempt(env.rollsNatively(c.i, &c.set)) {
		env.takenDown(node, "the controller of "+env.setName(c.i))
	}
	env.Log("controller: replaces %s", env.podName(node))
	env.endPod(node)
	c.changed = true
}

// endPod starts the termination of a pod.
func (env *environment) endPod(node int) {
	env.notePodEnd(node)
	env.ledger.endedAt[node] = env.Now
	p := &env.pods.Next()[node]
	p.rv++
	p.terminating, p.ready, p.changedAt, p.startsAt = true, false, env.Now, env.Now.Add(10*time.Second)
	env.goDown(node)
}

// writeStatus updates the StatefulSet's status, and reports whether it changed. After a conflict, it
// overwrites the other writer's changes.
func (c *sync) writeStatus() bool {
	env := c.env
	updated, ready, all := 0, 0, 0
	for o := range c.pods {
		p := &c.pods[o]
		if p.uid == 0 {
			continue
		}
		all++
		if p.ready && !p.terminating {
			ready++
		}
		if p.template == c.update && !p.terminating {
			updated++
		}
	}
	current := c.current
	if n := int(c.set.replicas); updated == n && ready == n && all == n {
		current = c.update
	}
	if c.set.observed == c.set.generation && c.set.current == current && c.set.update == c.update {
		return false
	}
	live := &env.sets.Live()[c.i]
	if live.uid != c.set.uid {
		return false
	}
	if live.rv != c.set.rv {
		if !env.Calm && env.Chance(1, 2) {
			return false // The cache is still stale, so the controller retries later.
		}
		env.controller.sets = env.sets.Head()
	}
	if live.observed == c.set.generation && live.current == current && live.update == c.update {
		return false
	}
	if live.current != current {
		env.changedRevision(c.i, &c.set, current)
	}
	s := &env.sets.Next()[c.i]
	s.rv++
	s.observed, s.current, s.update = c.set.generation, current, c.update
	return true
}

// stepPod runs the kubelet for a pod. It reports whether anything changed.
func (env *environment) stepPod(node int) bool {
	p := &env.pods.Live()[node]
	if at := env.nextCrash(node); !at.IsZero() && !env.Now.Before(at) {
		env.crash(node)
		return true
	}
	if p.uid == 0 || p.ready || env.Now.Before(p.startsAt) {
		return false
	}
	if p.terminating {
		if env.nodes[node].stuck {
			return false
		}
		env.pods.Next()[node] = pod{}
		return true
	}
	if p.isDoomed {
		env.Log("operator: deletes %s", env.podName(node))
		env.endPod(node)
		return true
	}
	if env.nodes[node].cordoned || !env.starts(node, p.template) {
		if p.failures >= 3 {
			return false // The pod stays in its crash loop.
		}
		if env.operatorDeletes(node) {
			return true
		}
		n := &env.pods.Next()[node]
		n.rv++
		if n.failures++; !env.nodes[node].cordoned {
			n.exits++
			n.exitedAfter, n.exitedAt = p.startsAt.Add(-20*time.Second), env.Now
		}
		n.startsAt = env.Now.Add(20 * time.Second)
		return true
	}
	n := &env.pods.Next()[node]
	n.rv++
	n.ready, n.changedAt, n.startedAt, n.failures = true, env.Now, env.Now, 0
	env.comeUp(node, p.template)
	env.Log("%s is up with %s", env.podName(node), p.template)
	return true
}

// nextPodTime returns when a kubelet next has work to do, or zero if none will.
func (env *environment) nextPodTime() time.Time {
	var next time.Time
	all := env.pods.Live()
	for i := range env.places {
		if p := &all[i]; p.uid != 0 && !p.ready && p.startsAt.After(env.Now) && (next.IsZero() || p.startsAt.Before(next)) {
			next = p.startsAt
		}
		if at := env.nextCrash(i); at.After(env.Now) && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}
