package kernel

import (
	"fmt"
	"os"
	"syscall"
	"unsafe"
)

// These system calls have the same numbers on all processors that Kubernetes supports.
const sysPidfdSendSignal, sysPidfdOpen = 424, 434

// NamespaceAttr returns the attributes that start a child in new namespaces, including a PID namespace
// if withPID is set. A non-root caller also gets a user namespace, so it needs no privileges.
func NamespaceAttr(withPID bool) *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if withPID {
		attr.Cloneflags |= syscall.CLONE_NEWPID | syscall.CLONE_NEWNS
	}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}}
	}
	return attr
}

// DieWithParent returns attr, changed so that the child is killed when its parent ends.
func DieWithParent(attr syscall.SysProcAttr) *syscall.SysProcAttr {
	attr.Pdeathsig = syscall.SIGKILL
	return &attr
}

// PidfdOpen returns a file descriptor that becomes readable when a process ends.
func PidfdOpen(pid int) (int, error) {
	fd, _, errno := syscall.Syscall(sysPidfdOpen, uintptr(pid), 0, 0)
	if errno != 0 {
		return -1, fmt.Errorf("pidfd_open: %w", errno)
	}
	return int(fd), nil
}

// PidfdSendSignal signals the process of a descriptor from [PidfdOpen].
func PidfdSendSignal(fd int, sig syscall.Signal) error {
	if _, _, errno := syscall.Syscall6(sysPidfdSendSignal, uintptr(fd), uintptr(sig), 0, 0, 0, 0); errno != 0 {
		return fmt.Errorf("pidfd_send_signal: %w", errno)
	}
	return nil
}

// LoopbackUp brings up the loopback device of a new network namespace.
func LoopbackUp() error {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("socket: %w", err)
	}
	defer func() { _ = syscall.Close(fd) }()
	ifreq := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{name: [syscall.IFNAMSIZ]byte{'l', 'o'}, flags: syscall.IFF_UP}
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.SIOCSIFFLAGS, uintptr(unsafe.Pointer(&ifreq))) //nolint:gosec // Package syscall has no wrapper.
	if errno != 0 {
		return fmt.Errorf("ioctl: %w", errno)
	}
	return nil
}
