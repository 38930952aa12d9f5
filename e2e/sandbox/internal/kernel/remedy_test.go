package kernel

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestRemedy(t *testing.T) {
	const appArmor, clone = "proc/sys/kernel/apparmor_restrict_unprivileged_userns", "proc/sys/kernel/unprivileged_userns_clone"
	on, off := &fstest.MapFile{Data: []byte("1\n")}, &fstest.MapFile{Data: []byte("0\n")}
	for name, tc := range map[string]struct {
		files     fstest.MapFS
		root      bool
		want, not string
	}{
		"Ubuntu":         {fstest.MapFS{appArmor: on, clone: on}, false, "kernel.apparmor_restrict_unprivileged_userns=0", "container"},
		"RootOnUbuntu":   {fstest.MapFS{appArmor: on, clone: on}, true, "CAP_SYS_ADMIN", "sysctl"},
		"DockerOnUbuntu": {fstest.MapFS{appArmor: on, clone: on, ".dockerenv": {}}, false, "--privileged", "userns_clone"},
		"OnlyRoot":       {fstest.MapFS{appArmor: off, clone: off}, false, "kernel.unprivileged_userns_clone=1", "AppArmor"},
		"Unknown":        {nil, false, "--privileged", "sysctl"},
	} {
		if got := remedy(tc.files, tc.root); !strings.Contains(got, tc.want) || strings.Contains(got, tc.not) {
			t.Errorf("%s: got %q, want %q and not %q", name, got, tc.want, tc.not)
		}
	}
}
