package metrics

// Speller is the former name of NameLister.
//
// Deprecated: Use [NameLister].
type Speller = NameLister
