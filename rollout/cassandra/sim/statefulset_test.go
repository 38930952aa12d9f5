package sim

import (
	"time"
)

// syncSet is one sync of the StatefulSet controller, line by line after
// pkg/controller/statefulset/stateful_set_control.go of Kubernetes 1.37.2. It acts on its own
// caches. It is false when it has changed nothing.
func (w *World) syncSet(i int) bool {
	seen, pods := w.sets.At(w.controller.sets)[i], w.pods.At(w.controller.pods)
	if seen.uid == 0 {
		return false
	}
	c := sync{w: w, i: i, set: seen, first: w.first[i], update: seen.template, current: seen.current}
	if c.current == 0 {
		c.current = c.update
	}
	c.pods = pods[c.first : c.first+w.cfg.Nodes]
	c.run()
	return c.writeStatus() || c.changed
}

// sync is one sync in the making.
type sync struct {
	w               *World
	i, first        int
	set             set
	pods            []pod
	update, current template
	changed         bool
}

// run creates, deletes and replaces pods.
func (c *sync) run() {
	monotonic := !c.w.cfg.Parallel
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
		if p := &c.pods[o]; p.uid != 0 && !p.terminating {
			c.delete(o, false)
			if monotonic {
				return
			}
		}
	}
	if c.w.cfg.Kubernetes == before135 {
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

// replaceSome is the way with maxUnavailable, which is 1 here.
func (c *sync) replaceSome() {
	unavailable, waiting := 0, 0
	for o := range int(c.set.replicas) {
		if p := &c.pods[o]; p.uid == 0 || !p.ready || p.terminating {
			unavailable++
			if c.w.cfg.Parallel && p.uid != 0 && p.template != c.update && !p.terminating && c.w.cfg.Kubernetes == from137 {
				waiting++
			}
		}
	}
	if unavailable >= 1 && waiting == 0 {
		return
	}
	if c.w.cfg.Parallel && c.w.cfg.Kubernetes == from137 {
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

// create makes a pod, of the current revision below the partition.
func (c *sync) create(ordinal int) {
	w, node := c.w, c.first+ordinal
	if w.pods.Live()[node].uid != 0 || w.sets.Live()[c.i].uid != c.set.uid {
		return // It exists by now, or the set does not.
	}
	t := c.update
	if int32(ordinal) < c.set.partition {
		t = c.current
	}
	w.lastUID++
	w.pods.Next()[node] = pod{uid: w.lastUID, rv: 1, template: t, changedAt: w.Now, startsAt: w.Now.Add(w.startTime(t))}
	c.changed = true
	w.Log("controller: creates %s with %s", w.podName(node), t)
	w.created(node, &c.set, t)
}

// delete ends a pod by its name, without preconditions.
func (c *sync) delete(ordinal int, replace bool) {
	w, node := c.w, c.first+ordinal
	p := &w.pods.Live()[node]
	if p.uid == 0 || p.terminating {
		return
	}
	switch {
	case !replace, w.exempt(w.rollsNatively(c.i, &c.set)):
	case c.pods[ordinal].uid != p.uid && !w.isRestarting(node) && w.exempt(outdatedPod):
	default:
		w.takenDown(node, "the controller of "+w.setName(c.i))
	}
	w.Log("controller: replaces %s", w.podName(node))
	w.endPod(node)
	c.changed = true
}

// endPod begins the end of a pod.
func (w *World) endPod(node int) {
	p := &w.pods.Next()[node]
	p.rv++
	p.terminating, p.ready, p.changedAt, p.startsAt = true, false, w.Now, w.Now.Add(10*time.Second)
	w.goDown(node)
}

// writeStatus writes the status, after a conflict over what others have written there. It is
// false when there is nothing new.
func (c *sync) writeStatus() bool {
	w := c.w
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
	live := &w.sets.Live()[c.i]
	if live.uid != c.set.uid {
		return false
	}
	if live.rv != c.set.rv {
		if !w.Calm && w.Chance(1, 2) {
			return false // Its cache has not caught up: it tries again later.
		}
		w.controller.sets = w.sets.Head()
	}
	if live.observed == c.set.generation && live.current == current && live.update == c.update {
		return false
	}
	if live.current != current {
		w.changedRevision(c.i, &c.set, current)
	}
	s := &w.sets.Next()[c.i]
	s.rv++
	s.observed, s.current, s.update = c.set.generation, current, c.update
	return true
}

// stepPod lets the kubelet act on a pod. It is false when there is nothing to do yet.
func (w *World) stepPod(node int) bool {
	p := &w.pods.Live()[node]
	if p.uid == 0 || p.ready || w.Now.Before(p.startsAt) {
		return false
	}
	if p.terminating {
		if w.nodes[node].stuck {
			return false
		}
		w.pods.Next()[node] = pod{}
		return true
	}
	if w.nodes[node].cordoned || !w.starts(node, p.template) {
		if p.failures >= 3 {
			return false // It goes on failing.
		}
		n := &w.pods.Next()[node]
		n.rv++
		n.failures++
		n.startsAt = w.Now.Add(20 * time.Second)
		return true
	}
	n := &w.pods.Next()[node]
	n.rv++
	n.ready, n.changedAt, n.failures = true, w.Now, 0
	w.comeUp(node, p.template)
	w.Log("%s is up with %s", w.podName(node), p.template)
	return true
}

// nextPodTime is when the kubelet has something to do, zero for never.
func (w *World) nextPodTime() time.Time {
	var next time.Time
	all := w.pods.Live()
	for i := range w.places {
		if p := &all[i]; p.uid != 0 && !p.ready && p.startsAt.After(w.Now) && (next.IsZero() || p.startsAt.Before(next)) {
			next = p.startsAt
		}
	}
	return next
}
