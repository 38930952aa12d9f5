// Package workload reads and writes a Rollout's Deployment or StatefulSet, with its revisions, pods and
// Jobs. It uses package services for the Services.
//
// Observe turns the objects into facts for package decide. Apply performs one effect: it reads the
// object live, checks the preconditions, and writes the change and the fencing token by
// compare-and-swap. This package makes no decisions.
//
// # Creating and handing over the canary
//
// During a release the Deployment is paused, so its controller scales but does not roll. Weir creates
// the canary ReplicaSet. Its pods have the workload's labels, so Services, disruption budgets and
// autoscalers see them. The ReplicaSet's own labels match no selector, so no Deployment adopts it. A
// non-controller owner reference lets it be garbage collected with the Deployment.
//
// On promotion, one write resumes the Deployment and sets the handover lock, the annotation
// weir.dev/handover. The Deployment controller copies the annotation to new ReplicaSets, and an
// admission policy rejects those, so the controller can adopt but not roll. Weir then labels the canary
// to match the selector, and removes the lock once the canary and its pods are adopted. A paused
// Deployment would scale the adopted ReplicaSet proportionally and delete tested pods.
//
// # StatefulSets
//
// A StatefulSet has its own snapshot and effects, which build on package statefulset. The inspection of
// pods, the facts in metadata and templates, and Jobs are the same for every kind of workload.
//
// # Templates
//
// Pod templates are compared and copied in unstructured form. Package template explains why, and what
// this requires of the caches.
package workload
