package supervisor

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// reapOne reaps one exited orphan. It returns false if there is none, or if the next exited child
// belongs to wait.
func (c *children) reapOne() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	var info unix.Siginfo
	err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	pid := siginfoPID(&info)
	if err != nil || pid == 0 || c.known[pid] {
		return false
	}
	_, err = unix.Wait4(pid, nil, unix.WNOHANG, nil)
	return err == nil
}

// siginfoPID reads the field si_pid, the first after the header of a siginfo.
// The header is three ints, padded to a word.
func siginfoPID(info *unix.Siginfo) int {
	const header = (3*4 + unsafe.Sizeof(uintptr(0)) - 1) / unsafe.Sizeof(uintptr(0)) * unsafe.Sizeof(uintptr(0))
	return int(*(*int32)(unsafe.Add(unsafe.Pointer(info), header))) //nolint:gosec // golang.org/x/sys has no accessor
}
