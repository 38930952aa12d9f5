package load

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// choosePortOnConnect keeps bind from searching for a port that no other socket has. With thousands
// of recent connections, that search takes more CPU time than the requests.
func choosePortOnConnect(_, _ string, socket syscall.RawConn) error {
	var refused error
	err := socket.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	})
	return errors.Join(err, refused)
}
