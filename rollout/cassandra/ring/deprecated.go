package ring

// Hear is the former name of Update.
//
// Deprecated: Use [Ring.Update].
func (r *Ring) Hear(poll Poll) { r.Update(poll) }

// Illness is the former name of WhyUnhealthy.
//
// Deprecated: Use [Ring.WhyUnhealthy].
func (r *Ring) Illness(except int) *Obstacle { return r.WhyUnhealthy(except) }
