package rollout

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestLateEditJoinsNoRelease edits the ConfigMap long after a push that changed only the checksum. No gate has seen that content.
func TestLateEditJoinsNoRelease(t *testing.T) {
	t.Parallel()

	forDeployment(t, func(v *versioned) {
		v.byDefault("web")
		v.settle()
		v.push(setChecksum("two"))
		v.run(10 * time.Minute)

		v.edit("web", "untested")
		v.run(time.Minute)
		v.answer(v1alpha1.ActionApprove)
		v.run(time.Minute)
		v.want(v1alpha1.ReasonStable, "one one")
	})
}

// TestSecondEditSparesStable edits rejected content once more. Only the push has shown that it belongs to the version.
func TestSecondEditSparesStable(t *testing.T) {
	t.Parallel()

	forEachKind(t, func(v *versioned) {
		v.byDefault("settings")
		v.settle()
		v.pushContent("settings", "bad")
		v.run(5 * time.Minute)

		v.edit("settings", "worse")
		v.run(5 * time.Minute)
		v.answer(v1alpha1.ActionReject)
		v.losePods()
		v.want(v1alpha1.ReasonRolledBack, "one one")
	})
}

// TestChecksumsOfLabels changes all checksums and no content, as a chart does whose checksums cover its version label.
func TestChecksumsOfLabels(t *testing.T) {
	t.Parallel()

	forEachKind(t, func(v *versioned) {
		v.byDefault("web")
		v.settle()
		v.push(func(t *corev1.PodTemplateSpec) {
			t.Annotations["checksum/config"] = "two"
			t.Annotations["checksum/secret"] = "two"
		})
		v.run(time.Minute)
		v.wantLoss()

		// The Secret may have changed after all, and stable now has to live with it.
		v.answer(v1alpha1.ActionReject)
		v.run(time.Minute)
		v.wantLoss("Secret web")
	})
}
