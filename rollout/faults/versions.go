package faults

// Version numbers the states of one kind of objects.
type Version uint32

// depth is the number of versions kept of each kind. A cache lags by at most depth-1.
const depth = 8

// Versions holds the recent states of all objects of one kind. The API server has the newest, and caches
// may have older ones. States are shallow copies, so never modify data that T points to.
type Versions[T any] struct {
	ring [depth]T
	head Version
}

// Live returns the newest state. The caller must not modify it.
func (v *Versions[T]) Live() *T { return &v.ring[v.head%depth] }

// Next adds a copy of the newest state, and returns it for the caller to modify.
func (v *Versions[T]) Next() *T {
	now := v.Live()
	v.head++
	v.ring[v.head%depth] = *now
	return v.Live()
}

// At returns the state at version, or the oldest state if that version is no longer kept.
func (v *Versions[T]) At(version Version) *T {
	if v.head-version >= depth {
		version = v.head - depth + 1
	}
	return &v.ring[version%depth]
}

// Head returns the newest version.
func (v *Versions[T]) Head() Version { return v.head }

// Kind identifies an object type by its index in the objects passed to [Environment.Begin].
type Kind int

// Owner is the kind in whose status the controller records its decisions.
const Owner Kind = 0

const maxKinds = 12

// View names a version of each kind.
type View [maxKinds]Version

// Cache is the cache of another controller, such as the StatefulSet controller.
type Cache struct {
	Kind    Kind
	Version *Version
}
