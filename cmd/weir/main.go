// Weir releases new versions of workloads step by step, and takes back those
// that fail.
//
// One binary is the controller and the command line. Installed as kubectl-weir
// it is a plugin of kubectl.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	_ "golang.org/x/crypto/x509roots/fallback" // The image has no certificates of its own.

	"github.com/weir-dev/weir/cmd/weir/cli"
	"github.com/weir-dev/weir/cmd/weir/controller"
	"github.com/weir-dev/weir/cmd/weir/server"
)

//go:generate go test -run=TestReference . -update

// signalGrace is how long a command of the CLI may take to end after a signal. It may be in a
// read or a parser that knows no context.
const signalGrace = 2 * time.Second

func main() {
	// The first signal ends what runs in good order, the second ends it at once.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	command := root(os.Args[0])
	called, _, _ := command.Find(os.Args[1:]) // Execute reports an unknown command.
	isCLI := called.Name() != "controller" && called.Name() != "server"
	context.AfterFunc(ctx, func() {
		stop()
		if isCLI {
			time.Sleep(signalGrace)
			exit(context.Cause(ctx))
		}
	})
	exit(command.ExecuteContext(ctx))
}

// exit reports the result of a command, and ends the program.
func exit(err error) {
	code := cli.ExitCode(err)
	switch {
	case code == cli.ExitWaiting: // A release that is under way is no error.
		fmt.Fprintln(os.Stderr, err)
	case err != nil:
		fmt.Fprintln(os.Stderr, "Error:", err)
	}
	os.Exit(code)
}

// root is the command of all commands, for the program of the given name.
func root(program string) *cobra.Command {
	command := &cobra.Command{
		Use:           "weir",
		Short:         "Release new versions step by step, and roll back those that fail",
		SilenceErrors: true,
	}
	if strings.HasPrefix(filepath.Base(program), "kubectl-") {
		command.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl weir"}
	}
	command.AddCommand(controller.Command(), server.Command())
	command.AddCommand(cli.Commands()...)
	return command
}
