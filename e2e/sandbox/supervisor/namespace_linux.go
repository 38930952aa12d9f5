package supervisor

import (
	"fmt"
	"net"
	"os"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/weir-dev/weir/e2e/sandbox/internal/kernel"
)

// setUpNetwork brings up the loopback device and makes Network local to it.
func setUpNetwork() error {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return fmt.Errorf("cannot find the loopback device: %w", err)
	}
	if err := kernel.LoopbackUp(); err != nil {
		return fmt.Errorf("cannot set the loopback device up: %w", err)
	}
	_, dst, err := net.ParseCIDR(Network)
	if err != nil {
		return fmt.Errorf("cannot parse %s: %w", Network, err)
	}
	// The same as `ip route add local 10.0.0.0/8 dev lo`.
	route := &netlink.Route{
		LinkIndex: lo.Attrs().Index,
		Dst:       dst,
		Table:     unix.RT_TABLE_LOCAL,
		Type:      unix.RTN_LOCAL,
		Scope:     netlink.SCOPE_HOST,
	}
	if err := netlink.RouteAdd(route); err != nil {
		return fmt.Errorf("cannot make %s local: %w", Network, err)
	}
	return nil
}

// setUpProcesses makes this process adopt the sandbox's orphans. As PID 1, it also mounts /proc for its
// namespace. The mount is private and does not affect the host.
func setUpProcesses() error {
	if os.Getpid() != 1 {
		if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
			return fmt.Errorf("cannot adopt orphans: %w", err)
		}
		return nil
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("%w: cannot make mounts private: %w", errNoProcMount, err)
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("%w: %w", errNoProcMount, err)
	}
	return nil
}
