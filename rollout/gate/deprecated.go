package gate

// Weigh returns the state of every gate.
//
// Deprecated: Use [Step.Evaluate].
func (s *Step) Weigh() Standing { return s.Evaluate() }
