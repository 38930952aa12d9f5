// Package sim runs the Cassandra decision core against a simulated ring in one or more clusters. It
// models the StatefulSet controller of several Kubernetes versions, the kubelet, Cassandra's gossip and
// volumes, admission, users and the reconciler. Package faults adds stale caches, crashes and late
// writes by former leaders, and generates random schedules.
//
// # Invariants
//
// W is checked at each write, S in every state. "At rest" means that the system has settled.
//
//	K1   W  Weir takes down only one healthy node or rack at a time
//	K2   W  no restart costs a keyspace its LOCAL_QUORUM, according to the nodes' responses
//	K3   W  Weir takes down only the pods listed in status.restarting and restartingWith
//	K4   S  no partition is lower than the status allows, except while a write is in flight
//	K5   W  an unresponsive node or a link without messages never counts as healthy; any fault
//	        that exists when a node goes down began too late for the last poll to show it
//	K6   W  a template that cannot start reaches only one node or rack per release, or a second
//	        if both also fail with their old template
//	K7   W  a failed template starts again only at a user's request, also with other informational labels
//	K9      crashes at any two points lead to the same final state
//	K10  W  a release proceeds only with approvals for this release and datacenter; a template enters
//	        no datacenter but the first without spec.between, whichever release brings it
//	K11  W  a timeout never kills a process that may still start
//	K12  W  a major version changes only from 4 to 5, and only with the schema frozen
//	K13  W  a node that has reported a table without columns is not restarted
//	K14  W  a step with an analysis ends only on a verdict for that step
//	K15  W  the status keeps the old template of a StatefulSet that is deleted or has no pods
//	K16  W  a rack restarts together only if every token range keeps its quorum, and only after
//	        another node of its datacenter has the template
//	K17  W  Weir stops waiting for a node that keeps failing to start, whoever replaces its pod
//	K18  W  at a promotion, users have given or skipped every approval of the steps, despite edits
//	K19     at rest, no node of a stable ring runs with the ConfigMap of a reverted template
//	K20  W  a release does not go on soon after a node has crashed with its template, in any
//	        datacenter, and stops or raises an alert if that keeps happening
//	K21  W  while an updated node lacks its data, no other is updated, unless a user accepts the loss
//	K22  W  a rejection restarts no node that the release has not touched
//	K23  W  only a user takes a healthy node back to an older major version, during a pause, or
//	        because of everyday trouble
//	K24  W  only a user lets a template enter a datacenter after an earlier one has dropped it
//	K25  W  only an abort takes a node further back than its last template, and no node that starts gets an
//	        old template that has failed in the rollback of another
//	K26  W  Weir takes no node down within five minutes of a neighbor's repeated crash
//	K27  W  a value that one datacenter had first enters another only through spec.between, in any order, and
//	        not once the first has withdrawn it, whatever was pushed along with it
//	K28  W  nor while the nodes of the first show three crashes or lack their data, also after a rename
//	K29  W  Jobs run one at a time, and succeed before a node's update and before the promotion
//	F1   W  in a Freeze, no first node gets new templates, unless a user has expedited the release
//	F2   W  in a Freeze of all progress, no further node does
//	F3   W  a frozen or failed push neither ends nor stops a release under way whose nodes can go back
//	F4      at rest, no Freeze keeps a node from the stable template, or from the one before
//	F5   W  a major upgrade begins in no StatefulSet that has a newer template
//	L1      the system settles, any reason to wait is true, every StatefulSet is held, and a down
//	        node that its new template would fix is restarted or waits for a user
//	L2      an abort ends any waiting release; a node's own fault never blocks its rollback,
//	        and a blocked rollback gives the user a next step
//	L3      at rest, the stored status is finished, waits for a stated time or a user's own pause, or
//	        tells a person, as it must if a node is down
//
// K8 (Weir never writes a template) holds by construction, because there is no such effect.
//
// # Exemptions
//
// Some checks have exceptions. For example, Kubernetes has no transaction over two objects, so a
// node may die between the last poll and the write that takes another node down. Each exception
// is named in exemptions_test.go, applies only while its reason lasts, and has a limit on the
// share of schedules that may use it. TestSchedules logs the counts and enforces the limits.
//
// # Planted defects
//
// TestMutants injects one defect at a time. The expected invariant must fail with it, and hold without it.
package sim
