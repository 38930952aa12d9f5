package framework

import "github.com/weir-dev/weir/e2e/framework/chart"

// KillLeader kills the controller or the server, whose process and Lease have the given name, as
// Suspend does. It shortens the Lease, so that the next process need not wait for it.
func (f *Fixture) KillLeader(name string) (restart func()) {
	f.T.Helper()
	restart = f.Suspend("kill", "start", name)
	f.MustKubectl(Admin, "", "patch", "lease", name, "--namespace", chart.Namespace, "--type=merge", "-p", `{"spec": {"leaseDurationSeconds": 1}}`)
	return restart
}
