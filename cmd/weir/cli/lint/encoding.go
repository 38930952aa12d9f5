package lint

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// toUTF8 returns the text of a file as kubectl reads it. It refuses what kubectl would misread.
func toUTF8(text []byte) ([]byte, error) {
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) {
		var err error
		if text, err = unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(text); err != nil {
			return nil, fmt.Errorf("it is not valid UTF-16: save the file as UTF-8: %w", err)
		}
	} else {
		text = bytes.TrimPrefix(text, []byte("\ufeff"))
	}
	if !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0 {
		number := 0
		for line := range bytes.Lines(text) {
			if number++; !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
				return nil, fmt.Errorf("line %d is not UTF-8 text: save the file as UTF-8", number)
			}
		}
	}
	if bytes.Count(text, []byte("\r")) != bytes.Count(text, []byte("\r\n")) {
		// All documents but the first would be dropped.
		return nil, errors.New("lines end with CR alone, as on old Macs: save the file with Unix line endings (LF)")
	}
	return text, nil
}

// oddSpace matches a Unicode space in the indentation or after a colon. YAML does not treat it as white space.
var oddSpace = regexp.MustCompile(`(^[ -]*|:)[\x{A0}\x{2000}-\x{200B}\x{202F}\x{3000}]`)

// pasteArtifact describes the first copy-and-paste artifact in text, such as a tab or a code fence, or returns
// "". number is the count of lines before text.
func pasteArtifact(text []byte, number int) string {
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

// hasOddKey reports whether any key matches oddSpace, which makes YAML read a key and its value as one key.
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
