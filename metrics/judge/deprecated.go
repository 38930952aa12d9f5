package judge

// Inquiry is the former name of Experiment.
//
// Deprecated: Use [Experiment].
type Inquiry = Experiment

// Witness is the former name of PodAttribution.
//
// Deprecated: Use [PodAttribution].
type Witness = PodAttribution

// IsLone is the former name of IsSinglePodFailure.
//
// Deprecated: Use [Experiment.IsSinglePodFailure].
func (e *Experiment) IsLone() bool { return e.IsSinglePodFailure() }

// Loners is the former name of Outliers.
//
// Deprecated: Use [Experiment.Outliers].
func (e *Experiment) Loners() []int { return e.Outliers() }
