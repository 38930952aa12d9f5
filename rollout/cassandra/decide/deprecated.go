package decide

// EffectSealPod is the former name of EffectFencePod.
//
// Deprecated: Use [EffectFencePod].
const EffectSealPod = EffectFencePod
