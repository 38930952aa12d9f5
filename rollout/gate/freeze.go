package gate

import "time"

// Freezes says what the Freezes and the windows of a class forbid at one moment.
type Freezes struct {
	// NoStart is why no release may begin, and NoGrowth why none may leave its step. They are nil if
	// that is allowed. NoGrowth implies NoStart.
	NoStart, NoGrowth *Freeze
	// Until is when time alone next ends one of them, or zero for never.
	Until time.Time
}

// Freeze describes a Freeze or a closed window to users.
type Freeze struct {
	// WaitingFor completes "waits for", as in "Freeze sale to end at 2026-11-30T08:00Z".
	WaitingFor string
	// Reason is the spec.reason of a Freeze.
	Reason string
}
