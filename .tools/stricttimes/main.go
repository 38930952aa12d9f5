// Command stricttimes makes a CRD refuse times with a decimal comma or an impossible UTC offset. Kubernetes 1.30
// admits offsets that Go clients cannot decode, and CEL does not see how a time was written. A pattern would be
// printed in errors, and controller-gen has no marker for "not".
package main

import (
	"log"
	"os"
	"regexp"
)

var timeFormat = regexp.MustCompile(`(?m)^( +)format: date-time\n`)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: stricttimes FILE")
	}
	text, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	text = timeFormat.ReplaceAll(text, []byte("${0}${1}not:\n${1}  pattern: ',|[+-]([2-9].:..|..:[6-9].)$$'\n"))
	if err := os.WriteFile(os.Args[1], text, 0o600); err != nil {
		log.Fatal(err)
	}
}
