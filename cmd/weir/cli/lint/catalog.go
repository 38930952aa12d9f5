package lint

import (
	"maps"
	"slices"
)

// nearby is the number of sorted names on each side of a missing name that are compared with it.
const nearby = 8

// catalog indexes objects by kind, namespace and name.
type catalog map[scope]*group

// scope selects the objects of a kind in one namespace or in all namespaces.
type scope struct {
	kind, namespace string
	all             bool
}

// group has the objects of a scope.
type group struct {
	byName map[string][]*Object
	// problems, names and reversed are filled on first use. The last two are the sorted names,
	// written forward and backward.
	problems        map[checked][]string
	names, reversed []string
}

// checked identifies the result of a check: the objects' name, and what else the check depends on.
type checked struct{ name, given string }

func newCatalog(objects []Object) catalog {
	c := catalog{}
	for i := range objects {
		o := &objects[i]
		for _, s := range []scope{{kind: o.Kind, namespace: o.Namespace}, {kind: o.Kind, all: true}} {
			if c[s] == nil {
				c[s] = &group{byName: map[string][]*Object{}, problems: map[checked][]string{}}
			}
			c[s].byName[o.Name] = append(c[s].byName[o.Name], o)
		}
	}
	return c
}

// groups returns the objects of a kind that may be in namespace. This includes objects whose manifest
// omits the namespace.
func (c catalog) groups(kind, namespace string) []*group {
	groups := []*group{c[scope{kind: kind, all: true}]}
	if namespace != "" {
		groups = []*group{c[scope{kind: kind, namespace: namespace}], c[scope{kind: kind}]}
	}
	return slices.DeleteFunc(groups, func(g *group) bool { return g == nil })
}

// misspelled returns the name that a reference may mean. It returns "" if an object has the
// reference's name, or none has a similar one.
func (c catalog) misspelled(ref reference, namespace string) string {
	var names []string
	for _, g := range c.groups(ref.kind, namespace) {
		if len(g.byName[ref.name]) > 0 {
			return ""
		}
		names = append(names, g.near(ref.name)...)
	}
	return mostSimilar(ref.name, names)
}

// near returns the names with the most similar prefix or suffix. A typo leaves one of the two intact.
func (g *group) near(name string) []string {
	if g.names == nil {
		g.names = slices.Sorted(maps.Keys(g.byName))
		for _, other := range g.names {
			g.reversed = append(g.reversed, reverse(other))
		}
		slices.Sort(g.reversed)
	}
	names := slices.Clone(around(g.names, name))
	if len(names) < len(g.names) {
		for _, other := range around(g.reversed, reverse(name)) {
			names = append(names, reverse(other))
		}
	}
	return names
}

func around(sorted []string, name string) []string {
	i, _ := slices.BinarySearch(sorted, name)
	return sorted[max(0, i-nearby):min(len(sorted), i+nearby)]
}

func reverse(s string) string {
	b := []byte(s)
	slices.Reverse(b)
	return string(b)
}

// problemsGiven runs check on the objects that match a reference. Results are cached, so callers must
// always pass the same check for a kind and key.given.
func problemsGiven[T any](c catalog, kind, namespace string, key checked, check func(*T) []string) []string {
	var all []string
	for _, g := range c.groups(kind, namespace) {
		texts, ok := g.problems[key]
		if !ok {
			for _, o := range g.byName[key.name] {
				if object := new(T); len(texts) < maxAlike && o.Decode(object) == nil {
					texts = append(texts, check(object)...)
				}
			}
			g.problems[key] = texts
		}
		all = append(all, texts...)
	}
	return all
}
