package faults

// World is the old name of Environment.
//
// Deprecated: Use [Environment].
type World = Environment

// Shell is the old name of Reconciler.
//
// Deprecated: Use [Reconciler].
type Shell = Reconciler

// Storm calls RunSchedule.
//
// Deprecated: Use [Environment.RunSchedule].
func (env *Environment) Storm(m Model, events int) { env.RunSchedule(m, events) }

// Pass calls AdvanceTime.
//
// Deprecated: Use [Environment.AdvanceTime].
func (env *Environment) Pass() { env.AdvanceTime() }

// News calls Output.
//
// Deprecated: Use [Environment.Output].
func (env *Environment) News(all bool) string { return env.Output(all) }
