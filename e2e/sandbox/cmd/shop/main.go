// Command shop is the tutorial's sample app, and with the argument load, its traffic. It builds much
// faster than the whole sandbox.
package main

import (
	"os"

	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/e2e/sandbox/shop"
)

func main() {
	cmd := shop.Command(nil)
	cmd.AddCommand(load.Command())
	cmd.SilenceUsage = true
	if cmd.Execute() != nil {
		os.Exit(1)
	}
}
