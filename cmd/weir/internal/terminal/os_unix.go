//go:build unix

package terminal

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// enableEscapes reports whether the terminal interprets escape sequences.
func enableEscapes(*os.File) bool { return true }

// isInScript reports whether another program runs the command. An interactive shell starts a process group for
// each command, and kubectl replaces itself with its plugin. Programs such as ssh and docker start a session.
func isInScript() bool {
	session, _ := unix.Getsid(0) // It cannot fail for the calling process.
	return syscall.Getpgrp() != os.Getpid() || session == os.Getpid()
}

func (s *Screen) notify() {
	signal.Notify(s.signals, syscall.SIGWINCH, syscall.SIGTSTP, syscall.SIGCONT)
}

// Handle reacts to a signal from [Screen.Signals]. After Ctrl+Z, it returns the terminal to the shell.
func (s *Screen) Handle(sig os.Signal) {
	s.shown = nil
	switch sig {
	case syscall.SIGTSTP:
		s.suspended = s.leave() == nil && syscall.Kill(os.Getpid(), syscall.SIGSTOP) == nil
	case syscall.SIGCONT:
		s.suspended = false
	}
}
