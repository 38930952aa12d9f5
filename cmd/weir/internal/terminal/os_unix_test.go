//go:build unix

package terminal

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
)

func TestIsInScript(t *testing.T) {
	const variable = "WEIR_TEST_IN_SCRIPT"
	if want := os.Getenv(variable); want != "" {
		if got := strconv.FormatBool(isInScript()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		return
	}
	for parent, attributes := range map[string]*syscall.SysProcAttr{"script": {}, "shell": {Setpgid: true}, "ssh": {Setsid: true}} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env, child.SysProcAttr = append(os.Environ(), fmt.Sprintf("%s=%t", variable, parent != "shell")), attributes
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", parent, err, out)
		}
	}
}
