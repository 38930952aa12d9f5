package parity

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

// These are the accepted differences between the two sides. Each is by design, and is listed in
// docs/reference/behavior.md.

// withoutMarks returns a template without the marks that name its versioned ConfigMaps, and without that of a
// restart. The pods' answers show whether those have had their effect.
func withoutMarks(template corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t := template.DeepCopy()
	delete(t.Labels, v1alpha1.ConfigLabel)
	delete(t.Annotations, v1alpha1.ConfigMapsAnnotation)
	delete(t.Annotations, restartMark)
	return t
}

// editIsReleased reports whether an edit of a versioned ConfigMap is a version of its own. Weir cannot tell it
// from half a push, unless the ConfigMap is a hook or has a checksum. Soon after another edit, the checksum may
// have come first.
func editIsReleased(s parity.Setup, config int) bool {
	const firstEdit = 2
	return s.Versioned && !s.Hook && (!s.Checksum || config > firstEdit)
}

// canaryServiceStays reports whether Weir may keep a Service, because nothing confirms that an ALB has dropped it.
func canaryServiceStays(s parity.Setup, object string) bool {
	return s.Traffic == parity.ByALB && strings.HasPrefix(object, "Service ") && strings.HasSuffix(object, "-canary")
}

// deletionKeepsStable reports whether a deleted Rollout may have restored the stable template. That lasts until
// the next sync.
func deletionKeepsStable(p *play) bool { return p.rolloutDeleted }

// leftAlone reports whether the team skips a write. Without MutatingAdmissionPolicy, its tool must not apply an
// unchanged route or Service with each sync, because that briefly takes Weir's split or pin away.
func leftAlone(w parity.Write) bool {
	return framework.PausedMode() && w.Unchanged && !w.IsRepeat && (w.Kind == parity.Route || w.Kind == parity.Service)
}

// cannotKeepConfig reports whether the stable version may lose its ConfigMap, provided that Weir says so. It then
// cannot start pods, or starts them with other content. Keeping it needs MutatingAdmissionPolicy.
func cannotKeepConfig() bool { return framework.PausedMode() }

// restartIsLost reports whether pods may keep an old Secret, because the team has aborted its restart.
func restartIsLost(p *play) bool { return p.restartAborted }

// restoreHoldsPush reports whether a version may count as rolled back, because a backup has it with the mark of the
// version before. Without MutatingAdmissionPolicy, that mark stays until Weir has seen the push.
func restoreHoldsPush(p *play) bool { return framework.PausedMode() && p.restoredAfterAbort }

// awaitsLostWrite reports whether a version waits because its change has not reached the API. The alert for that
// comes later than a script lasts.
func awaitsLostWrite(p *play, r *v1alpha1.Rollout) bool {
	w := r.Status.Wait.Predecessor
	return w != nil && w.State == v1alpha1.PredecessorNotPushed && !p.team.Whole()
}
