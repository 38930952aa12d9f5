//go:build !linux

package supervisor

import "errors"

var errNotLinux = errors.New("the sandbox needs Linux")

func setUpNetwork() error       { return errNotLinux }
func setUpProcesses() error     { return errNotLinux }
func (*children) reapOne() bool { return false }
