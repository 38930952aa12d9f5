package lint

import (
	"bytes"
	"fmt"
)

// Limits of the input. docs/reference/limits.md lists them.
const (
	// maxInput bounds the bytes of all files together, with aliases expanded, and maxObjects their objects.
	maxInput, maxObjects = 128 << 20, 200_000
	// maxObject is the largest request that an API server accepts.
	maxObject = 3 << 20
	// maxDocument and maxValues bound a document, which may be a List. A parser needs
	// some hundred bytes of memory for each value.
	maxDocument, maxValues = 16 << 20, 1 << 20
	// maxDepth bounds the nesting of a document.
	maxDepth = 200
	// maxOwnValues limits the values in a Weir object, which costs more to validate than to parse.
	maxOwnValues = 30_000
	// maxFindings limits the findings per run, maxErrors the errors of one type per object, and maxAlike
	// the findings per document or name.
	maxFindings, maxErrors, maxAlike = 100_000, 100, 10
	// maxListed limits the objects of a kind that each Rollout of their namespace is checked against, and
	// maxChoices the namespaces or Services that are tried if the files leave them open.
	maxListed, maxChoices = 500, 32
)

// errTooDeep is returned for a document that exceeds maxDepth.
var errTooDeep = fmt.Errorf("it is nested deeper than the limit of %d levels: check its brackets and indentation", maxDepth)

// mebibytes formats a size, rounded up.
func mebibytes(size int) string {
	return fmt.Sprintf("%g MiB", float64((size*10+1<<20-1)>>20)/10)
}

// tooLarge returns the error for a document that has, or expands to, size bytes.
func tooLarge(verb string, size int) error {
	return fmt.Errorf("it %s %s, but the limit is %s for an object, as in an API server, and %s for a List: split it",
		verb, mebibytes(size), mebibytes(maxObject), mebibytes(maxDocument))
}

// tooMany returns the error for a document that has, or expands to, too many values.
func tooMany(verb string, values int) error {
	return fmt.Errorf("it %s about %d values, but the limit is %d: split it", verb, values, maxValues)
}

// checkText refuses a document that is too large to parse.
func checkText(text []byte) error {
	if len(text) > maxDocument {
		return tooLarge("has", len(text))
	}
	values := 0
	for _, mark := range []byte(",:-?[{") { // Each entry of a list or map needs one of these.
		values += bytes.Count(text, []byte{mark})
	}
	if values > maxValues {
		return tooMany("has", values)
	}
	return nil
}

// shape returns the number of values in a decoded value, and the depth of its nesting.
func shape(value any) (values, depth int) {
	add := func(child any) {
		n, d := shape(child)
		values, depth = values+n, max(depth, d+1)
	}
	switch v := value.(type) {
	case map[string]any:
		for _, child := range v {
			add(child)
		}
	case []any:
		for _, child := range v {
			add(child)
		}
	}
	return values + 1, depth
}
