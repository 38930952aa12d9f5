// Command unwrap puts each paragraph of the descriptions in a folder of CRDs on one line.
// controller-gen keeps the line breaks of Go comments, and kubectl explain adds its own,
// which would leave single words on every other line.
package main

import (
	"log"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: unwrap FOLDER")
	}
	files, err := filepath.Glob(filepath.Join(os.Args[1], "*.yaml"))
	if err != nil {
		log.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			log.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(unwrap(string(text))), 0o600); err != nil {
			log.Fatal(err)
		}
	}
}

// unwrap joins the lines of descriptions. List items and indented examples keep their lines.
func unwrap(yaml string) string {
	var out []string
	margin, inParagraph := "", false // The margin is empty outside a description.
	for line := range strings.SplitSeq(yaml, "\n") {
		text, indented := strings.CutPrefix(line, margin)
		if !indented && line != "" {
			margin = ""
		}
		isProse := margin != "" && text != "" && text == strings.TrimLeft(text, " \t")
		if isProse && inParagraph && !strings.HasPrefix(text, "- ") {
			out[len(out)-1] += " " + text
			continue
		}
		out, inParagraph = append(out, line), isProse
		if before, found := strings.CutSuffix(line, "description: |-"); found {
			margin = strings.Repeat(" ", len(before)+2)
		}
	}
	return strings.Join(out, "\n")
}
