package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

const (
	// RolloutClassLabel is the label of a Namespace that names the class of its Rollouts.
	RolloutClassLabel = "weir.dev/rollout-class"
	// DefaultClassAnnotation with the value "true" makes a RolloutClass the cluster's default. If
	// several have it, the oldest counts.
	DefaultClassAnnotation = "rolloutclass.weir.dev/is-default-class"
)

// RolloutClass holds defaults and rules for many Rollouts. A Rollout's class is the one in its
// spec.rolloutClassName, or else in its Namespace's label weir.dev/rollout-class, or else the one with
// the annotation rolloutclass.weir.dev/is-default-class: "true".
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=wrc,categories=weir
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Max Releases",type=integer,JSONPath=`.spec.policy.maxConcurrentReleases`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 63",message="metadata.name may have at most 63 characters: a Namespace names its class in a label"
type RolloutClass struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec has the defaults and the rules.
	// +optional
	Spec RolloutClassSpec `json:"spec,omitzero"`
	// status reports whether the class can be used.
	// +optional
	Status RolloutClassStatus `json:"status,omitzero"`
}

// RolloutClassList is a list of RolloutClasses.
//
// +kubebuilder:object:root=true
type RolloutClassList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []RolloutClass `json:"items"`
}

// RolloutClassSpec has the defaults and the rules of a class.
type RolloutClassSpec struct {
	// defaults apply to the fields that a Rollout omits. A Rollout's field replaces the whole
	// default. Weir ignores a default that does not fit a Rollout's workload or routes.
	// +optional
	Defaults RolloutDefaults `json:"defaults,omitzero"`
	// policy applies to every Rollout of the class, whatever its spec says.
	// +optional
	Policy RolloutPolicy `json:"policy,omitzero"`
	// allowedNamespaces selects the Namespaces whose Rollouts may name this class in
	// spec.rolloutClassName. If omitted, all may, unless they would lose an approval that the
	// class of their Namespace requires.
	// +optional
	AllowedNamespaces *metav1.LabelSelector `json:"allowedNamespaces,omitempty"`
}

// RolloutDefaults are values for the fields that a Rollout omits.
type RolloutDefaults struct {
	// steps is the default of a Rollout's spec.steps.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=30
	// +kubebuilder:validation:XValidation:rule="self.map(s, !has(s.weight) ? 0.0 : type(s.weight) == int ? double(s.weight) : 0.5).isSorted()",message="weights may not go down: each step states its whole exposure, so repeat the weight that you want to keep (a step without weight has weight 0)"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.name) || self.exists_one(t, has(t.name) && t.name == s.name))",message="step names must be unique: rename one of the steps, or omit its name"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a, self.exists_one(t, has(t.gates) && has(t.gates.approvals) && t.gates.approvals.exists(b, b.name == a.name))))",message="approval names must be unique across all steps: rename one of them"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.gates) || !has(s.gates.jobs) || s.gates.jobs.all(j, self.exists_one(t, has(t.gates) && has(t.gates.jobs) && t.gates.jobs.exists(k, k.name == j.name))))",message="job names must be unique across all steps: rename one of them"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.matches) && !has(s.mirror) && !has(s.fault))",message="matches, mirror and fault depend on the routes of one service: write such steps in its Rollout"
	Steps []Step `json:"steps,omitempty"`
	// analysis is the default of a Rollout's spec.analysis.
	// +optional
	Analysis *Analysis `json:"analysis,omitempty"`
	// watchAfterPromotion is the default of a Rollout's spec.watchAfterPromotion.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$') || duration(self) <= duration('24h')",message="watchAfterPromotion may be at most 24h: use an alert to watch the service for longer"
	WatchAfterPromotion Duration `json:"watchAfterPromotion,omitempty"`
	// expedite is the default of a Rollout's spec.expedite.
	// +optional
	Expedite *Expedite `json:"expedite,omitempty"`
	// capacity is the default of a Rollout's spec.capacity.
	// +optional
	Capacity *Capacity `json:"capacity,omitempty"`
	// progressDeadline is the default of a Rollout's spec.progressDeadline.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$')",message="progressDeadline must be longer than zero: omit it to use the default"
	ProgressDeadline Duration `json:"progressDeadline,omitempty"`
	// onFailure is the default of a Rollout's spec.onFailure.
	// +optional
	OnFailure FailurePolicy `json:"onFailure,omitempty"`
	// onNewVersion is the default of a Rollout's spec.onNewVersion.
	// +optional
	OnNewVersion NewVersionPolicy `json:"onNewVersion,omitempty"`
	// onScaledToZero is the default of a Rollout's spec.onScaledToZero.
	// +optional
	OnScaledToZero ZeroPolicy `json:"onScaledToZero,omitempty"`
	// onStableDown is the default of a Rollout's spec.onStableDown.
	// +optional
	OnStableDown StableDownPolicy `json:"onStableDown,omitempty"`
	// notifications is the default of a Rollout's spec.notifications.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Notifications []Notification `json:"notifications,omitempty"`
	// deletionPolicy is the default of a Rollout's spec.deletionPolicy.
	// +optional
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`
}

// RolloutPolicy has the rules that a Rollout cannot change.
//
// +kubebuilder:validation:XValidation:rule="!has(self.holdOutsideWindows) || has(self.windows)",message="holdOutsideWindows has no effect without windows: add a window, or remove it",fieldPath=".holdOutsideWindows"
type RolloutPolicy struct {
	// maxConcurrentReleases is how many Rollouts of the class release at once. Other versions wait
	// without pods. A release does not count while it waits for a person.
	// By default there is no limit.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=10000
	MaxConcurrentReleases int32 `json:"maxConcurrentReleases,omitempty"`
	// windows are the times at which releases may begin. By default they always may.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Windows []ReleaseWindow `json:"windows,omitempty"`
	// holdOutsideWindows says what waits while no window is open. Defaults to NewReleases.
	// +optional
	HoldOutsideWindows FreezeScope `json:"holdOutsideWindows,omitempty"`
	// approvals are required of every release except an expedited revert. Neither a Rollout's steps nor the
	// promote command can skip them.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	Approvals []ClassApproval `json:"approvals,omitempty"`
}

// ClassApproval is an approval that a class requires.
type ClassApproval struct {
	ApprovalGate `json:",inline"`
	// beforeWeight is the percentage of the traffic that a version reaches only with this approval.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	BeforeWeight int32 `json:"beforeWeight"`
}

// Weekday is a day of the week.
//
// +kubebuilder:validation:Enum=Mon;Tue;Wed;Thu;Fri;Sat;Sun
type Weekday string

// ReleaseWindow is a span of local time that repeats every week.
//
// +kubebuilder:validation:XValidation:rule="self.from != self.to",message="from and to must differ: for a whole day, write from '00:00' and to '24:00'",fieldPath=".to"
type ReleaseWindow struct {
	// days are the days on which the window opens. Defaults to all.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=7
	Days []Weekday `json:"days,omitempty"`
	// from is when the window opens, such as "08:00".
	// +required
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')",message="write the time as HH:MM, from '00:00' to '23:59', such as '08:00'"
	From string `json:"from"`
	// to is when the window closes, such as "17:00" or "24:00". A time before from is on the next day.
	// +required
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$')",message="write the time as HH:MM, from '00:00' to '24:00', such as '17:00'"
	To string `json:"to"`
	// timeZone is a name from the IANA database, such as Europe/Berlin or UTC.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self != 'Local' && !self.contains(':') && timestamp('2026-01-01T00:00:00Z').getHours(self) >= 0",message="use a name from the IANA time zone database, such as Europe/Berlin or UTC"
	TimeZone string `json:"timeZone"`
}

// RolloutClassStatus reports whether a class can be used.
type RolloutClassStatus struct {
	// observedGeneration is the generation of the spec that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions holds Ready, which is False if the class has a mistake that admission cannot find.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ClassStatus names the class of a Rollout.
type ClassStatus struct {
	// name of the RolloutClass.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`
	// generation of the class at the last status update. An edit of the class alone causes no update.
	// +optional
	Generation int64 `json:"generation,omitempty"`
}

// NextStatus is a version whose release waits for a Freeze, a window, a predecessor, a MetricSource or the limit of its class.
type NextStatus struct {
	// revision of the version.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision,omitempty"`
	// reason is Frozen, Queued, WaitingForPredecessor or, for a MetricSource, WaitingForEvidence.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`
	// since is when this revision began to wait.
	// +optional
	Since *metav1.MicroTime `json:"since,omitempty"`
	// revert is true if the release will be a revert. Reverts have a queue of their own.
	// +optional
	Revert bool `json:"revert,omitempty"`
}
