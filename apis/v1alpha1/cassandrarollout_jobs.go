package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// CassandraJobs names the Jobs that a release runs for each node. They run one at a time, in the cluster of
// their node. A failed Job holds the release, and rolls nothing back.
type CassandraJobs struct {
	// beforeRestart runs before a node restarts to get the new template, unless the node is down.
	// +optional
	BeforeRestart *NodeJob `json:"beforeRestart,omitempty"`
	// afterRestart runs once that node has rejoined the ring.
	// +optional
	AfterRestart *NodeJob `json:"afterRestart,omitempty"`
	// afterRelease runs for every node of the ring, once the release has passed its last gate.
	// +optional
	AfterRelease *NodeJob `json:"afterRelease,omitempty"`
}

// NodeJob is a command for one node. Its containers get the environment variables WEIR_POD, WEIR_ADDRESS and
// WEIR_DATACENTER.
type NodeJob struct {
	// cronJobRef names a CronJob in the ring's namespace, in the cluster of the node. The CronJob must opt in with
	// spec.suspend: true and the label weir.dev/gate: "true".
	// +required
	CronJobRef CronJobReference `json:"cronJobRef"`
	// timeout is how long the Job may take for one node before it fails. Defaults to 30m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$')",message="timeout must be longer than zero: omit it for the default of 30m"
	Timeout Duration `json:"timeout,omitempty"`
}

// JobMoment names a field of spec.jobs.
//
// +kubebuilder:validation:Enum=beforeRestart;afterRestart;afterRelease
type JobMoment string

// Values of JobMoment.
const (
	BeforeRestart JobMoment = "beforeRestart"
	AfterRestart  JobMoment = "afterRestart"
	AfterRelease  JobMoment = "afterRelease"
)

// At returns the Job for a moment, or nil. j may be nil.
func (j *CassandraJobs) At(moment JobMoment) *NodeJob {
	switch {
	case j == nil:
		return nil
	case moment == BeforeRestart:
		return j.BeforeRestart
	case moment == AfterRestart:
		return j.AfterRestart
	default:
		return j.AfterRelease
	}
}

// NodeJobState is the state of the Job for a node.
//
// +kubebuilder:validation:Enum=Running;Succeeded;Failed
type NodeJobState string

// Values of NodeJobState.
const (
	NodeJobRunning   NodeJobState = "Running"
	NodeJobSucceeded NodeJobState = "Succeeded"
	NodeJobFailed    NodeJobState = "Failed"
)

// NodeJobStatus is a Job that a release owes a node.
type NodeJobStatus struct {
	// pod of the node.
	// +required
	Pod PodReference `json:"pod"`
	// moment names the field of spec.jobs.
	// +required
	Moment JobMoment `json:"moment"`
	// revision is the template that the release brings to the node.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Revision string `json:"revision,omitempty"`
	// state is unset until it is the Job's turn.
	// +optional
	State NodeJobState `json:"state,omitempty"`
	// name of the Job.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`
	// failureTime is when Weir saw the Job fail.
	// +optional
	FailureTime *metav1.Time `json:"failureTime,omitempty"`
	// message says why.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Message string `json:"message,omitempty"`
}

// RunningJob returns the entry of status.jobs that runs, or nil.
func (s *CassandraRolloutStatus) RunningJob() *NodeJobStatus {
	for i := range s.Jobs {
		if s.Jobs[i].State == NodeJobRunning {
			return &s.Jobs[i]
		}
	}

	return nil
}
