package lint

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Object is one of a file.
type Object struct {
	// File by its name, - for the standard input.
	File string
	*unstructured.Unstructured
}

// isOurs reports whether an object is of Weir's group.
func (o *Object) isOurs() bool { return o.GroupVersionKind().Group == v1alpha1.GroupVersion.Group }

// Read reads all objects of a stream of YAML or JSON documents, also those in lists.
func Read(file string, r io.Reader) ([]Object, error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("cannot read it: %w", err)
	}
	if bytes.ContainsRune(bytes.ReplaceAll(text, []byte("\r\n"), nil), '\r') {
		// All documents but the first would be passed over without a word.
		return nil, errors.New("lines end with CR alone, as on old Macs: save the file with Unix line endings (LF)")
	}
	const bufferSize = 4096
	decoder := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), bufferSize)
	var objects []Object
	for number := 1; ; number++ {
		var (
			raw    runtime.RawExtension
			object unstructured.Unstructured
		)
		err := decoder.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err == nil && len(raw.Raw) > 0 {
			// This decoder keeps whole numbers whole, as the API server does.
			err = json.Unmarshal(raw.Raw, &object.Object)
		}
		if err != nil || hasOddKey(object.Object) {
			if cause := oddity(text); cause != "" {
				return nil, fmt.Errorf("cannot read document %d: %s", number, cause)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read document %d: %w", number, err)
		}
		objects = flatten(objects, file, &object)
	}
}

// flatten adds an object, or those in a list.
func flatten(objects []Object, file string, object *unstructured.Unstructured) []Object {
	items, isList := object.Object["items"].([]any)
	if !isList {
		return append(objects, Object{file, object})
	}
	for _, item := range items {
		if content, ok := item.(map[string]any); ok {
			objects = flatten(objects, file, &unstructured.Unstructured{Object: content})
		}
	}
	return objects
}

// oddSpace is one that is none for YAML, where it belongs between a key and its value, or before them.
var oddSpace = regexp.MustCompile(`(^[ -]*|:)[\x{A0}\x{2000}-\x{200B}\x{202F}\x{3000}]`)

// oddity finds what comes into YAML when it is copied from a chat, a page or an editor.
func oddity(text []byte) string {
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		indent := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
		switch {
		case strings.HasPrefix(line, "```"):
			return fmt.Sprintf("line %d is a Markdown code fence: remove it", number)
		case strings.Contains(indent, "\t"):
			return fmt.Sprintf("line %d is indented with a tab: use spaces", number)
		case oddSpace.MatchString(line):
			return fmt.Sprintf("line %d has a special space character, probably pasted from a web page or chat: retype it", number)
		}
	}
	return ""
}

// hasOddKey reports whether such a space has made a key of a key and its value.
func hasOddKey(value any) bool {
	switch v := value.(type) {
	case map[string]any:
		for key, child := range v {
			if oddSpace.MatchString(key) || hasOddKey(child) {
				return true
			}
		}
	case []any:
		return slices.ContainsFunc(v, hasOddKey)
	}
	return false
}
