package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Rollout releases each new version of a workload in steps. Every step gives the version
// more traffic or pods and waits for its gates. A version that fails is rolled back.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=wro,categories=weir
// +kubebuilder:printcolumn:name="Status",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Step",type=string,JSONPath=`.status.release.position`
// +kubebuilder:printcolumn:name="Weight",type=string,JSONPath=`.status.exposure.configured`
// +kubebuilder:printcolumn:name="Measured",type=string,JSONPath=`.status.exposure.measured`
// +kubebuilder:printcolumn:name="Verdict",type=string,JSONPath=`.status.analysis.verdict`
// +kubebuilder:printcolumn:name="Waiting For",type=string,JSONPath=`.status.waitingFor`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Workload",type=string,priority=1,JSONPath=`.spec.workloadRef.name`
// +kubebuilder:printcolumn:name="Stable",type=string,priority=1,JSONPath=`.status.stable.revision`
// +kubebuilder:printcolumn:name="Canary",type=string,priority=1,JSONPath=`.status.canary.revision`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:validation:XValidation:rule="self.metadata.name != 'off'",message="metadata.name may not be off: the label weir.dev/rollout=off tells Weir to ignore a workload"
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 52",message="metadata.name may have at most 52 characters: Weir derives the names of other objects from it"
type Rollout struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes how the workload is released.
	// +required
	Spec RolloutSpec `json:"spec"`
	// status is the observed state. Only the controller writes it.
	// +optional
	Status RolloutStatus `json:"status,omitzero"`
}

// RolloutList is a list of Rollouts.
//
// +kubebuilder:object:root=true
type RolloutList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Rollout `json:"items"`
}

// RolloutSpec describes how a workload is released.
//
// +kubebuilder:validation:XValidation:rule="has(self.traffic) && has(self.traffic.routeRefs) || !has(self.steps) || self.steps.all(s, !has(s.matches) && !has(s.mirror))",message="matches and mirror need spec.traffic.routeRefs: only a route can tell requests apart",fieldPath=".steps"
// +kubebuilder:validation:XValidation:rule="!has(self.steps) || !has(self.traffic) || !has(self.traffic.routeRefs) || !self.traffic.routeRefs.exists(r, r.kind == 'ServiceProfile') || self.steps.all(s, !has(s.matches) && !has(s.mirror))",message="a ServiceProfile supports only weights: remove matches and mirror from the steps, or use an HTTPRoute with the Service as its parent",fieldPath=".steps"
// +kubebuilder:validation:XValidation:rule="!has(self.steps) || !self.steps.exists(s, has(s.fault)) || has(self.traffic) && has(self.traffic.routeRefs) && self.traffic.routeRefs.all(r, r.kind == 'VirtualService')",message="fault needs routes of kind VirtualService: no other kind can inject faults",fieldPath=".steps"
// +kubebuilder:validation:XValidation:rule="!has(self.steps) || !has(self.traffic) || !has(self.traffic.routeRefs) || !self.traffic.routeRefs.exists(r, r.kind == 'Ingress') || self.steps.all(s, !has(s.weight) || type(s.weight) == int)",message="an Ingress supports only whole percentages: use a weight of 1 or more, or an HTTPRoute",fieldPath=".steps"
// +kubebuilder:validation:XValidation:rule="!has(self.steps) || !has(self.traffic) || !has(self.traffic.routeRefs) || !self.traffic.routeRefs.exists(r, r.kind == 'Ingress') || self.steps.all(s, !has(s.mirror) && (!has(s.matches) || size(s.matches) == 1 && s.matches.all(m, has(m.headers) && size(m.headers) == 1 && !has(m.cookies) && !has(m.queryParams))))",message="with an Ingress, a step can match only one header (none on an AWS ALB) and cannot mirror: use a gateway that supports more",fieldPath=".steps"
// +kubebuilder:validation:XValidation:rule="self.workloadRef.kind != 'StatefulSet' || !has(self.traffic)",message="a StatefulSet's traffic is not split: remove traffic, and let the steps count pods",fieldPath=".traffic"
// +kubebuilder:validation:XValidation:rule="self.workloadRef.kind != 'StatefulSet' || !has(self.capacity)",message="a StatefulSet's pods are always replaced in place: remove capacity",fieldPath=".capacity"
// +kubebuilder:validation:XValidation:rule="self.workloadRef.kind != 'StatefulSet' || !has(self.onScaledToZero)",message="a StatefulSet without pods always takes its newest template: remove onScaledToZero",fieldPath=".onScaledToZero"
// +kubebuilder:validation:XValidation:rule="self.workloadRef.kind != 'StatefulSet' || !has(self.onNewVersion) || self.onNewVersion != 'Queue'",message="a StatefulSet can update pods only to its newest template, so it cannot queue one: remove onNewVersion",fieldPath=".onNewVersion"
// +kubebuilder:validation:XValidation:rule="!has(self.capacity) || !has(self.capacity.type) || self.capacity.type != 'Replace' || !has(self.onNewVersion) || self.onNewVersion != 'Queue'",message="capacity.type Replace ends with a rolling update to the newest template, so it cannot queue one: remove onNewVersion, or use Surge",fieldPath=".onNewVersion"
// +kubebuilder:validation:XValidation:rule="!has(self.capacity) || !has(self.capacity.type) || self.capacity.type != 'Replace' || !has(self.traffic) || has(self.traffic.routeRefs)",message="capacity.type Replace cannot switch Services between full sets of pods: use traffic.routeRefs, remove traffic, or use Surge",fieldPath=".capacity"
type RolloutSpec struct {
	// workloadRef names a workload in the Rollout's namespace. It is immutable. If two Rollouts
	// name the same workload, the older one manages it.
	// +required
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="workloadRef is immutable: delete this Rollout and create another. To follow a renamed workload, run 'kubectl delete rollouts.weir.dev NAME' and apply again, or rename the Rollout too"
	WorkloadRef WorkloadReference `json:"workloadRef"`

	// rolloutClassName names the RolloutClass that sets the policy and the defaults. Defaults to the
	// class in the Namespace's label weir.dev/rollout-class, or else to the cluster's default class.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	RolloutClassName string `json:"rolloutClassName,omitempty"`

	// traffic names the routes or Services that carry the workload's traffic. If omitted, the
	// new version gets traffic in proportion to its pods. A change during a release starts it over.
	// +optional
	Traffic *Traffic `json:"traffic,omitempty"`

	// steps run in order. Each sets the exposure of the new version and then waits for its
	// gates. If the last step has less than weight 100 (without traffic: 100% of the replicas),
	// Weir appends one that does, unless capacity.type is Replace. Defaults to 1, 5, 25, 50 and 100
	// percent, and with Replace to 1, 5 and 25 percent.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=30
	// +kubebuilder:validation:XValidation:rule="self.map(s, !has(s.weight) ? 0.0 : type(s.weight) == int ? double(s.weight) : 0.5).isSorted()",message="weights may not go down: each step states its whole exposure, so repeat the weight that you want to keep (a step without weight has weight 0)"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.name) || self.exists_one(t, has(t.name) && t.name == s.name))",message="step names must be unique: rename one of the steps, or omit its name"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a, self.exists_one(t, has(t.gates) && has(t.gates.approvals) && t.gates.approvals.exists(b, b.name == a.name))))",message="approval names must be unique across all steps: rename one of them"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.gates) || !has(s.gates.jobs) || s.gates.jobs.all(j, self.exists_one(t, has(t.gates) && has(t.gates.jobs) && t.gates.jobs.exists(k, k.name == j.name))))",message="job names must be unique across all steps: rename one of them"
	Steps []Step `json:"steps,omitempty"`

	// analysis names the metrics that Weir checks from the first exposure until the promotion.
	// +optional
	Analysis *Analysis `json:"analysis,omitempty"`

	// watchAfterPromotion is how long Weir watches pods and metrics after a promotion. If the
	// service does clearly worse than before the release, Weir sets the condition Degraded and
	// notifies, but does not roll back. Defaults to 30m, and to 90m for the metrics if a gauge has
	// a limit. 0s turns it off.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$') || duration(self) <= duration('24h')",message="watchAfterPromotion may be at most 24h: use an alert to watch the service for longer"
	WatchAfterPromotion Duration `json:"watchAfterPromotion,omitempty"`

	// expedite names the releases that skip their steps. By default, none does.
	// +optional
	Expedite *Expedite `json:"expedite,omitempty"`

	// capacity says where the pods of the new version come from.
	// +optional
	Capacity *Capacity `json:"capacity,omitempty"`

	// progressDeadline is how long a step may take to get its pods before the
	// release fails. The clock stops while the release waits for a gate, is paused, or the
	// cluster has no room. The workload's minReadySeconds is added. Defaults to the longest of
	// 10m, the workload's progressDeadlineSeconds, and the time its startup probes allow.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$')",message="progressDeadline must be longer than zero: omit it to use the default"
	ProgressDeadline Duration `json:"progressDeadline,omitempty"`

	// propagationDelay is how long a load balancer may take to follow a change of a route, of a
	// Service's selector or of its pods. Weir waits that long before it relies on such a change. A
	// rollback still sets the weight to 0 at once. Defaults to 1m if status.traffic.loadBalancer is
	// set, and otherwise to 0s, which turns the waits off.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$') || duration(self) <= duration('1h')",message="propagationDelay may be at most 1h, because a release waits that long several times: use gates.hold for a longer step"
	PropagationDelay Duration `json:"propagationDelay,omitempty"`

	// onFailure controls what happens to a version that fails. Rollback removes its traffic and
	// then its pods. Hold removes its traffic and keeps its pods for debugging. Hold only works
	// with routeRefs and with otherCallers set to Stable, and does not apply to aborted
	// releases. With a StatefulSet, Hold leaves the updated pods serving until you abort the
	// release or revert the template. Defaults to Rollback.
	// +optional
	OnFailure FailurePolicy `json:"onFailure,omitempty"`

	// onNewVersion controls what happens when a version is pushed during a release. With
	// Supersede, Weir rolls the release back and releases the new version. With Queue, the release
	// goes on until its promotion or rollback, and Weir then releases the newest version. A revert
	// to the stable version ends the release either way. Defaults to Supersede.
	// +optional
	OnNewVersion NewVersionPolicy `json:"onNewVersion,omitempty"`

	// sharedConfig names ConfigMaps and Secrets that all versions share, although the pod template
	// has a checksum or their names have a hash. Weir does not keep their content with a version. A
	// trailing * matches any suffix, so "*" alone turns that off for the workload.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:items:XValidation:rule="self.matches('^([a-z0-9*]|[a-z0-9][-.a-z0-9]*[a-z0-9*])$')",message="must be the name of a ConfigMap or Secret, its beginning followed by *, or only *"
	SharedConfig []string `json:"sharedConfig,omitempty"`

	// versionedConfigMaps names ConfigMaps of the pod template whose edits start a release, even
	// without a checksum in the template. A trailing * matches any suffix. It needs
	// MutatingAdmissionPolicy.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:items:XValidation:rule="self.matches('^([a-z0-9]|[a-z0-9][-.a-z0-9]*[a-z0-9*])$')",message="must be the name of a ConfigMap, or its beginning followed by *"
	VersionedConfigMaps []string `json:"versionedConfigMaps,omitempty"`

	// onScaledToZero controls what happens to a version that is pushed while the workload has
	// zero replicas. With Hold, the version waits: on scale-up the stable version starts, and
	// the release begins at its first step. With Promote, it becomes stable immediately,
	// untested, skipping all steps and gates. Use Promote for workloads that run too rarely to
	// finish a release. Defaults to Hold.
	// +optional
	OnScaledToZero ZeroPolicy `json:"onScaledToZero,omitempty"`

	// onStableDown controls a release while the stable version has no available pod. With
	// Advance, the new version takes over the traffic, and steps do not wait for an analysis that
	// has found no fault. Soak times, smoke tests and approvals still apply. With Hold, the
	// steps run as written, so only the new version's share of requests is served. Defaults to
	// Advance.
	// +optional
	OnStableDown StableDownPolicy `json:"onStableDown,omitempty"`

	// releaseAfter names the Rollouts and CassandraRollouts that release a change first. A new version
	// waits while one of them is degraded, or has a version that is waiting, in progress or rolled
	// back. A predecessor in another cluster must also have promoted the same change. Rollbacks,
	// reverts and restarts do not wait.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	ReleaseAfter []Predecessor `json:"releaseAfter,omitempty"`

	// notifications name the Channels that releases are reported to. Defaults to the cluster's
	// default Channels.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Notifications []Notification `json:"notifications,omitempty"`

	// readyWhen controls whether tools such as Helm, Argo CD and Flux wait for a release. With
	// Started, Ready is True during a release, so they do not. With Promoted, Ready is Unknown and
	// Reconciling is True until the promotion, and Stalled is True after a rollback. Defaults to
	// the chart's value readyWhen, which defaults to Started.
	// +optional
	ReadyWhen ReadyWhen `json:"readyWhen,omitempty"`

	// syncID is any text that changes with every push, such as Helm's release revision or a
	// commit hash. It starts nothing. A change gives this object a new generation, so tools do not
	// take the status from before the push for the result of the push.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	SyncID string `json:"syncID,omitempty"`

	// paused stops the release at its current step. It never stops a rollback.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// deletionPolicy controls what happens if the Rollout is deleted while the workload's
	// template is not the stable one, and no other Rollout takes the workload over. KeepStable
	// leaves the workload paused, for later pushes too, if the version waits for a person, its
	// turn or its first pod. Otherwise it restores the stable template if the new version was
	// rolled back or has already run in a pod, and a version that arrives with the deletion
	// gets an ordinary rolling update. KeepPaused always leaves the
	// workload paused with the new template. Release starts an ordinary rolling update. A
	// workload that someone else paused stays paused. Defaults to KeepStable.
	// +optional
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`
}

// CapacityType returns capacity.type or its default.
func (s *RolloutSpec) CapacityType() CapacityType {
	if s.Capacity == nil || s.Capacity.Type == "" {
		return CapacitySurge
	}
	return s.Capacity.Type
}

// IsStatefulSet reports whether the workload is a StatefulSet.
func (s *RolloutSpec) IsStatefulSet() bool { return s.WorkloadRef.Kind == KindStatefulSet }

// WorkloadReference names a workload, as an HPA's scaleTargetRef does.
type WorkloadReference struct {
	// apiVersion of the workload.
	// +optional
	// +default="apps/v1"
	// +kubebuilder:validation:Enum=apps/v1
	APIVersion string `json:"apiVersion,omitempty"`
	// kind of the workload. The pods of a StatefulSet are replaced in place, from the highest ordinal down.
	// +required
	// +kubebuilder:validation:Enum=Deployment;StatefulSet
	Kind string `json:"kind"`
	// name of the workload, in the namespace of the Rollout.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// Step sets the exposure of the new version and then waits until all its gates pass. It
// inherits nothing from earlier steps. Approvals are requested last. Weights cannot decrease
// from one step to the next.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.mirror) || !has(self.matches) && (!has(self.weight) || type(self.weight) == int && self.weight == 0)",message="mirror needs a separate step without weight or matches: the analysis cannot tell mirrored requests from real ones"
// +kubebuilder:validation:XValidation:rule="!has(self.fault) || has(self.matches)",message="fault needs matches: Weir injects faults only into requests that match"
type Step struct {
	// name appears in messages, and identifies the step if you edit the list during a release.
	// It must be a DNS label.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="use lowercase letters, digits and hyphens, and begin and end with a letter or digit, as in first-users"
	Name string `json:"name,omitempty"`

	// The next two rules list the valid strings. A regular expression would exceed the CEL cost
	// budget of Kubernetes 1.30, which ignores the maxLength of an int-or-string.

	// weight is the share of traffic for the new version: a whole percentage from 0 to 100, or a
	// string such as "0.1%" for less than one percent. Without routes, Weir approximates it with
	// the number of pods (at least one) and reports the actual share. Defaults to 0.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) in [string] ? self in ['0.1%','0.2%','0.3%','0.4%','0.5%','0.6%','0.7%','0.8%','0.9%','0.01%','0.02%','0.03%','0.04%','0.05%','0.06%','0.07%','0.08%','0.09%','0.10%','0.11%','0.12%','0.13%','0.14%','0.15%','0.16%','0.17%','0.18%','0.19%','0.20%','0.21%','0.22%','0.23%','0.24%','0.25%','0.26%','0.27%','0.28%','0.29%','0.30%','0.31%','0.32%','0.33%','0.34%','0.35%','0.36%','0.37%','0.38%','0.39%','0.40%','0.41%','0.42%','0.43%','0.44%','0.45%','0.46%','0.47%','0.48%','0.49%','0.50%','0.51%','0.52%','0.53%','0.54%','0.55%','0.56%','0.57%','0.58%','0.59%','0.60%','0.61%','0.62%','0.63%','0.64%','0.65%','0.66%','0.67%','0.68%','0.69%','0.70%','0.71%','0.72%','0.73%','0.74%','0.75%','0.76%','0.77%','0.78%','0.79%','0.80%','0.81%','0.82%','0.83%','0.84%','0.85%','0.86%','0.87%','0.88%','0.89%','0.90%','0.91%','0.92%','0.93%','0.94%','0.95%','0.96%','0.97%','0.98%','0.99%'] : self >= 0 && self <= 100",message="weight is in percent, from 0 to 100, as a number such as 25, without quotes or a percent sign; below one percent, write a string such as '0.1%', from '0.01%' to '0.99%' with at most two decimals"
	Weight *intstr.IntOrString `json:"weight,omitempty"`
	// replicas is the minimum size of the new version: a number of pods, or a percentage of the
	// workload's replicas such as "50%". Weir adds pods if the weight needs more.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) in [string] ? self in ['0%','1%','2%','3%','4%','5%','6%','7%','8%','9%','10%','11%','12%','13%','14%','15%','16%','17%','18%','19%','20%','21%','22%','23%','24%','25%','26%','27%','28%','29%','30%','31%','32%','33%','34%','35%','36%','37%','38%','39%','40%','41%','42%','43%','44%','45%','46%','47%','48%','49%','50%','51%','52%','53%','54%','55%','56%','57%','58%','59%','60%','61%','62%','63%','64%','65%','66%','67%','68%','69%','70%','71%','72%','73%','74%','75%','76%','77%','78%','79%','80%','81%','82%','83%','84%','85%','86%','87%','88%','89%','90%','91%','92%','93%','94%','95%','96%','97%','98%','99%','100%'] : self >= 0",message="replicas is a number of pods from 0, or a share of the workload's replicas from '0%' to '100%' without decimals, such as 2 or '50%'"
	Replicas *intstr.IntOrString `json:"replicas,omitempty"`
	Extras   `json:",inline"`
	// gates are what the step waits for once its exposure is in effect. Defaults to the analysis, or to
	// a soak time of 5m if there is none.
	// +optional
	Gates *Gates `json:"gates,omitempty"`
}

// Enforcement controls whether an analysis decides or only reports.
//
// +kubebuilder:validation:Enum=Enforce;Report
type Enforcement string

// Values of Enforcement.
const (
	EnforcementEnforce Enforcement = "Enforce"
	EnforcementReport  Enforcement = "Report"
)

// Sensitivity is how much worse than the stable version a new one may be.
//
// +kubebuilder:validation:Enum=Low;Normal;High
type Sensitivity string

// Values of Sensitivity.
const (
	SensitivityLow    Sensitivity = "Low"
	SensitivityNormal Sensitivity = "Normal"
	SensitivityHigh   Sensitivity = "High"
)

// Analysis names the metrics that Weir checks from the first exposure until the promotion. A
// failure ends the release immediately.
type Analysis struct {
	// templateRefs name the templates with the metrics.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	TemplateRefs []TemplateReference `json:"templateRefs"`
	// enforcement controls whether the analysis decides. With Report, it only reports what it
	// would have done, and steps wait as if there were no analysis. Defaults to Enforce.
	// +optional
	Enforcement Enforcement `json:"enforcement,omitempty"`
	// sensitivity is how much worse the new version may be than the stable one, for metrics
	// without a tolerance: not at all (High), by a quarter (Normal), or twice as bad (Low).
	// Defaults to Normal.
	// +optional
	Sensitivity Sensitivity `json:"sensitivity,omitempty"`
	// falseRollbackRate is the share of good releases that may be rolled back by chance, across
	// all metrics and steps: a whole percentage from 1 to 20, or a string such as "0.1%". A
	// lower rate needs more evidence, so a bad release runs longer and fails more requests.
	// Defaults to 1.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) in [string] ? self.matches('^0[.](0[1-9]|[1-9][0-9]?)%$') : self >= 1 && self <= 20",message="falseRollbackRate is in percent, from 1 to 20, as a number such as 5; below one percent write a string such as '0.1%', from '0.01%' to '0.99%' with at most two decimals"
	FalseRollbackRate *intstr.IntOrString `json:"falseRollbackRate,omitempty"`
	// warmUp is how long a pod of either version counts as cold after its first scrape, at most
	// 4m. Comparisons ignore the latency, event counts and gauges of a cold pod. They count its
	// errors only if its error rate is over 5 percentage points above the stable version's,
	// 8 if most pods are cold, or 15 at full load. maxRatio counts all errors. Defaults to 60s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$') || duration(self) <= duration('4m')",message="warmUp may be at most 4m: let pods that need longer warm up before they are ready"
	WarmUp Duration `json:"warmUp,omitempty"`
	// timeout is how long a step waits for a verdict once its exposure is in effect. Defaults to
	// 30m.
	// +optional
	Timeout Duration `json:"timeout,omitempty"`
	// onTimeout is the action at the timeout if there was enough traffic for a verdict. Defaults
	// to Hold.
	// +optional
	OnTimeout TimeoutAction `json:"onTimeout,omitempty"`
	// onLowTraffic is the action when the metrics work but the canary gets too few requests to pass. With Advance,
	// a step that cannot pass within 10m, or within the timeout if you set one, ends after 5m, or after its soak
	// time if that is longer, and is recorded as Unproven. Hold and Rollback take effect at the timeout. A canary
	// that looks worse than tolerated never advances this way. The default is like Advance, but in a Rollout, the
	// last step before all traffic also waits until the canary has served ten requests or jobs, unless the service
	// has had under 100 a day for three days.
	// +optional
	OnLowTraffic TimeoutAction `json:"onLowTraffic,omitempty"`
	// onMissingData is the action when metrics have been missing for the length of the timeout.
	// Until then the release waits. Defaults to Hold.
	// +optional
	OnMissingData HoldAction `json:"onMissingData,omitempty"`
}

// Reports reports whether the analysis is in Report mode. It is false for nil.
func (a *Analysis) Reports() bool { return a != nil && a.Enforcement == EnforcementReport }

// TemplateReference names an analysis template.
type TemplateReference struct {
	// kind of the template.
	// +optional
	// +default="AnalysisTemplate"
	// +kubebuilder:validation:Enum=AnalysisTemplate;ClusterAnalysisTemplate
	Kind string `json:"kind,omitempty"`
	// name of the template.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// args are values for the template's parameters.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	Args []Argument `json:"args,omitempty"`
}

// Argument is a value for a template's parameter.
type Argument struct {
	// name of the parameter.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// value of the parameter.
	// +required
	// +kubebuilder:validation:MaxLength=256
	Value string `json:"value"`
}

// CapacityType says where the pods of the new version come from.
//
// +kubebuilder:validation:Enum=Surge;Replace
type CapacityType string

const (
	// CapacitySurge adds the pods of the new version to those of the stable one,
	// which keeps its full size until the promotion.
	CapacitySurge CapacityType = "Surge"
	// CapacityReplace puts the pods of the new version in the places of stable ones. With routes,
	// the steps add pods, and only the promotion replaces stable ones.
	CapacityReplace CapacityType = "Replace"
)

// Capacity says where the pods of the new version come from.
//
// +kubebuilder:validation:MinProperties=1
type Capacity struct {
	// type of capacity. Surge needs room for twice the pods, and rolls back at once. With Replace,
	// the Deployment's own rolling update finishes the release after the last step, and a rollback
	// may have to start pods. With routes, Replace needs extra pods for the last step. Without
	// routes it needs none, and requires maxSurge 0. A change applies from the next release.
	// Defaults to Surge.
	// +optional
	Type CapacityType `json:"type,omitempty"`
	// scaleDownDelay is how long a version keeps its pods after a rollback has removed its
	// traffic, so that requests in flight can finish. There is no delay without spec.traffic, or
	// for pods that keep crashing. Defaults to 30s.
	// +optional
	ScaleDownDelay Duration `json:"scaleDownDelay,omitempty"`
}

// FailurePolicy controls what happens to a version that fails.
//
// +kubebuilder:validation:Enum=Rollback;Hold
type FailurePolicy string

// Values of FailurePolicy.
const (
	FailureRollback FailurePolicy = "Rollback"
	FailureHold     FailurePolicy = "Hold"
)

// ZeroPolicy controls what happens to a version that is pushed at zero replicas.
//
// +kubebuilder:validation:Enum=Hold;Promote
type ZeroPolicy string

// Values of ZeroPolicy.
const (
	ZeroHold    ZeroPolicy = "Hold"
	ZeroPromote ZeroPolicy = "Promote"
)

// StableDownPolicy controls a release while the stable version has no available pod.
//
// +kubebuilder:validation:Enum=Advance;Hold
type StableDownPolicy string

// Values of StableDownPolicy.
const (
	StableDownAdvance StableDownPolicy = "Advance"
	StableDownHold    StableDownPolicy = "Hold"
)

// DeletionPolicy controls what happens to the workload when its Rollout is deleted.
//
// +kubebuilder:validation:Enum=KeepStable;KeepPaused;Release
type DeletionPolicy string

// Values of DeletionPolicy.
const (
	DeletionKeepStable DeletionPolicy = "KeepStable"
	DeletionKeepPaused DeletionPolicy = "KeepPaused"
	DeletionRelease    DeletionPolicy = "Release"
)
