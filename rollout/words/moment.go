package words

import "time"

// Moment formats t for a sentence that people read as it is, as in "Jan 2 15:04 UTC".
func Moment(t time.Time) string { return t.UTC().Format("Jan 2 15:04 MST") }
