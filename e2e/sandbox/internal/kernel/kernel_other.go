//go:build !linux

package kernel

import (
	"errors"
	"syscall"
)

// NamespaceAttr returns empty attributes, because only Linux has namespaces.
func NamespaceAttr(bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// DieWithParent returns attr unchanged.
func DieWithParent(attr syscall.SysProcAttr) *syscall.SysProcAttr { return &attr }

// PidfdOpen returns [errors.ErrUnsupported].
func PidfdOpen(int) (int, error) { return -1, errors.ErrUnsupported }

// PidfdSendSignal returns [errors.ErrUnsupported].
func PidfdSendSignal(int, syscall.Signal) error { return errors.ErrUnsupported }

// LoopbackUp returns [errors.ErrUnsupported].
func LoopbackUp() error { return errors.ErrUnsupported }
