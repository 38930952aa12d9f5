package decide

// Former names of effects.
const (
	// Deprecated: Use [EffectDeleteDuplicate].
	EffectDeleteTwin = EffectDeleteDuplicate
	// Deprecated: Use [EffectFenceCanary].
	EffectSealCanary = EffectFenceCanary
	// Deprecated: Use [EffectUnlock].
	EffectUnveto = EffectUnlock
	// Deprecated: Use [EffectUnpin].
	EffectWiden = EffectUnpin
)
