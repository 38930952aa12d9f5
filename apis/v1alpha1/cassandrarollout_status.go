package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// CassandraRolloutStatus is the state of the ring and of its latest release.
type CassandraRolloutStatus struct {
	// observedGeneration is the generation of the spec that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions are Ready, Reconciling and Stalled, following the kstatus conventions and
	// spec.readyWhen. The reason of Ready is the state of the release. Released is True if all
	// nodes run the desired version.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// waitingFor briefly describes what the release is waiting for, if anything.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	WaitingFor string `json:"waitingFor,omitempty"`
	// wait is what Weir waits for, as values. Together with the health of the pods, it decides the state.
	// +optional
	Wait WaitStatus `json:"wait,omitzero"`
	// datacenter is the datacenter that is being updated.
	// +optional
	// +kubebuilder:validation:MaxLength=48
	Datacenter string `json:"datacenter,omitempty"`
	// updated counts the updated nodes and all nodes of that datacenter, as in "2/6".
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Updated string `json:"updated,omitempty"`
	// release is the latest attempt to roll out a change.
	// +optional
	Release CassandraReleaseStatus `json:"release,omitzero"`
	// datacenters records the revisions of each datacenter's StatefulSets.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	Datacenters []CassandraDatacenterStatus `json:"datacenters,omitempty"`
	// restarting is the node that is down, or about to go down, because of Weir.
	// +optional
	Restarting *RestartingNode `json:"restarting,omitempty"`
	// restartingWith lists the other nodes of its rack that restart at the same time.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	RestartingWith []RestartingNode `json:"restartingWith,omitempty"`
	// jobs lists the Jobs of spec.jobs that are due, in the order in which they run.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=2000
	Jobs []NodeJobStatus `json:"jobs,omitempty"`
	// upgrade is set while the schema is frozen for an upgrade to another major version.
	// An upgrade can span several releases.
	// +optional
	Upgrade *CassandraUpgrade `json:"upgrade,omitempty"`
	// analysis is the latest result of the analysis in the current datacenter.
	// +optional
	Analysis AnalysisStatus `json:"analysis,omitzero"`
	// ill lists nodes that have been down for at least 5 minutes, and nodes that have returned
	// but missed writes.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	Ill []DownNode `json:"ill,omitempty"`
	// failedRollback is set if a node could not start with the template that it was taken back to. No other
	// node gets that template until one has started with it.
	// +optional
	FailedRollback *FailedRollback `json:"failedRollback,omitempty"`
	// expectedLoads lists the nodes whose restart has ended before they have shown their data.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	ExpectedLoads []ExpectedLoad `json:"expectedLoads,omitempty"`
	// nodes lists the nodes in the terms of nodetool status, as of the last status update. It
	// is informational.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	Nodes []CassandraNodeStatus `json:"nodes,omitempty"`
	// checkedAt is when Weir last checked whether a release could start.
	// +optional
	CheckedAt *metav1.Time `json:"checkedAt,omitempty"`
	// checkRequest is the value that the annotation weir.dev/check-requested-at had at that check.
	// Any other value makes Weir check again.
	// +optional
	CheckRequest string `json:"checkRequest,omitempty"`
	// checks lists the results of that check.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	Checks []CassandraCheck `json:"checks,omitempty"`
	// record is internal. It lets the controller resume after a restart, and blocks writes
	// from a former leader.
	// +optional
	Record Record `json:"record,omitzero"`
	// history lists the results of recent releases, newest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	History []HistoryEntry `json:"history,omitempty"`
	// pushes lists the latest pushes, newest first. Rollouts that name this object in spec.releaseAfter
	// look for their change here.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	Pushes []Push `json:"pushes,omitempty"`
}

// StatefulSet returns the status of a StatefulSet, or nil.
func (s *CassandraRolloutStatus) StatefulSet(datacenter, name string) *StatefulSetStatus {
	for i := range s.Datacenters {
		if dc := &s.Datacenters[i]; dc.Name == datacenter {
			for j := range dc.StatefulSets {
				if dc.StatefulSets[j].Name == name {
					return &dc.StatefulSets[j]
				}
			}
		}
	}
	return nil
}

// RestartingNodes returns a copy of restarting and restartingWith.
func (s *CassandraRolloutStatus) RestartingNodes() []RestartingNode {
	if s.Restarting == nil {
		return nil
	}
	return append([]RestartingNode{*s.Restarting}, s.RestartingWith...)
}

// RestartOf returns the entry of a restarting node, or nil.
func (s *CassandraRolloutStatus) RestartOf(datacenter, pod string) *RestartingNode {
	if s.Restarting == nil || s.Restarting.Datacenter != datacenter {
		return nil
	}
	if s.Restarting.Pod == pod {
		return s.Restarting
	}
	for i := range s.RestartingWith {
		if s.RestartingWith[i].Pod == pod {
			return &s.RestartingWith[i]
		}
	}
	return nil
}

// CassandraReleaseStatus is one attempt to bring a change to all nodes. Its stage is
// Idle, Progressing, RollingBack or Aborted.
type CassandraReleaseStatus struct {
	ReleaseStatus `json:",inline"`
	// revision is a hash of the current datacenter's name and its latest templates. An
	// Approval names the revision, so each datacenter needs its own approvals.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision,omitempty"`
	// updateStarted is true if Weir has begun to update a node since a template last changed. Until
	// then, a Freeze of new releases applies.
	// +optional
	UpdateStarted bool `json:"updateStarted,omitempty"`
	// finishing is true once the release has passed its last gate, and only spec.jobs.afterRelease is left.
	// +optional
	Finishing bool `json:"finishing,omitempty"`
	// abortedInPause is true if a user has aborted the release during the current pause, which then does not
	// stop the rollback.
	// +optional
	AbortedInPause bool `json:"abortedInPause,omitempty"`
	// formats lists the SSTable formats in the ring when the release began. A node that writes
	// another format cannot be rolled back.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=32
	Formats []string `json:"formats,omitempty"`
	// majorVersion is the lowest major version of Cassandra in the ring when the release
	// began.
	// +optional
	MajorVersion int32 `json:"majorVersion,omitempty"`
	// safetyGates lists the approvals that Weir itself has requested in this datacenter:
	// unhealthy, irreversible, repaired and schema-frozen.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	SafetyGates []GateStatus `json:"safetyGates,omitempty"`
	// passed records the gates that the release has passed, so that an edit of the spec skips no others.
	// +optional
	Passed *CassandraPassedGates `json:"passed,omitempty"`
}

// CassandraPassedGates records the gates that a release has passed.
type CassandraPassedGates struct {
	// between is a hash of spec.between, if the release has passed it to enter the current datacenter.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Between string `json:"between,omitempty"`
	// steps has a hash of each step that the release has passed in the current datacenter.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=11
	// +kubebuilder:validation:items:MaxLength=16
	Steps []string `json:"steps,omitempty"`
	// datacenters lists the datacenters whose last step the release has passed.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=48
	Datacenters []string `json:"datacenters,omitempty"`
	// approvals lists the approval gates that the release has passed in any datacenter.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=2048
	// +kubebuilder:validation:items:MaxLength=63
	Approvals []string `json:"approvals,omitempty"`
}

// CassandraUpgrade is an upgrade to another major version.
type CassandraUpgrade struct {
	// frozenAt is when the gate schema-frozen last passed.
	// +required
	FrozenAt metav1.Time `json:"frozenAt"`
	// schemas lists hashes of the tables and columns that the nodes had at that time.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=32
	Schemas []string `json:"schemas,omitempty"`
}

// CassandraDatacenterStatus is the recorded state of a datacenter.
type CassandraDatacenterStatus struct {
	// name of the datacenter.
	// +required
	// +kubebuilder:validation:MaxLength=48
	Name string `json:"name"`
	// statefulSets of the datacenter.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	StatefulSets []StatefulSetStatus `json:"statefulSets,omitempty"`
	// gatesPending is true from the datacenter's first step until it has passed its last, even if
	// that takes several releases.
	// +optional
	GatesPending bool `json:"gatesPending,omitempty"`
	// update describes the latest change that has entered the datacenter.
	// +optional
	Update CassandraDatacenterUpdate `json:"update,omitzero"`
	// failedChange is the change whose release was last stopped after it had entered the datacenter. It is
	// unset once another change has finished there.
	// +optional
	FailedChange TemplateChange `json:"failedChange,omitzero"`
	// withdrawnChanges lists the latest changes that were reverted or replaced in the datacenter.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	WithdrawnChanges []WithdrawnChange `json:"withdrawnChanges,omitempty"`
	// withdrawnFields lists the values that the datacenter was given and has lost again.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	WithdrawnFields []WithdrawnField `json:"withdrawnFields,omitempty"`
	// firstFields lists the values that reached this datacenter before the others, for which it is therefore the test.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	FirstFields []FirstField `json:"firstFields,omitempty"`
	// baselineLoads lists the load of every datacenter just before this one began to test its changes.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	BaselineLoads []DatacenterLoad `json:"baselineLoads,omitempty"`
	// changedContainers names the containers that the latest change adds or modifies.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=120
	// +kubebuilder:validation:items:MaxLength=63
	ChangedContainers []string `json:"changedContainers,omitempty"`
	// recentCrashes lists the latest crashes of updated nodes that nobody has accepted, oldest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	RecentCrashes []NodeCrash `json:"recentCrashes,omitempty"`
	// updatedNodes describes the latest update of each node.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	UpdatedNodes []UpdatedNode `json:"updatedNodes,omitempty"`
	// stableCrashTime is the latest known exit of a node that was not updated.
	// +optional
	StableCrashTime *metav1.Time `json:"stableCrashTime,omitempty"`
}

// StatefulSetStatus is the recorded state of a StatefulSet. Revisions are names of
// ControllerRevisions.
type StatefulSetStatus struct {
	// name of the StatefulSet.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// revision identifies the latest template that Weir has seen.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Revision string `json:"revision,omitempty"`
	// changedAt is when Weir first saw that revision.
	// +optional
	ChangedAt *metav1.Time `json:"changedAt,omitempty"`
	// change identifies what revision changes in the template.
	// +optional
	Change TemplateChange `json:"change,omitzero"`
	// changedFields lists the fields of that change.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	ChangedFields []ChangedField `json:"changedFields,omitempty"`
	// editedConfig lists the ConfigMaps and Secrets that the stable template shares with revision, if a checksum
	// shows that one of them was edited in place. A node then reads the edit with either template.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=263
	EditedConfig []string `json:"editedConfig,omitempty"`
	// updated is true if the StatefulSet has finished the datacenter's latest update.
	// +optional
	Updated bool `json:"updated,omitempty"`
	// from is the revision that the nodes had before the release.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	From string `json:"from,omitempty"`
	// previousRevision is the stable revision that the last finished release replaced. No Freeze
	// stops a return to it.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	PreviousRevision string `json:"previousRevision,omitempty"`
	// majorVersion is the major version of Cassandra in the image tag of revision, if it shows one.
	// +optional
	MajorVersion int32 `json:"majorVersion,omitempty"`
	// pushedAt is when the stable template was replaced by one that refers to a ConfigMap or Secret
	// by a constant name.
	// +optional
	PushedAt *metav1.Time `json:"pushedAt,omitempty"`
	// queuedAt is like pushedAt, for a template that waits behind the release. If only that template
	// is withdrawn, it takes the place of pushedAt.
	// +optional
	QueuedAt *metav1.Time `json:"queuedAt,omitempty"`
	// revertedAt is when an earlier template was restored. It is set until Weir has restarted the
	// nodes that started between pushedAt and this time.
	// +optional
	RevertedAt *metav1.Time `json:"revertedAt,omitempty"`
	// otherFailedRevision is a second revision that Weir does not retry automatically. It is set if a
	// release fails while a template that has failed before waits behind it.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	OtherFailedRevision string `json:"otherFailedRevision,omitempty"`
	// failedRevision is a revision that failed or was aborted. Weir does not retry it
	// automatically.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	FailedRevision string `json:"failedRevision,omitempty"`
	// failedEarlier is true if that revision had already failed when the latest release was stopped.
	// +optional
	FailedEarlier bool `json:"failedEarlier,omitempty"`
	// partition is the lowest partition that Weir allows. If unset, it is 1000000, which holds
	// every pod.
	// +optional
	Partition *int32 `json:"partition,omitempty"`
}

// HasFailed reports whether the latest template failed or was aborted. It is false for nil.
func (s *StatefulSetStatus) HasFailed() bool {
	return s != nil && s.FailedRevision != "" && s.FailedRevision == s.Revision
}

// CassandraNodeStatus describes one node.
type CassandraNodeStatus struct {
	// name of the node's pod.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// datacenter of the node.
	// +optional
	// +kubebuilder:validation:MaxLength=48
	Datacenter string `json:"datacenter,omitempty"`
	// rack of the node.
	// +optional
	// +kubebuilder:validation:MaxLength=48
	Rack string `json:"rack,omitempty"`
	// hostID of the node.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	HostID string `json:"hostID,omitempty"`
	// address of the node.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Address string `json:"address,omitempty"`
	// state uses the letters of nodetool status, such as UN for up and normal. "?N" means that
	// Weir cannot tell whether the node is up.
	// +optional
	// +kubebuilder:validation:MaxLength=8
	State string `json:"state,omitempty"`
	// version of Cassandra.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	Version string `json:"version,omitempty"`
	// updated is true if the node runs the latest template.
	// +optional
	Updated bool `json:"updated,omitempty"`
	// load is the size of the node's data in bytes, as in nodetool status. It is unset if unknown.
	// +optional
	Load int64 `json:"load,omitempty"`
}

// CheckResult is the result of a check.
//
// +kubebuilder:validation:Enum=Pass;Warn;Fail
type CheckResult string

// Values of CheckResult.
const (
	CheckPass CheckResult = "Pass"
	CheckWarn CheckResult = "Warn"
	CheckFail CheckResult = "Fail"
)

// CassandraCheck is the result of one check.
type CassandraCheck struct {
	// name of the check.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// result of the check. Fail keeps releases from starting.
	// +required
	Result CheckResult `json:"result"`
	// message describes the problem and how to fix it.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
	// obstacle is what the check has found, if it keeps nodes from restarting.
	// +optional
	Obstacle RingObstacle `json:"obstacle,omitzero"`
}
