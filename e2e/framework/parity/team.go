package parity

import (
	"fmt"
	"maps"
	"slices"
)

// A Manifest is an object as the team writes it. Each kind uses only some of the fields.
type Manifest struct {
	Kind Part
	Name string
	// Image and Chart number the versions of a Deployment, and Content those of a ConfigMap, its checksum, a Secret or the API.
	Image, Chart, Content int
	// Change numbers the commit of a Deployment in a chain.
	Change int
	// Service and Route are the objects that a route or Rollout refers to. A Rollout has its Deployment's name.
	Service, Route string
}

// A Write applies or deletes an object.
type Write struct {
	Manifest
	Delete bool
	// Unchanged is true if the team has last applied the same manifest.
	Unchanged bool
	// IsRepeat is true if the tool applies the object whether or not it has changed.
	IsRepeat bool
	// After is the number of ticks to wait before the write.
	After int
}

// A commit has the version of each part. That of a Deployment, Service or route is part of its name.
type commit map[Part]int

// A Team keeps manifests in Git, and syncs them as Helm or Argo CD do.
type Team struct {
	setup          Setup
	head, previous commit
	// newest has the highest version of each part, so that no push after a revert repeats one.
	newest  commit
	secret  int
	commits int
	applied map[string]Manifest // by kind and name
}

// NewTeam returns a team that has applied nothing yet.
func NewTeam(setup Setup) *Team {
	first := commit{Image: 1, Chart: 1, ConfigMap: 1, Deployment: 1, Service: 1, Route: 1}
	return &Team{setup: setup, head: first, previous: first, newest: maps.Clone(first), secret: 1, applied: map[string]Manifest{}}
}

// Desired returns the manifest of a kind that is in Git.
func (t *Team) Desired(kind Part) Manifest {
	app := fmt.Sprint("app", t.head[Deployment])
	service, route := fmt.Sprint("svc", t.head[Service]), fmt.Sprint("route", t.head[Route])
	m := Manifest{Kind: kind, Name: "web"}
	if t.setup.Chain && (kind == API || kind == Deployment) {
		m.Change = t.commits + 1
	}
	switch kind {
	case API:
		m.Name, m.Image, m.Content = string(API), t.head[Image], t.head[API]
	case Secret:
		m.Content = t.secret
	case ConfigMap:
		m.Content = t.head[ConfigMap]
		m.Name = t.setup.ConfigMapName(m.Content)
	case Service:
		m.Name = service
	case Deployment:
		m.Name, m.Image, m.Chart = app, t.head[Image], t.head[Chart]
		if t.setup.Labeled {
			m.Chart = t.commits + 1
		}
		if t.setup.Checksum || t.setup.Hashed {
			m.Content = t.head[ConfigMap]
		}
	case Route:
		m.Name, m.Service = route, service
	default:
		if m.Name = app; t.setup.Traffic == ByService {
			m.Service = service
		} else if t.setup.Traffic != NoTraffic {
			m.Route = route
		}
	}
	return m
}

// ConfigMapName returns the name of the ConfigMap with a content. A hash has the length and the letters of Kustomize's.
func (s Setup) ConfigMapName(content int) string {
	const letters = "2456789bcdfghkmt"
	if !s.Hashed {
		return "web"
	}

	return "web-7h2k5m9b" + string(letters[content/len(letters)%len(letters)]) + string(letters[content%len(letters)])
}

// Applied returns the manifests of a kind that have arrived and were not deleted, sorted by name.
func (t *Team) Applied(kind Part) (list []Manifest) {
	for _, key := range slices.Sorted(maps.Keys(t.applied)) {
		if m := t.applied[key]; m.Kind == kind {
			list = append(list, m)
		}
	}
	return list
}

// Record notes that a write has arrived.
func (t *Team) Record(w Write) {
	if w.Delete {
		delete(t.applied, w.key())
	} else {
		t.applied[w.key()] = w.Manifest
	}
}

func (m Manifest) key() string { return string(m.Kind) + "/" + m.Name }

// Whole reports whether one object of each kind is applied, all references lead to them, and a chain has one commit.
func (t *Team) Whole() bool {
	name := map[Part]string{}
	for _, m := range t.applied {
		name[m.Kind] = m.Name
	}
	kinds := len(helmOrder) - 2 // All but Prune and API.
	if t.setup.Chain {
		kinds++
	}
	if len(name) != kinds || len(t.applied) != kinds || t.setup.Chain && t.Applied(API)[0].Change != t.Applied(Deployment)[0].Change {
		return false
	}
	for _, m := range t.applied {
		if !slices.Contains([]string{"", name[Service]}, m.Service) || !slices.Contains([]string{"", name[Route]}, m.Route) {
			return false
		}
	}
	return name[Rollout] == name[Deployment] && name[ConfigMap] == t.setup.ConfigMapName(t.Applied(Deployment)[0].Content)
}

// Names reports whether an applied manifest has this name, or refers to it.
func (t *Team) Names(name string) bool {
	for _, m := range t.applied {
		if name == m.Name || name == m.Service || name == m.Route {
			return true
		}
	}
	return false
}

// Plan commits what a step changes, and returns its writes. The caller records each of them.
func (t *Team) Plan(s Step) (writes []Write) {
	switch s.Action {
	case Push:
		t.commits++
		t.previous, t.head = t.head, maps.Clone(t.head)
		for _, part := range s.Parts {
			t.newest[part]++
			t.head[part] = t.newest[part]
		}
		return t.sync(s, t.applied)
	case Revert:
		t.commits++
		t.previous, t.head = t.head, t.previous
		return t.sync(s, t.applied)
	case Undo, Rollback: // The tool writes the Deployment, and Git follows.
		t.previous, t.head = t.head, t.previous
		for _, m := range t.Applied(Deployment) {
			m.Image = t.head[Image]
			t.applied[m.key()] = m
		}
	case Sync:
		return t.sync(s, t.applied)
	case Reapply:
		return t.reapply(s)
	case Reinstall:
		install := t.sync(s, nil)
		if len(install) > 0 {
			install[0].After = s.N
		}
		return append(t.deletions(func(Manifest) bool { return true }), install...)
	case Replace, Delete:
		for _, m := range t.Applied(s.Parts[0]) {
			if writes = append(writes, Write{Manifest: m, Delete: true}); s.Action == Replace {
				writes = append(writes, Write{Manifest: m, After: s.N})
			}
		}
	case Rotate:
		t.secret++
		return []Write{{Manifest: t.Desired(Secret)}}
	default:
	}
	return writes
}

// reapply returns the writes of repeated syncs.
func (t *Team) reapply(s Step) []Write {
	const period = 3

	writes := t.sync(s, t.applied)
	for range s.N - 1 {
		again := t.sync(Step{}, nil)
		for i := range again {
			again[i].Unchanged = true
		}

		again[0].After = period
		writes = append(writes, again...)
	}

	for i := range writes {
		writes[i].IsRepeat = true
	}

	return writes
}

// order returns all writes of a sync, in the step's order.
func (s Step) order() []Part {
	rest := slices.DeleteFunc(slices.Clone(helmOrder), func(p Part) bool { return slices.Contains(s.Order, p) })
	return slices.Concat(s.Order, rest)
}

// sync returns the writes that lead from the live objects to those in Git.
func (t *Team) sync(s Step, live map[string]Manifest) (writes []Write) {
	if t.setup.Hook {
		s.Order = slices.Insert(slices.DeleteFunc(slices.Clone(s.Order), func(p Part) bool { return p == ConfigMap }), 0, ConfigMap)
	}
	gap := 0
	for _, kind := range s.order() {
		var next []Write
		switch {
		case slices.Contains(s.Lose, kind), kind == API && !t.setup.Chain:
		case kind == Prune:
			next = t.deletions(func(m Manifest) bool { return live[m.key()] == m && m.Name != t.Desired(m.Kind).Name })
		default:
			m := t.Desired(kind)
			next = []Write{{Manifest: m, Unchanged: live[m.key()] == m}}
		}
		if len(next) > 0 && !next[0].Unchanged {
			next[0].After, gap = gap, s.Gap
		}
		writes = append(writes, next...)
	}
	return writes
}

// deletions deletes the chosen objects in Helm's order.
func (t *Team) deletions(chosen func(Manifest) bool) (writes []Write) {
	for _, kind := range []Part{Route, Service, API, Deployment, ConfigMap, Secret, Rollout} {
		for _, m := range t.Applied(kind) {
			if chosen(m) {
				writes = append(writes, Write{Manifest: m, Delete: true})
			}
		}
	}
	return writes
}
