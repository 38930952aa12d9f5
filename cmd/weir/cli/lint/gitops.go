package lint

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// usualRelease covers a good release with the default steps and an analysis.
const usualRelease = 20 * time.Minute

// warnFunc reports a warning about a field of one object.
type warnFunc func(field, format string, args ...any)

// warnAbout returns a function that appends warnings about o to findings.
func warnAbout(o *Object, findings *[]Finding) warnFunc {
	return func(field, format string, args ...any) {
		*findings = append(*findings, Finding{File: o.File, Object: o.Kind + "/" + o.Name, Field: field, Message: fmt.Sprintf(format, args...), Warning: true})
	}
}

// A syncer is an object with which Argo CD or Flux applies manifests.
type syncer struct {
	*Object
	// target is the namespace of the manifests, or "" if that is unknown.
	target string
	// names are its own name and that of its Helm release.
	names []string
	// folders are its paths in Git, in the form of [folder].
	folders []string
	// declared are the Rollouts that the object itself mentions.
	declared []*syncedRollout
	// check warns of the settings that fight the releases of the given Rollouts.
	check func([]*syncedRollout, warnFunc)
}

// syncedRollout is what the checks need of a Rollout.
type syncedRollout struct {
	file, namespace, name string
	// release is the name of its Helm release, and folder is where its file is.
	release, folder string
	spec            v1alpha1.RolloutSpec
	classApprovals  []v1alpha1.ClassApproval
	// laterHook is applied after the Rollout, and waitingHook waits for its release. Either may be nil.
	laterHook, waitingHook *hook
	// failHook runs when a sync fails. It may be nil.
	failHook *hook
	// lacksSyncID is true if the files have the Rollout, and nothing sets its syncID.
	lacksSyncID bool
	// isAssumed is true if the files lack the Rollout.
	isAssumed bool
	// hasSyncer is true if a syncer matches more than its namespace.
	hasSyncer bool
}

func (r *syncedRollout) String() string {
	if r.name == "" {
		return "a Rollout"
	}
	return "Rollout " + r.name
}

func (r *syncedRollout) isReadyWhenPromoted() bool {
	return r.spec.ReadyWhen == v1alpha1.ReadyWhenPromoted
}

// gitOpsFindings warns of the settings of Argo CD and Flux that fight a release.
func gitOpsFindings(ctx context.Context, objects []Object, classes *Classes) (findings []Finding) {
	var syncers []*syncer
	ofKind := map[string]int{}
	argo, flux := &argoCD{}, fluxGates{}
	for i := range objects {
		o := &objects[i]
		argo.readSettings(o, warnAbout(o, &findings))
		flux.read(o)
		for _, s := range []*syncer{argo.application(o), flux.kustomization(o), flux.helmRelease(o)} {
			if s != nil {
				syncers = append(syncers, s)
				ofKind[s.Kind]++
			}
		}
	}
	if len(syncers) == 0 {
		return findings
	}
	rollouts := syncedRollouts(ctx, objects, classes, syncers)
	hasOurs := slices.ContainsFunc(objects, func(o Object) bool { return o.isOurs })
	for _, s := range syncers {
		if len(findings) > maxFindings || ctx.Err() != nil {
			break
		}
		warn := warnAbout(s.Object, &findings)
		switch own := s.choose(rollouts, ofKind[s.Kind] == 1); {
		case len(own) > 0:
			s.check(own, warn)
		case len(s.declared) > 0:
			s.check(s.declared, warn)
		case !hasOurs: // The user can mean nothing else.
			s.check([]*syncedRollout{{isAssumed: true}}, warn)
		}
	}
	return findings
}

// syncedRollouts returns the Rollouts among objects, with the defaults of their classes.
func syncedRollouts(ctx context.Context, objects []Object, classes *Classes, syncers []*syncer) (all []*syncedRollout) {
	hooks := hooksByFolder(objects)
	setsSyncID := slices.ContainsFunc(objects, maySetSyncID)
	for _, o := range objects {
		var r v1alpha1.Rollout
		if !o.isOurs || o.Kind != v1alpha1.KindRollout || ctx.Err() != nil || o.Decode(&r) != nil {
			continue
		}
		class := classes.Of(&r).Class
		synced := &syncedRollout{
			file: o.File, namespace: r.Namespace, name: r.Name, release: r.Labels["app.kubernetes.io/instance"],
			folder: folder(filepath.ToSlash(filepath.Dir(o.File))), spec: classes.Resolve(ctx, &r, class).Spec,
			lacksSyncID: r.Spec.SyncID == "" && !setsSyncID,
		}
		if class != nil {
			synced.classApprovals = class.Spec.Policy.Approvals
		}
		synced.findHooks(&r, hooks[filepath.Dir(o.File)])
		synced.hasSyncer = slices.ContainsFunc(syncers, func(s *syncer) bool { return s.matches(synced) })
		all = append(all, synced)
	}
	return all
}

// choose returns the Rollouts that s seems to apply. Only rendering its sources would prove that.
// The only syncer of its kind also gets the Rollouts that match no syncer.
func (s *syncer) choose(all []*syncedRollout, isOnly bool) (own []*syncedRollout) {
	for _, r := range all {
		// A chart in the namespace or the file of a Rollout is often a third party's.
		isChart := len(s.folders) == 0
		sharesNamespace := !isChart && s.target != "" && s.target == r.namespace
		isMeant := isOnly && mayEqual(s.target, r.namespace) && (isChart && s.File != r.file || !isChart && len(s.declared) == 0)
		if s.matches(r) || !r.hasSyncer && (sharesNamespace || isMeant) {
			own = append(own, r)
		}
	}
	return own
}

// matches reports whether s mentions r, or shares its name or folder.
func (s *syncer) matches(r *syncedRollout) bool {
	if slices.ContainsFunc(s.declared, r.is) {
		return true
	}
	return mayEqual(s.target, r.namespace) && (slices.Contains(s.names, r.name) || r.release != "" && slices.Contains(s.names, r.release) ||
		slices.ContainsFunc(s.folders, func(f string) bool { return strings.Contains(r.folder, f) }))
}

func (r *syncedRollout) is(other *syncedRollout) bool {
	return r.name == other.name && mayEqual(r.namespace, other.namespace)
}

// mayEqual reports whether two values are equal, or one is unknown.
func mayEqual(a, b string) bool { return a == b || a == "" || b == "" }

// folder returns a clean path that begins and ends with a slash.
func folder(name string) string { return strings.TrimSuffix(path.Clean("/"+name), "/") + "/" }
