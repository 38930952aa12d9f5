package lint

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	kjson "sigs.k8s.io/json"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// document is one YAML document or JSON value of a file.
type document struct {
	text   []byte
	isJSON bool
	// offset is the number of lines before the document.
	offset int

	// The other fields are set by decode.

	// isOurs is true if the text names Weir's API anywhere, even in a part that is dropped.
	isOurs bool
	// expanded is roughly the size of a YAML document with its aliases expanded.
	expanded int
	losses   []Finding
}

// lineBuffer is the size of the buffer with which kubectl reads lines.
const lineBuffer = 4096

// documents splits a file as kubectl does. It is a stream of JSON values if it begins with two of
// them. Otherwise it is YAML, which may follow a single JSON value.
func documents(text []byte) iter.Seq2[*document, error] {
	return func(yield func(*document, error) bool) {
		rest := text
		if utilyaml.IsJSONBuffer(text[:min(len(text), lineBuffer)]) {
			decoder := json.NewDecoder(bytes.NewReader(text))
			for count := 0; ; count++ {
				var raw json.RawMessage
				err := decoder.Decode(&raw)
				if errors.Is(err, io.EOF) {
					return
				}
				if err != nil && count <= 1 {
					var isYAML bool
					if rest, isYAML = skipBlanks(rest); isYAML {
						break
					}
				}
				if !yield(&document{text: raw, isJSON: true}, err) || err != nil {
					return
				}
				rest = text[decoder.InputOffset():]
			}
		}
		if last := len(rest) - bytes.LastIndexByte(rest, '\n') - 1; last > 0 && last%lineBuffer == 0 {
			yield(nil, fmt.Errorf("kubectl drops a last line of exactly %d bytes: end the file with a line break", last))
			return
		}
		offset := bytes.Count(text[:len(text)-len(rest)], []byte("\n"))
		for reader := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(rest))); ; {
			part, err := reader.Read()
			if errors.Is(err, io.EOF) || !yield(&document{text: part, offset: offset}, err) || err != nil {
				return
			}
			offset += bytes.Count(part, []byte("\n")) + 1
		}
	}
}

// skipBlanks removes white space up to the first line break, as kubectl does when it switches from JSON
// to YAML. It reports whether kubectl would continue, which requires four more bytes.
func skipBlanks(text []byte) ([]byte, bool) {
	for len(text) >= utf8.UTFMax {
		r, size := utf8.DecodeRune(text)
		if !unicode.IsSpace(r) {
			return text, r != utf8.RuneError
		}
		if text = text[size:]; r == '\n' {
			return text, true
		}
	}
	return nil, false
}

// decode returns the content that kubectl would send, or nil for an empty document.
func (d *document) decode() (map[string]any, error) {
	if err := checkText(d.text); err != nil {
		return nil, err
	}
	d.isOurs = bytes.Contains(d.text, []byte(v1alpha1.GroupVersion.String()))
	content, err := d.parse()
	if err != nil || hasOddKey(content) {
		if cause := pasteArtifact(d.text, d.offset); cause != "" {
			return nil, errors.New(cause)
		}
	}
	// The parsers stop at 10,000 levels, and have no error value for that.
	if _, depth := shape(content); depth > maxDepth || err != nil && strings.Contains(err.Error(), "exceeded max depth") {
		return nil, errTooDeep
	}
	return content, err
}

func (d *document) parse() (content map[string]any, err error) {
	text := d.text
	if !d.isJSON {
		if text, err = d.yamlToJSON(); err != nil {
			return nil, err
		}
	}
	// This decoder preserves integers, as the API server does.
	duplicates, err := kjson.UnmarshalStrict(text, &content, kjson.DisallowDuplicateFields)
	if err != nil {
		return nil, fmt.Errorf("it is not a Kubernetes object: %w", err)
	}
	for _, duplicate := range duplicates {
		if field, ok := errors.AsType[kjson.FieldError](duplicate); ok {
			d.lose(field.FieldPath(), "this key is set twice, and only the last value counts: remove one")
		}
	}
	return content, nil
}

// lose records that a field is dropped. This is an error in Weir's objects or if a whole object is lost,
// and otherwise a warning.
func (d *document) lose(field, message string) {
	d.note(Finding{Field: field, Message: message, Warning: !d.isOurs && field != "kind"})
}

// note records a finding. If the list is full, an error replaces the last entry.
func (d *document) note(f Finding) {
	if len(d.losses) < maxAlike {
		d.losses = append(d.losses, f)
	} else if !f.Warning {
		d.losses[maxAlike-1] = f
	}
}
