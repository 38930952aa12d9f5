package parity

// The allowances of [Outage], in ticks. In a tick, the cluster can carry two changes of a Service, one after
// the other, to the gateway, and Weir can react once.
const (
	// Skew is how much earlier or later the same outage may be on the other side. Each side gets its writes
	// and starts its pods by itself.
	Skew = 3
	// InFlight is how many ticks in a Window may have failures on Weir's side alone. When an object goes away,
	// requests are still sent to it until Weir has seen that and the gateway has seen Weir's answer.
	InFlight = 3
	// Window is long enough to show an outage of a small share of the requests.
	Window = 10
	// Recovery is how much longer Weir's side may serve a version that the team has taken back in an incident.
	Recovery = 20
)

// Failures counts the failed requests of one side by the tick in which they were sent.
type Failures map[int]int

// Unmatched returns the ticks from first to last in which only Weir's side has failed, allowing for Skew.
func Unmatched(weir, plain Failures, first, last int) (ticks []int) {
	for tick := first; tick <= last; tick++ {
		matched := false
		for near := tick - Skew; near <= tick+Skew; near++ {
			matched = matched || plain[near] > 0
		}
		if weir[tick] > 0 && !matched {
			ticks = append(ticks, tick)
		}
	}
	return ticks
}

// Outage returns the first unmatched ticks that exceed InFlight, or nil.
func Outage(unmatched []int) []int {
	for i := InFlight; i < len(unmatched); i++ {
		if unmatched[i]-unmatched[i-InFlight] < Window {
			return unmatched[i-InFlight : i+1]
		}
	}
	return nil
}
