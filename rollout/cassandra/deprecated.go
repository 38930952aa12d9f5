package cassandra

// Pace is the former name of Intervals.
//
// Deprecated: Use [Intervals].
type Pace = Intervals
