package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Gates are what a step waits for. All must pass.
//
// +kubebuilder:validation:MinProperties=1
type Gates struct {
	// hold is the soak time: the minimum time to stay at this step. It starts when Weir has verified the
	// step's traffic, and it must pass without interruption.
	// +optional
	Hold Duration `json:"hold,omitempty"`
	// analysis sets the verdict that the step needs. If the Rollout has an analysis, every
	// step has this gate by default.
	// +optional
	Analysis *AnalysisGate `json:"analysis,omitempty"`
	// approvals lists the decisions needed from users or other systems. By default, Weir asks for them
	// after the other gates have passed. Names must be unique across all steps.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	Approvals []ApprovalGate `json:"approvals,omitempty"`
	// jobs lists smoke tests. Each one runs a Job from the template of a CronJob and passes
	// when the Job completes. Jobs run in parallel with hold and analysis. Names must be
	// unique across all steps.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	Jobs []JobGate `json:"jobs,omitempty"`
}

// RequiredVerdict is the verdict that a step needs.
//
// +kubebuilder:validation:Enum=Pass;NoFailure
type RequiredVerdict string

// Values of RequiredVerdict.
const (
	// RequirePass waits for evidence that the new version is good.
	RequirePass RequiredVerdict = "Pass"
	// RequireNoFailure needs only the absence of evidence that the new version is bad.
	RequireNoFailure RequiredVerdict = "NoFailure"
)

// TimeoutAction is the action when a verdict does not arrive in time.
//
// +kubebuilder:validation:Enum=Hold;Advance;Rollback
type TimeoutAction string

// HoldAction is the action when metrics or an approval do not arrive in time.
//
// +kubebuilder:validation:Enum=Hold;Rollback
type HoldAction string

// Values of TimeoutAction and HoldAction.
const (
	OnTimeoutHold     TimeoutAction = "Hold"
	OnTimeoutAdvance  TimeoutAction = "Advance"
	OnTimeoutRollback TimeoutAction = "Rollback"

	HoldActionHold     HoldAction = "Hold"
	HoldActionRollback HoldAction = "Rollback"
)

// AnalysisGate says what verdict a step needs to end.
//
// +kubebuilder:validation:MinProperties=1
type AnalysisGate struct {
	// require is the verdict that the step needs. NoFailure is met even when there are too
	// few requests for a verdict, but not without samples. Pass needs enough requests; if there are too few,
	// onLowTraffic applies. Defaults to Pass when the new version has some but not all of the
	// traffic, and to NoFailure otherwise. With all traffic and without this field, the step
	// first waits up to 5m for a Pass.
	// +optional
	Require RequiredVerdict `json:"require,omitempty"`
	// timeout overrides spec.analysis.timeout for this step.
	// +optional
	Timeout Duration `json:"timeout,omitempty"`
	// onTimeout overrides spec.analysis.onTimeout for this step.
	// +optional
	OnTimeout TimeoutAction `json:"onTimeout,omitempty"`
	// onLowTraffic overrides spec.analysis.onLowTraffic for this step.
	// +optional
	OnLowTraffic TimeoutAction `json:"onLowTraffic,omitempty"`
}

// ChangeAuthorPolicy controls whether the author of a change may approve it.
//
// +kubebuilder:validation:Enum=Allowed;Excluded
type ChangeAuthorPolicy string

// AskPolicy controls when approvers are asked.
//
// +kubebuilder:validation:Enum=AfterOtherGates;Immediately
type AskPolicy string

// Values of ApprovalGate fields.
const (
	ChangeAuthorAllowed  ChangeAuthorPolicy = "Allowed"
	ChangeAuthorExcluded ChangeAuthorPolicy = "Excluded"

	AskAfterOtherGates AskPolicy = "AfterOtherGates"
	AskImmediately     AskPolicy = "Immediately"
)

// ApprovalGate waits for a decision from users or from another system. To answer it, a user needs the
// RBAC verb approve on rollouts/GATE_NAME.
//
// +kubebuilder:validation:XValidation:rule="!has(self.channelRef) || !has(self.minApprovals) || self.minApprovals == 1",message="a gate with channelRef needs one approval, since a system approves once: omit minApprovals, and use a separate gate for people",fieldPath=".minApprovals"
type ApprovalGate struct {
	// name identifies the gate. It must be a DNS label, and unique across all steps.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="use lowercase letters, digits and hyphens, and begin and end with a letter or digit, as in release-manager"
	// +kubebuilder:validation:XValidation:rule="!(self in ['status', 'scale', 'finalizers'])",message="status, scale and finalizers are reserved for subresources: give the gate another name"
	Name string `json:"name"`
	// channelRef names a Channel of type Webhook. Weir asks that system for the decision.
	// Authorized users can still answer the gate themselves.
	// +optional
	ChannelRef *ChannelReference `json:"channelRef,omitempty"`
	// minApprovals is the number of different users who must approve.
	// +optional
	// +default=1
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=10
	MinApprovals int32 `json:"minApprovals,omitempty"`
	// changeAuthor controls whether the author of a change may approve it. Two users count as
	// authors: the one who wrote the pod template (weir.dev/changed-by), and the one in the
	// workload's weir.dev/change-author annotation. Set that annotation in CI if a tool such
	// as Argo CD or Flux applies your changes.
	// +optional
	// +default="Allowed"
	ChangeAuthor ChangeAuthorPolicy `json:"changeAuthor,omitempty"`
	// ask controls when Weir asks for approval. An approval given earlier still counts.
	// +optional
	// +default="AfterOtherGates"
	Ask AskPolicy `json:"ask,omitempty"`
	// timeout is how long to wait after asking. By default there is no limit.
	// +optional
	Timeout Duration `json:"timeout,omitempty"`
	// onTimeout is the action to take when nobody answers within timeout. A timeout never
	// approves a release.
	// +optional
	// +default="Hold"
	OnTimeout HoldAction `json:"onTimeout,omitempty"`
}

// JobGate runs a Job once per release, after Weir has verified the step's traffic.
type JobGate struct {
	// name identifies the gate. It must be a DNS label, and unique across all steps.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="use lowercase letters, digits and hyphens, and begin and end with a letter or digit, as in smoke-test"
	Name string `json:"name"`
	// cronJobRef names a CronJob in the Rollout's namespace. The CronJob must opt in with
	// spec.suspend: true and the label weir.dev/gate: "true".
	// +required
	CronJobRef CronJobReference `json:"cronJobRef"`
	// timeout is how long the Job may run before the gate fails. Defaults to 30m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$')",message="timeout must be longer than zero: omit it for the default of 30m"
	Timeout Duration `json:"timeout,omitempty"`
}

// CronJobReference names a CronJob.
type CronJobReference struct {
	// name of the CronJob.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// GateState is the state of a gate.
//
// +kubebuilder:validation:Enum=Pending;Waiting;Passed;Failed
type GateState string

// Values of GateState.
const (
	// GatePending means that the gate has not started.
	GatePending GateState = "Pending"
	// GateWaiting means that the gate has started and has no result yet.
	GateWaiting GateState = "Waiting"
	// GatePassed lets the step end.
	GatePassed GateState = "Passed"
	// GateFailed ends the release.
	GateFailed GateState = "Failed"
)

// GateReason explains why a gate has no result.
//
// +kubebuilder:validation:Enum=NoData;NoVerdict;FewRequests;NoUsers;CannotRun
type GateReason string

// Values of GateReason. An analysis gate that passes without a verdict keeps its reason.
const (
	// GateNoData means that metrics are missing.
	GateNoData GateReason = "NoData"
	// GateNoVerdict means that the timeout has passed although there were enough requests, or that the
	// version looks harmful.
	GateNoVerdict GateReason = "NoVerdict"
	// GateFewRequests means that the canary has too few requests or pods for a verdict within the timeout.
	GateFewRequests GateReason = "FewRequests"
	// GateNoUsers means that the service has users, but that the canary has not served ten of their requests or jobs.
	GateNoUsers GateReason = "NoUsers"
	// GateCannotRun means that the gate's Job cannot be created, or that the cluster keeps it from running.
	GateCannotRun GateReason = "CannotRun"
)

// GateType is the kind of a gate.
//
// +kubebuilder:validation:Enum=Hold;Analysis;Approval;Job
type GateType string

// The kinds of gates.
const (
	GateHold     GateType = "Hold"
	GateAnalysis GateType = "Analysis"
	GateApproval GateType = "Approval"
	GateJob      GateType = "Job"
)

// GateStatus is one gate of the current step.
type GateStatus struct {
	// type of the gate.
	// +required
	Type GateType `json:"type"`
	// name of the gate, if it has one.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`
	// state of the gate.
	// +required
	State GateState `json:"state"`
	// reason explains why the gate is stuck: metrics or users are missing, the analysis ran out of
	// time, or the Job cannot be created.
	// +optional
	Reason GateReason `json:"reason,omitempty"`
	// message says what the gate is waiting for or why it failed.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Message string `json:"message,omitempty"`
	// findings identify what the message describes, if the version looks harmful.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=3
	Findings []Finding `json:"findings,omitempty"`
	// job is the name of the Job that the gate runs; 'kubectl logs job/NAME' shows its log.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Job string `json:"job,omitempty"`
	// askedAt is when Weir asked for approval. For an analysis gate, it is the start of the
	// timeout, postponed by the time during which metrics were missing.
	// +optional
	AskedAt *metav1.Time `json:"askedAt,omitempty"`
	// deadline is when the gate times out.
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// approvers are the users whose approval counts.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=512
	Approvers []string `json:"approvers,omitempty"`
}
