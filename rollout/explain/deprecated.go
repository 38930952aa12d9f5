package explain

// Questions returns the names of the approval gates that are waiting for a decision.
//
// Deprecated: Use [Subject.PendingApprovals].
func (s *Subject) Questions() []string { return s.PendingApprovals() }
