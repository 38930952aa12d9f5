package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ReleaseResult is how a release ended.
//
// +kubebuilder:validation:Enum=Promoted;RolledBack;Superseded;Aborted
type ReleaseResult string

// Values of ReleaseResult.
const (
	ResultPromoted   ReleaseResult = "Promoted"
	ResultRolledBack ReleaseResult = "RolledBack"
	ResultSuperseded ReleaseResult = "Superseded"
	ResultAborted    ReleaseResult = "Aborted"
)

// HistoryEntry is how one release ended.
type HistoryEntry struct {
	// number of the release.
	// +required
	Number int64 `json:"number"`
	// revision that was released.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision"`
	// tag is the image tag of the version, if that tells it from the version before it.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Tag string `json:"tag,omitempty"`
	// result of the release.
	// +required
	Result ReleaseResult `json:"result"`
	// message explains the result.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Message string `json:"message,omitempty"`
	// startTime of the release.
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`
	// endTime of the release.
	// +optional
	EndTime *metav1.Time `json:"endTime,omitempty"`
	// approvers are the users whose approvals counted.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=512
	Approvers []string `json:"approvers,omitempty"`
	// skippedApprovals are the approval gates that were removed or skipped during the release.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=124
	// +kubebuilder:validation:items:MaxLength=63
	SkippedApprovals []string `json:"skippedApprovals,omitempty"`
	// bypassed is true if the workload rolled the version out without Weir.
	// +optional
	Bypassed bool `json:"bypassed,omitempty"`
	// refused is true if the release was not started, because its version had failed before.
	// +optional
	Refused bool `json:"refused,omitempty"`
	// outage is true if the stable version failed as much after the rollback, or if brief is true.
	// The version then does not count as failed.
	// +optional
	Outage bool `json:"outage,omitempty"`
	// brief is true if the failure was too short to tell an outage from a fault of the version.
	// The version's next release stays longer at 100 percent.
	// +optional
	Brief bool `json:"brief,omitempty"`
	// goesBack is true if the release brought back an earlier stable version, or followed a predecessor that did.
	// +optional
	GoesBack bool `json:"goesBack,omitempty"`
	// revert is true if spec.expedite.revertsWithin exempted the release from all gates and Freezes.
	// +optional
	Revert bool `json:"revert,omitempty"`
	// returnedInFreeze is true if the release brought the previous stable version back during a Freeze.
	// The version that it replaced waits for Freezes.
	// +optional
	ReturnedInFreeze bool `json:"returnedInFreeze,omitempty"`
	// expeditedBy is the user who exempted the release from Freezes, windows, predecessors and the queue.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ExpeditedBy string `json:"expeditedBy,omitempty"`
	// replaced is the revision that was stable until this promotion.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Replaced string `json:"replaced,omitempty"`
	// replacedCore is the core hash of the replaced revision.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	ReplacedCore string `json:"replacedCore,omitempty"`
	// replacedVersionHash is the version hash of the replaced revision.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	ReplacedVersionHash string `json:"replacedVersionHash,omitempty"`
	// held is true if the version looked harmful when its release ended. It then needs a retry, like a failed one.
	// +optional
	Held bool `json:"held,omitempty"`
	// cause says why the release was rolled back.
	// +optional
	Cause Cause `json:"cause,omitempty"`
	// core is the hash of the template without its restart annotations.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Core string `json:"core,omitempty"`
	// versionHash is like core, but also ignores informational labels and annotations, such as
	// helm.sh/chart. It is unset if the template has none.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	VersionHash string `json:"versionHash,omitempty"`
}

// IsRevert reports whether the release went back to an earlier version, and skipped steps for that.
func (h *HistoryEntry) IsRevert() bool { return h.GoesBack || h.Revert }
