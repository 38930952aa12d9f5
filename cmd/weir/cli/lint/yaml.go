package lint

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// yamlToJSON converts a document with kubectl's library. That library expands aliases without a
// limit of size and drops text silently, so the syntax tree is inspected first.
func (d *document) yamlToJSON() ([]byte, error) {
	if bytes.HasPrefix(d.text, []byte("\ufeff\ufeff")) { // The parsers then skip the first character of lines.
		return nil, errors.New("it begins with several byte order marks: save the file as UTF-8 without one")
	}
	var root yamlv3.Node
	decoder := yamlv3.NewDecoder(bytes.NewReader(d.text))
	if err := decoder.Decode(&root); errors.Is(err, io.EOF) {
		return []byte("null"), nil
	} else if err != nil {
		return nil, d.syntaxError(err)
	}
	if err := decoder.Decode(new(yamlv3.Node)); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("it ends near line %d, and kubectl drops the text that follows: check the indentation, or begin the next document with a line of ---",
			d.offset+lastLine(&root))
	}
	size := extents{}.of(&root)
	switch {
	case size.depth > maxDepth+2: // The document and the innermost value are nodes, too.
		return nil, errTooDeep
	case size.bytes > maxDocument:
		return nil, tooLarge("expands through aliases to", size.bytes)
	case size.nodes > 2*maxValues: // Keys are nodes, too.
		return nil, tooMany("expands through aliases to", size.nodes/2)
	}
	d.expanded = size.bytes
	(&inspector{document: d, names: map[scalar]string{}}).inspect(&root, nil)
	text, err := yaml.YAMLToJSON(d.text) // The syntax tree can be garbage collected by now.
	if err != nil {
		return nil, d.syntaxError(err)
	}
	return text, nil
}

// syntaxError adds the document's first line number to err, whose line numbers are relative to the document.
func (d *document) syntaxError(err error) error {
	if d.offset == 0 {
		return err
	}
	return fmt.Errorf("%w (the document begins at line %d)", err, d.offset+1)
}

// lastLine returns the line of the last value in a node.
func lastLine(n *yamlv3.Node) int {
	for len(n.Content) > 0 {
		n = n.Content[len(n.Content)-1]
	}
	return n.Line
}

// extent is the size of a node with its aliases expanded.
type extent struct{ bytes, nodes, depth int }

// extents holds the extents of the nodes with anchors, so that each is measured once.
type extents map[*yamlv3.Node]extent

func (known extents) of(n *yamlv3.Node) extent {
	if n.Kind == yamlv3.AliasNode {
		if e, ok := known[n.Alias]; ok {
			return e
		}
		return extent{depth: 2 * maxDepth} // An alias within its own anchor nests without end.
	}
	const most = 1 << 50 // Sums stop here, so that they cannot overflow.
	e := extent{bytes: len(n.Value) + 1, nodes: 1, depth: 1}
	for _, child := range n.Content {
		c := known.of(child)
		e = extent{min(e.bytes+c.bytes, most), min(e.nodes+c.nodes, most), max(e.depth, c.depth+1)}
	}
	if n.Anchor != "" {
		known[n] = e
	}
	return e
}

// inspector finds the parts of a YAML document that do not reach the JSON as they were written.
type inspector struct {
	*document
	// names caches the results of name.
	names map[scalar]string
}

// scalar holds the parts of a YAML key that determine its JSON name.
type scalar struct {
	style      yamlv3.Style
	tag, value string
}

var octal = regexp.MustCompile(`^0+[1-7][0-7]+$`)

func (in *inspector) inspect(n *yamlv3.Node, at *field.Path) {
	if in.isOurs && n.Style&yamlv3.TaggedStyle != 0 && !strings.HasPrefix(n.Tag, "!!") {
		in.report(n, at, false, "YAML reads %s as a tag, and drops it: write the value in quotes", n.Tag)
	}
	switch n.Kind {
	case yamlv3.DocumentNode:
		in.inspect(n.Content[0], at)
	case yamlv3.SequenceNode:
		for i, item := range n.Content {
			in.inspect(item, at.Index(i))
		}
	case yamlv3.MappingNode:
		in.mapping(n, at)
	case yamlv3.ScalarNode:
		// File modes are octal on purpose.
		if in.isOurs && n.Style == 0 && octal.MatchString(n.Value) && !strings.HasSuffix(strings.ToLower(at.String()), "mode") {
			in.report(n, at, true, "YAML reads %s as an octal number: write %s", n.Value, strings.TrimLeft(n.Value, "0"))
		}
	case yamlv3.AliasNode: // Its anchor has been inspected.
	}
}

// mapping finds the keys that a later key or merge replaces. A key may replace a merged one.
func (in *inspector) mapping(n *yamlv3.Node, at *field.Path) {
	written, merged := map[string]*yamlv3.Node{}, map[string]*yamlv3.Node{}
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if isMerge(key) {
			in.mergedKeys(value, func(name string) {
				if first := cmp.Or(written[name], merged[name]); first != nil && first != key {
					in.replaced(first, at.Child(name), "kubectl replaces this value with the one that << merges on line %d: write a single <<, at the top of its map", key)
				}
				merged[name] = key
			})
			in.inspect(value, at)
			continue
		}
		name := in.name(key)
		if first := written[name]; first != nil {
			remedy := "remove one"
			if at == nil && (name == "apiVersion" || name == "kind") {
				remedy = "put a line of --- between two objects"
			}
			in.replaced(first, at.Child(name), "this key is set again on line %d, and only the last value counts: "+remedy, key)
		}
		if in.isOurs && key.Kind == yamlv3.ScalarNode && name != key.Value {
			in.report(key, at.Child(name), true, "YAML reads the key %s as %s: write it in quotes", key.Value, name)
		}
		written[name] = key
		in.inspect(value, at.Child(name))
	}
}

func isMerge(key *yamlv3.Node) bool { return key.Tag == "!!merge" && key.Value == "<<" }

// mergedKeys calls visit with each key that the value of << brings in.
func (in *inspector) mergedKeys(n *yamlv3.Node, visit func(name string)) {
	switch n.Kind {
	case yamlv3.AliasNode:
		in.mergedKeys(n.Alias, visit)
	case yamlv3.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			if isMerge(n.Content[i]) {
				in.mergedKeys(n.Content[i+1], visit)
			} else {
				visit(in.name(n.Content[i]))
			}
		}
	default:
		for _, item := range n.Content {
			in.mergedKeys(item, visit)
		}
	}
}

// name returns a key as it is in the JSON, where on, yes and "true" are the same.
func (in *inspector) name(key *yamlv3.Node) string {
	if key.Kind == yamlv3.AliasNode {
		key = key.Alias
	}
	// This parser takes yes and off for strings, but kubectl's does not.
	if key.Tag == "!!str" && (key.Style != 0 || len(key.Value) > len("yes")) {
		return key.Value
	}
	if n, err := strconv.Atoi(key.Value); err == nil && key.Style == 0 && strconv.Itoa(n) == key.Value {
		return key.Value
	}
	s := scalar{key.Style, key.Tag, key.Value}
	if _, ok := in.names[s]; !ok {
		in.names[s] = convertKey(s)
	}
	return in.names[s]
}

// convertKey asks kubectl's library for the name of a key.
func convertKey(key scalar) string {
	text, err := yamlv3.Marshal(&yamlv3.Node{Kind: yamlv3.MappingNode, Content: []*yamlv3.Node{
		{Kind: yamlv3.ScalarNode, Style: key.style, Tag: key.tag, Value: key.value}, {Kind: yamlv3.ScalarNode, Value: "0"},
	}})
	if err == nil {
		text, err = yaml.YAMLToJSON(text)
	}
	var converted map[string]any
	if err == nil && kjson.UnmarshalCaseSensitivePreserveInts(text, &converted) == nil {
		for name := range converted {
			return name
		}
	}
	return key.value
}

// replaced records that a key loses its value to a later one. The format takes the later line.
func (in *inspector) replaced(key *yamlv3.Node, at *field.Path, format string, by *yamlv3.Node) {
	in.lose(at.String(), fmt.Sprintf("line %d: "+format, in.offset+key.Line, in.offset+by.Line))
}

func (in *inspector) report(n *yamlv3.Node, at *field.Path, warning bool, format string, args ...any) {
	in.note(Finding{Field: at.String(), Message: fmt.Sprintf("line %d: ", in.offset+n.Line) + fmt.Sprintf(format, args...), Warning: warning})
}
