package conformance

// SaysInForce is the former name of ConfirmsWeights.
//
// Deprecated: Use [ConfirmsWeights].
const SaysInForce = ConfirmsWeights
