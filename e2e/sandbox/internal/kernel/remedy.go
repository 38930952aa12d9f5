// Package kernel wraps the features of Linux that the sandbox needs, and explains why a machine denies them.
// It imports only the standard library, so that the command preflight builds within seconds.
package kernel

import (
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Remedy says what to do if this machine refuses to create namespaces, or to configure their network.
func Remedy() string { return remedy(os.DirFS("/"), os.Geteuid() == 0) }

// obstacles are the kernel settings that keep the sandbox from starting.
var obstacles = []struct {
	sysctl, bad, good, effect string
	stopsRoot                 bool
}{
	{"user.max_net_namespaces", "0", "10000", "Network namespaces are turned off", true},
	{"user.max_user_namespaces", "0", "10000", "User namespaces are turned off", false},
	{"kernel.unprivileged_userns_clone", "0", "1", "Only root may create user namespaces", false},
	{"kernel.apparmor_restrict_unprivileged_userns", "1", "0", "AppArmor denies capabilities in user namespaces, as Ubuntu 24.04 does by default", false},
}

const containerRemedy = "In a container, start it with --privileged and work as root."

func remedy(files fs.FS, root bool) string {
	var lines []string
	for _, o := range obstacles {
		value, _ := fs.ReadFile(files, "proc/sys/"+strings.ReplaceAll(o.sysctl, ".", "/")) // Not all kernels have it.
		if strings.TrimSpace(string(value)) == o.bad && (o.stopsRoot || !root) {
			lines = append(lines, o.effect+". To change that for all users until the next boot:", "  sudo sysctl -w "+o.sysctl+"="+o.good)
		}
	}
	inContainer := slices.ContainsFunc([]string{".dockerenv", "run/.containerenv"}, func(name string) bool {
		_, err := fs.Stat(files, name)
		return err == nil
	})
	switch {
	case len(lines) == 0 && root:
		lines = []string{"Root needs the capabilities CAP_SYS_ADMIN and CAP_NET_ADMIN.", containerRemedy}
	case len(lines) == 0:
		lines = []string{"A seccomp filter or a security module may forbid user namespaces. Try as root.", containerRemedy}
	case inContainer: // It shows the settings of its host, and cannot change them.
		lines = append(lines, containerRemedy)
	}
	return strings.Join(lines, "\n")
}
