// Package rerun decides from the output of "go test -json" whether failed tests may run once more.
//
// A test states this with an attribute, which package framework sets. Only timeouts are repeated,
// because a busy machine can cause them. Any other failure is final.
package rerun

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// The key and the values of the test attribute.
const (
	Attribute = "rerun"
	// Allowed marks a test whose first failure is a timeout.
	Allowed = "allowed"
	// Forbidden overrules Allowed, for the whole top-level test.
	Forbidden = "forbidden"
)

// Results are the outcomes of one run. Tests are named as in "example.com/pkg.TestA/sub".
type Results struct {
	failed, skipped, allowed, forbidden map[string]bool
}

// Read parses the output of "go test -json". It ignores lines that are not events.
func Read(r io.Reader) (*Results, error) {
	results := &Results{failed: map[string]bool{}, skipped: map[string]bool{}, allowed: map[string]bool{}, forbidden: map[string]bool{}}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var event struct{ Action, Package, Test, Key, Value string }
		if json.Unmarshal(lines.Bytes(), &event) != nil || event.Test == "" {
			continue
		}
		name := event.Package + "." + event.Test
		switch marked := event.Action == "attr" && event.Key == Attribute; {
		case event.Action == "fail":
			results.failed[name] = true
		case event.Action == "skip":
			results.skipped[name] = true
		case marked && event.Value == Allowed:
			results.allowed[name] = true
		case marked && event.Value == Forbidden:
			results.forbidden[name] = true
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("cannot read test events: %w", err)
	}
	return results, nil
}

// Skipped returns the tests that were skipped.
func (r *Results) Skipped() []string { return slices.Sorted(maps.Keys(r.skipped)) }

// Final returns the tests that failed and must not run again.
func (r *Results) Final() []string {
	failed := slices.Sorted(maps.Keys(r.failed))
	return slices.DeleteFunc(slices.Clone(failed), func(name string) bool {
		// A test fails with its subtests, which are judged by themselves.
		bySubtest := slices.ContainsFunc(failed, func(other string) bool { return strings.HasPrefix(other, name+"/") })
		return !r.forbidden[name] && (r.allowed[name] || bySubtest)
	})
}
