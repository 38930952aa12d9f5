// Package sim runs the decision core against a simulated StatefulSet. It models the StatefulSet controller
// with and without maxUnavailable, the kubelet, both forms of the hold policy, users, an autoscaler and the
// reconciler. Package faults adds stale caches, crashes and late writes by former leaders.
//
// # Invariants
//
//	U1  no release is promoted unless a user has given or skipped each approval of its spec
//	U2  after a revert, no pod runs with the configuration of the reverted version
//	U3  only a failure, an abort or a revert makes Weir downgrade a pod that a step has updated, and a
//	    frozen push ends no release unless it goes back
//	U4  no Freeze holds the return to the previous stable version
//	U5  scaling neither takes the last stable pod nor blocks a release, and an event reports excess pods
//	U6  scaling, also to and from zero, leaves a version no more pods than its step allows, and makes none stable
//	U7  renaming the Rollout rolls out no version, and deleting it none that was waiting
//	R1  a restart reaches the stable pods, whatever another version waits for
//	R2  a failed version needs a retry, also with other restart marks or informational labels
//	W1  a pod gets a new version only if a recorded step allows it, or if it cannot start without it;
//	    a newer push does not take back a step of all pods
//	W2  Weir deletes a ready pod only while all others are available, and no step takes down a ready pod
//	    while a stable one is unavailable
//	W3  during a step, a lost pod returns with the version that it had; without onFailure Hold, the step may update it again
//	W4  closing the hold is the first write of a rollback, no pod gets the failed template afterward,
//	    and a pod that Weir deletes returns as stable
//	W5  a release restarts each pod once, and a former leader deletes no pod
//	G1  a step ends only when its pods were available and its gates have passed, and only a release
//	    makes a version stable
//	G2  a good version does not fail
//	G3  at rest, no release that has an analysis lets a failing version serve, whatever it waits for
//	H1  with onFailure Hold, only an abort or a revert rolls pods back
//	F1  no release begins in a Freeze or without a slot, unless it is expedited
//	F2  no release updates another pod in a Freeze of all progress, unless it is expedited
//	F4  Weir updates a share of the pods only with the approvals that the class requires for it
//	C1  no template is released, queued or rolled out before its ConfigMaps are versioned, and nothing
//	    else waits for that, such as a rollback
//	P1  at rest, a service without pods is reported as down, one that lacks most as degraded, and a whole one as neither
//	P2  each outage has a Warning event, unless the service has not recovered from the last
//	M1  no message speaks of Deployments or of traffic
//	L1  the system settles, and what it then reports or waits for is true
//	L6  at rest, the stored status is current, and tells a person unless the release is over or users have paused it
//
// Package chain has the invariants N1 to N7 of spec.releaseAfter.
//
// Some checks have exceptions, which exemptions_test.go names and limits. TestMutants plants one defect at
// a time, and expects its invariant to fail. Each file in testdata tells one story, and runs as a test.
package sim
