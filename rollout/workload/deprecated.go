package workload

// Beside returns the names of the unrouted Services.
//
// Deprecated: Use [Facts.Unrouted].
func (f Facts) Beside() []string { return f.Unrouted() }
