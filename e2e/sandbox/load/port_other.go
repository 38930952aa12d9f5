//go:build !linux

package load

import "syscall"

// choosePortOnConnect does nothing, because only Linux has the option.
func choosePortOnConnect(_, _ string, _ syscall.RawConn) error { return nil }
