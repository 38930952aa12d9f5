package supervisor

import "errors"

// ExitNoProcMount is the supervisor's exit code when it could not mount /proc.
// The caller tries again without a process namespace.
const ExitNoProcMount = 42

var errNoProcMount = errors.New("cannot mount /proc in the sandbox's process namespace")

// Network is the sandbox's address range. The whole range is local, so processes can listen on any of
// its addresses.
const Network = "10.0.0.0/8"
