package framework

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ManualBlock returns the code block of a page in docs that begins with a text, as a reader would
// copy it. It must be called from a folder in e2e/suites.
func ManualBlock(page, begin string) (string, error) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", page))
	if err != nil {
		return "", fmt.Errorf("cannot read the manual: %w", err)
	}
	var block strings.Builder
	var indent string
	for line := range strings.Lines(string(text)) {
		trimmed := strings.TrimSpace(line)
		if block.Len() == 0 {
			if !strings.HasPrefix(trimmed, begin) {
				continue
			}
			indent = line[:strings.Index(line, begin)]
		}
		if trimmed == "```" {
			return block.String(), nil
		}
		block.WriteString(strings.TrimPrefix(line, indent))
	}
	return "", fmt.Errorf("%s has no code block that begins with %q", page, begin)
}
