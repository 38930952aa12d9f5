package workload

// WaitWarnings returns those of [Client.Warnings] that already apply while a version waits for its release.
// The Facts must be live.
func (f *Facts) WaitWarnings() []string {
	switch {
	case f.stateful != nil && f.stateful.set != nil:
		return needWarnings(droppedNeeds(f.stateful.stableTemplate(), &f.stateful.set.Spec.Template))
	case f.snapshot != nil && f.snapshot.target != nil:
		return needWarnings(f.snapshot.stableNeeds())
	}
	return nil
}
