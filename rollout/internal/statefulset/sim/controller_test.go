package sim

import (
	"slices"
	"time"
)

// sync is one sync of the StatefulSet controller. It follows pkg/controller/statefulset of Kubernetes 1.37.
type sync struct {
	env  *environment
	set  set
	pods pods
}

// syncSet runs the controller on its caches, and reports whether it wrote anything.
func (env *environment) syncSet() bool {
	if env.cfg.MaxUnavailable > 0 && (env.cached.set < env.wrote.set || env.cached.pods < env.wrote.pods) {
		return false // Newer controllers wait until they see their own writes.
	}
	c := sync{env: env, set: *env.set.At(env.cached.set), pods: *env.pods.At(env.cached.pods)}
	read, before := c.set.setStatus, env.pods.Head()
	if env.history[len(env.history)-1] != c.set.template {
		env.history = append(slices.DeleteFunc(env.history, func(t template) bool { return t == c.set.template }), c.set.template)
	}
	if !slices.Contains(env.history, c.set.current) {
		c.set.current, c.set.currentBy = c.set.template, env.escaped[c.set.template]
	}
	if c.create() && c.scaleDown() {
		c.update()
	}
	wrote := c.writeStatus(read)
	c.truncateHistory()
	return wrote || env.pods.Head() != before
}

// create creates the missing pods, and reports whether the sync goes on.
func (c *sync) create() bool {
	env, ok := c.env, true
	for i := range c.set.replicas {
		switch t := c.set.templateAt(i); {
		case c.pods[i].uid != 0:
		case env.pods.Live()[i].uid != 0:
			ok = false // AlreadyExists
		default:
			env.lastUID++
			*env.editPod(i) = pod{uid: env.lastUID, template: t, created: env.elapsed(), due: env.elapsed() + 10*time.Second, misconfigured: env.isMisconfigured(t)}
			env.wrote.pods = env.pods.Head()
			env.logPods("controller creates", i)
			env.checkCreated(i, &c.set)
		}
		if !env.cfg.Parallel && !env.isAvailable(&c.pods[i]) {
			return false
		}
	}
	return ok
}

// scaleDown deletes the condemned pods, and reports whether the sync goes on.
func (c *sync) scaleDown() bool {
	env := c.env
	isDown := func(p pod) bool { return p.uid != 0 && !env.isAvailable(&p) }
	for i := int32(maxReplicas - 1); i >= c.set.replicas; i-- {
		p := &c.pods[i]
		if p.exists() && (env.cfg.Parallel || env.isAvailable(p) || !slices.ContainsFunc(c.pods[:i], isDown)) {
			env.had[i], env.restarts[i] = 0, 0
			env.terminate("controller removes", i)
		}
		if p.uid != 0 && !env.cfg.Parallel {
			return false
		}
	}
	return true
}

// update deletes the pods that are to return with the template.
func (c *sync) update() {
	env, budget := c.env, c.env.cfg.MaxUnavailable
	for i := range c.set.replicas {
		if !env.isAvailable(&c.pods[i]) {
			budget--
		}
	}
	for i := c.set.replicas - 1; i >= c.set.partition; i-- {
		p := &c.pods[i]
		switch old, available := p.exists() && p.label() != c.set.template, env.isAvailable(p); {
		case env.cfg.MaxUnavailable == 0 && old:
			c.replace(i)
			return
		case env.cfg.MaxUnavailable == 0 && !available:
			return
		case old && !available:
			c.replace(i)
		case old && budget > 0:
			c.replace(i)
			budget--
		}
	}
}

// replace deletes a pod by its name, without preconditions.
func (c *sync) replace(i int32) {
	if p := &c.env.pods.Live()[i]; p.exists() {
		c.env.checkRestart(i, p.uid != c.pods[i].uid || c.set.generation != c.env.set.Live().generation)
		c.env.terminate("controller replaces", i)
	}
}

// writeStatus reports whether the status has changed. After a conflict, it overwrites the other write.
func (c *sync) writeStatus(read setStatus) bool {
	env, by := c.env, overwritten
	st := setStatus{observed: c.set.generation, current: c.set.current, update: c.set.template}
	for i := range c.pods {
		if p := &c.pods[i]; p.uid != 0 {
			st.pods++
			st.ready += count(p.ready)
			st.available += count(env.isAvailable(p))
			st.updated += count(p.exists() && p.label() == st.update)
		}
	}
	if n := c.set.replicas; st.pods == n && st.ready == n && st.updated == n {
		if st.current, by = st.update, completed; n == 0 && (env.cfg.Validating || c.set.label != name) {
			by = scaledToZero
		}
	}
	if c.set.unheld {
		env.escaped[st.update] = notHeld
	}
	isChanged := st != read
	if env.keepsRevision(&st) {
		st.current = env.set.Live().current
	} else if by == scaledToZero {
		env.escaped[st.update] = scaledToZero
	}
	if !isChanged || st == env.set.Live().setStatus || env.cached.set != env.set.Head() && env.Chance(1, 2) {
		return false
	}
	live := env.set.Live()
	undoesOwn := env.cached.set < env.wrote.set && st.current != live.current && live.current.String() == env.live().Status.Stable.Revision
	if undoesOwn {
		env.undoneIn = live.generation
	}
	if undoesOwn && live.current == live.template || env.missesCorrection(&c.set) && st.current == c.set.current {
		env.undone = env.rolledBack
	}
	env.cached.set = env.set.Head()
	s := env.editSet()
	if s.current != st.current {
		s.currentBy = by
		env.Log("controller sets the current revision to %s", st.current)
	}
	s.setStatus, env.wrote.set = st, env.set.Head()
	return true
}

// keepsRevision reports whether the policy weir-keep-revision applies to a write of the status.
func (env *environment) keepsRevision(st *setStatus) bool {
	s := env.set.Live()
	isHeld := s.partition == held || s.partition > 0 && st.pods == 0
	return !env.cfg.Validating && s.label == name && s.current != 0 && isHeld
}

func count(b bool) int32 {
	if b {
		return 1
	}
	return 0
}

func (c *sync) truncateHistory() {
	env := c.env
	if len(env.history) <= env.cfg.History {
		return
	}
	var used [templates]bool
	used[c.set.current], used[c.set.template] = true, true
	for i := range c.pods {
		used[c.pods[i].label()] = true
	}
	for i, kept := len(env.history)-1, 0; i >= 0; i-- {
		if t := env.history[i]; !used[t] {
			if kept++; kept > env.cfg.History {
				env.Log("controller prunes %s", t)
				env.history = slices.Delete(env.history, i, i+1)
			}
		}
	}
}

func (env *environment) terminate(by string, i int32) {
	if env.pods.Live()[i].exists() {
		p := env.editPod(i)
		p.terminating, p.ready, p.due = true, false, env.elapsed()+5*time.Second
		env.logPods(by, i)
	}
}

func (env *environment) logPods(what string, i int32) {
	if env.Tracing() {
		env.Log("%s %s: %s", what, podNames[i], env.picture())
	}
}

// stepKubelets makes all changes to pods that are due, and reports whether there were any.
func (env *environment) stepKubelets() bool {
	before, now := env.pods.Head(), env.elapsed()
	for i := range int32(maxReplicas) {
		for due := env.pods.Live()[i].due; due != 0 && due <= now; due = env.pods.Live()[i].due {
			p := env.editPod(i)
			p.due, p.changed = 0, due
			switch q := env.cfg.Quality[p.template.core()]; {
			case p.terminating:
				*p = pod{}
			case p.ready:
				p.ready, p.crashed = false, true
			case q == stuck || env.sick[i] || p.crashed:
			case q == crashing:
				p.ready, p.due = true, due+25*time.Second
			default:
				p.ready = true
			}
			env.logPods("kubelet updates", i)
		}
	}
	return env.pods.Head() != before
}

// stepCluster runs the kubelets, and the controller with fresh caches.
func (env *environment) stepCluster() bool {
	moved := env.stepKubelets()
	env.cached.set, env.cached.pods = env.set.Head(), env.pods.Head()
	return env.syncSet() || moved
}
