package evidence

import "time"

// Handled is the work that a canary has done, which a rollback does not undo.
type Handled struct {
	// Events is a lower bound, because pods keep working after their last scrape.
	Events int64
	// Series is the name of the counter or histogram that counted them.
	Series string
	// Start is the start of the analysis, and End is the time of the last scrape.
	Start, End time.Time
}
