package evidence

// Samples is how well the analysis can see the canary. Among several metrics, the highest value applies.
type Samples int

// Values of Samples.
const (
	// SamplesUnknown means that no required metric reads the canary's pods, or that they can have samples only
	// once they get traffic.
	SamplesUnknown Samples = iota
	// SamplesPresent means that the source has recent samples of the canary's pods.
	SamplesPresent
	// SamplesMissing means that a required metric lacks samples, and that traffic would not bring them. The first
	// may be on their way, or the source may be down.
	SamplesMissing
	// SamplesUnseen means that the source works, but has shown nothing of the canary for minutes: it scrapes only the
	// stable pods, or the series of requests that the template names do not exist.
	SamplesUnseen
)

// AreMissing reports whether a step has to wait for samples.
func (s Samples) AreMissing() bool { return s >= SamplesMissing }

// MinUsers is the number of users' requests or jobs that a version must serve before it is promoted.
const MinUsers = 10
