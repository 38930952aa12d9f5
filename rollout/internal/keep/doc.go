// Package keep keeps the configuration that belongs to a version with it.
//
// A template with a checksum of its ConfigMap, or with a hash in that name, already stands for one content. So the
// template is never changed, and keeping starts no release. Weir copies the content, and records it for the revision
// in the namespace's [v1alpha1.ConfigIndex]. The policy weir-config-kept reads that, and points new pods at the copies.
// It works while Weir is down, and for a stable version that has never been through a release.
//
//	keep.go    the requests of one sync
//	plan.go    which content belongs to which revision
//	loss.go    what the stable version has lost nevertheless
//	pods.go    the running pods, which no policy can change
//	copies.go  the copies
//	index.go   the index
//	leave.go   the cleanup after a Rollout
//
// The user's own ConfigMap is called the source. For spec.versionedConfigMaps, see package configmaps.
package keep
