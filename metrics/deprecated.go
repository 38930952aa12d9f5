package metrics

// Looks is the former name of QueryRange.
//
// Deprecated: Use [QueryRange].
type Looks = QueryRange

// Speller is the former name of NameLister.
//
// Deprecated: Use [NameLister].
type Speller = NameLister
