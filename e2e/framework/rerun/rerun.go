// Package rerun decides from the output of "go test -json" whether failed tests may run once more.
//
// A test states this with an attribute, which package framework sets. Only timeouts are repeated,
// because a busy machine can cause them. Any other failure is final.
package rerun

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The key and the values of the test attribute.
const (
	Attribute = "rerun"
	// Allowed marks a test whose first failure is a timeout.
	Allowed = "allowed"
	// Forbidden overrules Allowed, also for subtests.
	Forbidden = "forbidden"
)

// Check returns nil if tests have failed in the events of one package, and all of them may run again.
func Check(events []byte) error {
	var failed []string
	marks := map[string][]string{}
	for line := range bytes.Lines(events) {
		var event struct{ Action, Test, Key, Value string }
		if err := json.Unmarshal(line, &event); err != nil {
			return fmt.Errorf("cannot read the test event %q: %w", line, err)
		}
		switch {
		case event.Action == "fail" && event.Test != "":
			failed = append(failed, event.Test)
		case event.Action == "attr" && event.Key == Attribute:
			marks[event.Test] = append(marks[event.Test], event.Value)
		}
	}
	if len(failed) == 0 {
		return errors.New("the suite failed outside its tests")
	}
	for _, name := range failed {
		if slices.Contains(marks[name], Forbidden) {
			return fmt.Errorf("%s lost a request or broke a guarantee", name)
		}
		// A test fails with its subtests, which are judged by themselves.
		bySubtest := slices.ContainsFunc(failed, func(other string) bool { return strings.HasPrefix(other, name+"/") })
		if !bySubtest && !slices.Contains(marks[name], Allowed) {
			return fmt.Errorf("%s did not fail by a timeout", name)
		}
	}
	return nil
}
