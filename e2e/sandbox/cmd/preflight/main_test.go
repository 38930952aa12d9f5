//go:build e2e

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// asUser runs a command without root or capabilities.
const asUser = "unshare --map-user=1000 --map-group=1000 "

// restricted runs a script in the checkout, as root of a user namespace whose limits are its own.
// It also returns the programs that were built.
func restricted(t *testing.T, script string) (out string, built []os.DirEntry, err error) {
	t.Helper()
	cache := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "sh", "-ec", script)
	cmd.Dir, cmd.Env = "../../../..", append(os.Environ(), "WEIR_CACHE="+cache, "MAKEFLAGS=")
	text, err := cmd.CombinedOutput()
	built, _ = os.ReadDir(cache + "/bin")
	return string(text), built, err
}

func TestFailsBeforeBuilding(t *testing.T) {
	for name, tc := range map[string]struct{ script, want string }{
		"Container":            {"setpriv --bounding-set=-sys_admin make demo", "--privileged"},
		"CapabilityDenied":     {"setpriv --bounding-set=-net_admin make test", "cannot set up a network namespace"},
		"NetworkNamespacesOff": {"echo 0 >/proc/sys/user/max_net_namespaces; make -j2 test", "sysctl -w user.max_net_namespaces="},
		"UserNamespacesOff": {
			asUser + "--keep-caps sh -ec 'echo 0 >/proc/sys/user/max_user_namespaces; make demo'", "sysctl -w user.max_user_namespaces=",
		},
		"Mac": {"make demo SYSTEM=Darwin", "needs Linux"},
	} {
		t.Run(name, func(t *testing.T) {
			out, built, err := restricted(t, tc.script)
			if err == nil || len(built) > 0 || !strings.Contains(out, tc.want) {
				t.Errorf("got error %v after building %v, want %q at once:\n%s", err, built, tc.want, out)
			}
		})
	}
}

func TestNeedsNoRootAndNoModules(t *testing.T) {
	if out, _, err := restricted(t, "GOPROXY=off GOMODCACHE=$WEIR_CACHE "+asUser+"make preflight"); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestMacRunsUnitTests(t *testing.T) {
	out, _, err := restricted(t, "make --dry-run test SYSTEM=Darwin")
	if err != nil || !strings.Contains(out, "test.sh unit") || strings.Contains(out, "test.sh suite") || !strings.Contains(out, "need Linux") {
		t.Errorf("got error %v, want only unit tests and a note:\n%s", err, out)
	}
}
