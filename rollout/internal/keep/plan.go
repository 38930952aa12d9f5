package keep

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

const (
	// overtakeTime is how far the objects of one apply can be apart.
	overtakeTime = 2 * time.Second
	// pushTime is how far the objects of one push can be apart, and phasedPushTime is the same with hooks or waves.
	pushTime       = time.Minute
	phasedPushTime = time.Hour
)

// Version is a revision whose template is known.
type Version struct {
	template.Usage
	// Owner is [v1alpha1.KeptRevision.Owner].
	Owner   types.UID
	HasPods bool
}

// Workload is what a sync needs to know about a workload.
type Workload struct {
	Ref v1alpha1.WorkloadReference
	UID types.UID
	// Target is the revision of the workload's template. Stable is empty before the first one is available.
	Target, Stable string
	// Previous is the revision that the stable one has replaced. An undo needs its content.
	Previous string
	// Versions has Target, and all revisions with pods.
	Versions map[string]Version
	// IsRolledBack is true if Target has failed.
	IsRolledBack bool
	// RestartRequest changes when a user asks Weir to restart the stable pods.
	RestartRequest string
}

func (w *Workload) id() string { return w.Ref.Kind + "/" + w.Ref.Name }

// source is the state of a user's ConfigMap.
type source struct {
	// hash also has a value if the ConfigMap is missing.
	hash      string
	isMissing bool
	// isPhased is true if a hook or a sync wave applies it before the workload.
	isPhased bool
	// since is when this process first read this content.
	since time.Time
}

// planner decides which content belongs to which revision. It makes no requests.
type planner struct {
	*Workload
	// shared is spec.sharedConfig.
	shared []string
	// hasVersioned is true if the Rollout has spec.versionedConfigMaps.
	hasVersioned bool
	// old is what the index has.
	old     map[string]v1alpha1.KeptRevision
	sources map[string]source
	// pushedAt is when this process first saw Target, or zero if the index had it already.
	pushedAt, now time.Time
	// isRestart is true if a user has just asked for a restart, which is meant to apply an edit.
	isRestart bool

	// wakeAt is when the plan changes by itself, or zero.
	wakeAt time.Time
}

// names returns the ConfigMaps to keep for a version.
func (p *planner) names(v Version) []string {
	return slices.DeleteFunc(v.VersionConfigMaps(), func(name string) bool { return template.IsListed(p.shared, name) })
}

// plan returns the revisions that the index should have, as if all copies could be made.
func (p *planner) plan() map[string]v1alpha1.KeptRevision {
	planned := map[string]v1alpha1.KeptRevision{}

	// The others compare the sources with the content of the newest push.
	target := p.planRevision(p.Target, v1alpha1.KeptRevision{})
	planned[p.Target] = target
	for revision := range p.Versions {
		if revision != p.Target {
			planned[revision] = p.planRevision(revision, target)
		}
	}

	for _, revision := range []string{p.Stable, p.Previous} {
		if _, isPlanned := planned[revision]; !isPlanned {
			planned[revision] = p.retain(revision, planned[p.Stable])
		}
	}

	maps.DeleteFunc(planned, func(_ string, r v1alpha1.KeptRevision) bool { return len(r.ConfigMaps) == 0 })

	return planned
}

func (p *planner) planRevision(revision string, target v1alpha1.KeptRevision) v1alpha1.KeptRevision {
	v := p.Versions[revision]
	planned := v1alpha1.KeptRevision{Owner: v.Owner, Checksum: v.Checksum(), ConfigMaps: map[string]v1alpha1.KeptConfigMap{}}

	for _, name := range p.names(v) {
		kept := p.content(revision, name, target)
		if kept == (v1alpha1.KeptConfigMap{}) {
			continue
		}

		kept.UseCopy = kept.ReplacedBy != "" || v.Owns(p.Ref.Name, name)
		planned.ConfigMaps[name] = kept
	}

	return planned
}

// content returns a revision's content of a ConfigMap. It has no hash if that is unknown.
func (p *planner) content(revision, name string, target v1alpha1.KeptRevision) v1alpha1.KeptConfigMap {
	v, s := p.Versions[revision], p.sources[name]
	kept := p.recorded(revision, name)
	current := v1alpha1.KeptConfigMap{Hash: s.hash}
	replaced := v1alpha1.KeptConfigMap{Hash: kept.Hash, ReplacedBy: s.hash}

	switch {
	case kept.ReplacedBy == s.hash, kept.Hash == "" && s.isMissing:
		return kept
	case kept.Hash == "" && p.isSourceOf(v, name):
		return current
	case kept.Hash == "": // If only the template is reverted, this content must not pass for the version's.
		return replaced
	case kept.Hash == s.hash:
		return current
	case s.isMissing && revision == p.Target: // A Helm hook deletes a ConfigMap before it creates the next.
		return kept
	case s.isMissing:
		return replaced
	case revision == p.Target && revision != p.Stable && p.isOfOtherVersion(v, name):
		return replaced
	case p.takesEdit(revision, name):
		return current
	case target.Checksum != v.Checksum() && target.ConfigMaps[name].Hash == s.hash:
		return replaced
	default:
		return kept
	}
}

// recorded returns what the index has for a revision, or else for another one whose template stands for the same content.
func (p *planner) recorded(revision, name string) v1alpha1.KeptConfigMap {
	checksum := p.Versions[revision].Checksum()

	for _, other := range slices.Concat([]string{revision, p.Stable}, slices.Sorted(maps.Keys(p.old))) {
		kept, ok := p.old[other].ConfigMaps[name]
		if ok && (p.old[other].Checksum == checksum || template.HasHashedName(name)) {
			return kept
		}
	}

	return v1alpha1.KeptConfigMap{}
}

// isSourceOf reports whether a source has the content of a version, as far as the templates show.
func (p *planner) isSourceOf(v Version, name string) bool {
	target := p.Versions[p.Target]
	isLeftAlone := template.HasHashedName(name) || !target.Uses(template.KindConfigMap, name)

	return isLeftAlone || v.Checksum() == target.Checksum()
}

// isOfOtherVersion reports whether a source has the content of a template with other checksums. An undo leaves it so.
func (p *planner) isOfOtherVersion(v Version, name string) bool {
	for _, other := range p.old {
		if other.Checksum != v.Checksum() && other.ConfigMaps[name].Hash == p.sources[name].hash {
			return true
		}
	}

	return false
}

// takesEdit reports whether a revision takes the edited content of a source.
func (p *planner) takesEdit(revision, name string) bool {
	v, s := p.Versions[revision], p.sources[name]
	_, isRecorded := p.old[revision]

	switch {
	case revision == p.Target && !isRecorded:
		return true
	case revision == p.Target && revision != p.Stable && p.completesPush(name):
		return true
	case p.isRestart && v.Checksum() == p.Versions[p.Target].Checksum():
		return true
	case v.Owns(p.Ref.Name, name):
		return false
	case p.old[revision].ConfigMaps[name].ReplacedBy != "": // A push has shown that it belongs to the version.
		return false
	case s.isPhased:
		return p.hasPassed(s.since.Add(phasedPushTime))
	default: // No checksum has changed with it, so it is for all versions.
		return p.hasPassed(s.since.Add(pushTime))
	}
}

// completesPush reports whether an edit belongs to the push of the unreleased template.
func (p *planner) completesPush(name string) bool {
	v, s := p.Versions[p.Target], p.sources[name]
	stable := p.old[p.Stable]
	hasStableContent := p.old[p.Target].ConfigMaps[name].Hash == stable.ConfigMaps[name].Hash

	mayBeShared := hasStableContent && !v.Owns(p.Ref.Name, name)
	isLate := s.since.Sub(p.pushedAt) > pushTime

	switch {
	case mayBeShared && isLate:
		return false
	case !v.HasPods:
		return true // Nothing has been tested yet, or a retry will test it.
	case isLate, s.isPhased:
		return false // The gates have seen other content, and this may be the first half of the next push.
	}

	// The template has overtaken its content, unless the next template is about to arrive.
	return hasStableContent && v.Checksum() != stable.Checksum && p.hasPassed(s.since.Add(overtakeTime))
}

// retain returns the entry of a revision whose template is not at hand. It takes the shared edits that stable has taken.
func (p *planner) retain(revision string, stable v1alpha1.KeptRevision) v1alpha1.KeptRevision {
	retained := p.old[revision]
	retained.ConfigMaps = maps.Clone(retained.ConfigMaps)

	for name, kept := range retained.ConfigMaps {
		now, isUsed := stable.ConfigMaps[name]
		if template.IsListed(p.shared, name) {
			delete(retained.ConfigMaps, name)
		} else if isUsed && !kept.UseCopy && kept.Hash == p.old[p.Stable].ConfigMaps[name].Hash {
			retained.ConfigMaps[name] = v1alpha1.KeptConfigMap{Hash: now.Hash}
		}
	}

	return retained
}

// awaitsContent reports whether a new template may have overtaken its ConfigMaps, as with kubectl apply of a folder.
func (p *planner) awaitsContent(planned map[string]v1alpha1.KeptRevision) bool {
	if p.Target == p.Stable || p.Stable == "" {
		return false
	}

	v, target, stable := p.Versions[p.Target], planned[p.Target], planned[p.Stable]
	lacksOne := slices.ContainsFunc(p.names(v), func(name string) bool {
		return target.ConfigMaps[name].Hash == "" && v.Needs(template.KindConfigMap, name)
	})
	isOnlyChecksumNew := len(target.ConfigMaps) > 0 && target.Checksum != stable.Checksum &&
		maps.EqualFunc(target.ConfigMaps, stable.ConfigMaps, func(a, b v1alpha1.KeptConfigMap) bool { return a.Hash == b.Hash })

	return (lacksOne || isOnlyChecksumNew) && !p.hasPassed(p.pushedAt.Add(overtakeTime))
}

// hasPassed reports whether a time has come. Otherwise it asks for another sync then.
func (p *planner) hasPassed(t time.Time) bool {
	if !p.now.Before(t) {
		return true
	}

	p.wake(t)

	return false
}

func (p *planner) wake(t time.Time) {
	if p.wakeAt.IsZero() || t.Before(p.wakeAt) {
		p.wakeAt = t
	}
}
