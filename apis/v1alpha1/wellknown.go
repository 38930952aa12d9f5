package v1alpha1

// Labels and annotations that Weir reads and writes.
const (
	// RolloutLabel, on a workload, names its Rollout. The hold policy selects by
	// it; removing it is the way to take a workload out of Weir's hands.
	RolloutLabel = "weir.dev/rollout"
	// RolloutOff is the value of RolloutLabel that takes a workload out of Weir's
	// hands.
	RolloutOff = "off"
	// OwnerKindAnnotation, on a StatefulSet, is the kind of the object that RolloutLabel names.
	// The default is CassandraRollout.
	OwnerKindAnnotation = "weir.dev/owner-kind"
	// PinLabel, on a Service, is the revision that the pin policy keeps in the
	// Service's selector.
	PinLabel = "weir.dev/pin"
	// PinOff is the value of PinLabel by which people widen a Service again when
	// Weir is down: the pin policy then takes the revision out of the selector.
	// Taking the label off cannot mean that, since that is what a plain replace
	// does.
	PinOff = "off"
	// PinBoth is the value of PinLabel while a Service without a route selects both versions.
	PinBoth = "both"
	// HeldAnnotation, on a Service, says what Weir has put in the place of what its user
	// wrote, since that fits only a version that is not released yet. Each entry is
	// "selector" or a port, what was written, and what is in its place.
	HeldAnnotation = "weir.dev/held"
	// ManagedLabel marks objects that Weir made. Its value is the name of the
	// Rollout.
	ManagedLabel = "weir.dev/managed-by"
	// HandoverAnnotation, on a Deployment, makes the veto policy refuse new
	// ReplicaSets while the canary is handed over to it.
	HandoverAnnotation = "weir.dev/handover"
	// SplitAnnotation, on a route, holds the weights that the split policy keeps
	// in it.
	SplitAnnotation = "weir.dev/split"
	// SeqAnnotation is the stamp: the number of the record on which Weir's last
	// write of the object rests.
	SeqAnnotation = "weir.dev/seq"
	// ChangeAuthorAnnotation, on a workload, names who made the change, where
	// the writer is a robot. Anybody who may change the workload may write it.
	ChangeAuthorAnnotation = "weir.dev/change-author"
	// ChangedByAnnotation, on a workload, is the user who wrote the template. The
	// hold policy writes it and lets nobody else do so; without the policy it is
	// absent.
	ChangedByAnnotation = "weir.dev/changed-by"
	// ResumeRefusedAnnotation, on a workload, is the user who last tried to
	// un-pause it. The hold policy writes it, and takes it off when Weir
	// un-pauses.
	ResumeRefusedAnnotation = "weir.dev/resume-refused"
	// PausedByAnnotation, on a workload, says who has paused it: PausedByWeir,
	// PausedByRollback, or the user who did. Weir ends only pauses of its own. A
	// workload with the label of a Rollout and without this was paused by an older Weir.
	PausedByAnnotation = "weir.dev/paused-by"
	// PausedByWeir says that Weir holds the template.
	PausedByWeir = "weir"
	// PausedByRollback says that Weir holds the template since it was rolled back.
	PausedByRollback = "weir-rollback"
	// PausedBySomebody says that it was paused before it had a Rollout.
	PausedBySomebody = "somebody"
	// RestartedAnnotation, on a ReplicaSet, is when its pods were last to be restarted.
	RestartedAnnotation = "weir.dev/restarted"
	// ChangeRefAnnotation, on a workload, names the change, such as a commit.
	ChangeRefAnnotation = "weir.dev/change-ref"
	// RestartAnnotation, on a pod of Cassandra, is the UID of that pod: a person has asked
	// Weir to restart it, and not its successor.
	RestartAnnotation = "weir.dev/restart"
	// CheckAnnotation, on a CassandraRollout, is when a person has asked Weir to look for what
	// would keep a release from starting. Clocks differ, so only a change of the value counts.
	CheckAnnotation = "weir.dev/check-requested-at"
	// GateLabel, on a CronJob, says with the value GateAllowed that gates may run it.
	GateLabel   = "weir.dev/gate"
	GateAllowed = "true"
	// ReleaseAnnotation, RevisionAnnotation and PreviewAnnotation, on the Job of a gate and its
	// pods, are the number of the release, its version, and the preview Service. There
	// RolloutLabel is an annotation, too.
	ReleaseAnnotation  = "weir.dev/release"
	RevisionAnnotation = "weir.dev/revision"
	PreviewAnnotation  = "weir.dev/preview"
	// Finalizer, on a Rollout, is there only while a release or its remains are.
	Finalizer = "weir.dev/release"
)
