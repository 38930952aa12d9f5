package ring

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/rollout/words"
)

// version splits a version. A part that is missing is 0.
func version(v string) (major, minor int) {
	first, rest, _ := strings.Cut(v, ".")
	second, _, _ := strings.Cut(rest, ".")
	major, _ = strconv.Atoi(first)
	minor, _ = strconv.Atoi(second)
	return major, minor
}

// IsTooOld reports whether Cassandra version v lacks tables that Weir reads.
func IsTooOld(v string) bool {
	major, minor := version(v)
	return major < 4 || major == 4 && minor < 1
}

// whyTooOld finds a node with an unsupported version. A requested restart is not exempt.
func (r *Ring) whyTooOld(except *exceptions) *Obstacle {
	f := r.first(except.ifRollback(), func(f *Fact) bool { return f.State == Up && f.Major <= 4 && IsTooOld(f.version) })
	if f == nil {
		return nil
	}
	o := &Obstacle{
		Kind: OldVersion, Node: f.reference(), Lasting: true, IsFault: true, Short: "Cassandra 4.1 or newer",
		Message: fmt.Sprintf("%s runs Cassandra %s, which lacks the system tables that Weir reads.", f.Name(), f.version),
		Remedy:  "Weir needs 4.1 or newer: upgrade by other means first.",
	}
	if f.version == "3.0.8" {
		o.Remedy += " ScyllaDB always reports this version, and is not supported."
	}
	return o
}

// Majors returns the lowest and highest major version that nodes have reported, or zeros.
func (r *Ring) Majors() (lowest, highest int32) {
	for i := range r.facts {
		major := r.facts[i].Major
		if major > 0 && (lowest == 0 || major < lowest) {
			lowest = major
		}
		highest = max(highest, major)
	}
	return lowest, highest
}

// tables returns the node's schema, or nil if the node is down or has not reported it.
func (f *Fact) tables() *Tables {
	if f.State == Down || f.Answer == nil {
		return nil
	}
	return f.Answer.Tables
}

// whyBare returns an obstacle if the node has a table without columns, which would keep it from starting again.
func (f *Fact) whyBare() *Obstacle {
	t := f.tables()
	if t == nil || len(t.Bare) == 0 {
		return nil
	}
	return &Obstacle{
		Kind: BareTable, Node: f.reference(), Lasting: true, Short: "table " + t.Bare[0] + " to be fixed on " + f.Name(),
		Message: fmt.Sprintf("Table %s has no columns on %s, so this node would not start again (CASSANDRA-21446).", words.List(t.Bare, 3), f.Name()),
		Remedy:  "Do not restart the node. Drop the table, or replace the node.",
	}
}

// WhyBare reports the first node that has a table without columns, or nil.
func (r *Ring) WhyBare() *Obstacle {
	for i := range r.facts {
		if o := r.facts[i].whyBare(); o != nil {
			return o
		}
	}
	return nil
}

// Schemas lists the distinct hashes of the nodes' tables.
func (r *Ring) Schemas() []string {
	var hashes []string
	for i := range r.facts {
		if t := r.facts[i].tables(); t != nil && !slices.Contains(hashes, t.Hash) {
			hashes = append(hashes, t.Hash)
		}
	}
	return hashes
}

// SchemaChange describes a node whose tables match none of the hashes. It is empty if there is none.
func (r *Ring) SchemaChange(hashes []string) string {
	changed := r.first(nil, func(f *Fact) bool { return f.tables() != nil && !slices.Contains(hashes, f.tables().Hash) })
	if changed == nil {
		return ""
	}
	now := changed.tables()
	other := r.first(nil, func(f *Fact) bool { return f.tables() != nil && f.tables().Hash != now.Hash })
	if other == nil {
		return "All nodes have the changed tables."
	}
	differing := map[string]bool{}
	for _, t := range []*Tables{now, other.tables()} {
		for name := range t.Columns {
			if now.Columns[name] != other.tables().Columns[name] {
				differing[name] = true
			}
		}
	}
	return fmt.Sprintf("%s and %s disagree about table %s.", changed.Name(), other.Name(), words.List(slices.Sorted(maps.Keys(differing)), 3))
}

// IsRepairing reports whether the node is known to take part in a repair.
func (f *Fact) IsRepairing() bool {
	return f.IsUp() && (f.Answer.Repairs == RepairsRunning ||
		slices.ContainsFunc(f.Answer.Streams, func(s Stream) bool { return s.isRunning() && s.isRepair() }))
}

// WhyRepairing reports a node that may be repairing, or nil. This matters only during an upgrade.
func (r *Ring) WhyRepairing() *Obstacle {
	if f := r.first(nil, (*Fact).IsRepairing); f != nil {
		return &Obstacle{
			Kind: Repairing, Node: f.reference(), Short: "the repair on " + f.Name() + " to end",
			Message: f.Name() + " is running a repair. Repairs must not run while the ring has two major versions.",
			Remedy:  "Wait for it or cancel it, and pause scheduled repairs.",
		}
	}
	if f := r.first(nil, func(f *Fact) bool { return f.IsUp() && f.Answer.Repairs == RepairsUnknown }); f != nil {
		return &Obstacle{Kind: Repairing, Node: f.reference(), Short: f.Name() + " to list its repairs", Message: f.Name() + " has not listed its repairs yet."}
	}
	return nil
}

// WithOldFormats lists the nodes that have SSTables older than the newest in the ring.
func (r *Ring) WithOldFormats() []string {
	all := r.Formats()
	isOld := func(format string) bool {
		family, _, _ := strings.Cut(format, "-") // For example "big-nb". Compare only within a family.
		return slices.ContainsFunc(all, func(other string) bool { return other > format && strings.HasPrefix(other, family) })
	}
	return r.names(nil, func(f *Fact) bool { return slices.ContainsFunc(f.Formats, isOld) })
}
