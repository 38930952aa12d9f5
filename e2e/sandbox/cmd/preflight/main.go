// Command preflight fails with a remedy if this Linux machine cannot run the sandbox. It tries what the
// sandbox does first, and leaves nothing behind.
package main

import (
	"fmt"
	"os"
	"os/exec"

	"github.com/weir-dev/weir/e2e/sandbox/internal/kernel"
)

// child is the name under which the program runs inside the new namespaces.
const child = "preflight-child"

func main() {
	if os.Args[0] == child {
		if err := kernel.LoopbackUp(); err != nil {
			fmt.Print(err)
			os.Exit(1)
		}
		return
	}
	if _, err := kernel.PidfdOpen(os.Getpid()); err != nil {
		fail(err.Error(), "Use Linux 5.3 or later. On Windows, use WSL 2.")
	}
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{child}, SysProcAttr: kernel.NamespaceAttr(true)}
	// Ubuntu creates the namespaces, and only then denies their use.
	if out, err := cmd.Output(); len(out) > 0 {
		fail("cannot set up a network namespace: "+string(out), kernel.Remedy())
	} else if err != nil {
		fail("cannot create namespaces: "+err.Error(), kernel.Remedy())
	}
}

func fail(cause, remedy string) {
	fmt.Fprintf(os.Stderr, "This machine cannot run the sandbox (%s).\n%s\n", cause, remedy)
	os.Exit(1)
}
