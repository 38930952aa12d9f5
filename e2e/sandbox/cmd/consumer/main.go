// Command consumer is the demo app with a Kafka client. It is a program of its own, so that only the
// tests of consumers compile that client.
package main

import (
	"os"
	"runtime"

	"github.com/weir-dev/weir/e2e/sandbox/shop"
	"github.com/weir-dev/weir/e2e/sandbox/shop/kafka"
)

func main() {
	runtime.GOMAXPROCS(1) // As in the command sandbox.
	cmd := shop.Command(kafka.Consume)
	cmd.SilenceUsage = true
	if cmd.Execute() != nil {
		os.Exit(1)
	}
}
