package conditions

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestStateOf(t *testing.T) {
	const day = 24 * time.Hour
	began := metav1.Unix(1e9, 0)
	for _, c := range []struct {
		stage      v1alpha1.Stage
		reason     v1alpha1.WaitReason
		age, until time.Duration
		want       string
	}{
		{v1alpha1.StageProgressing, v1alpha1.WaitApproval, day, 0, "WaitingForApproval"},
		{v1alpha1.StageAdopting, v1alpha1.WaitPaused, day, 0, "Paused"},
		{v1alpha1.StageProgressing, v1alpha1.WaitMissingData, 179 * time.Second, 0, "WaitingForEvidence"},
		{v1alpha1.StageProgressing, v1alpha1.WaitMissingData, 3 * time.Minute, 0, "Held"},
		{v1alpha1.StageProgressing, v1alpha1.WaitShare, time.Minute, 0, "WaitingForEvidence"},
		{v1alpha1.StageProgressing, v1alpha1.WaitShare, 15 * time.Minute, 0, "Held"},
		{v1alpha1.StageRollingBack, v1alpha1.WaitExposure, 119 * time.Second, 0, "RollingBack"},
		{v1alpha1.StageRollingBack, v1alpha1.WaitExposure, 2 * time.Minute, 0, "Held"},
		{v1alpha1.StagePromoting, v1alpha1.WaitPods, time.Hour, day, "Promoting"},
		{v1alpha1.StagePromoting, v1alpha1.WaitPods, day, day, "Held"},
		{v1alpha1.StageIdle, v1alpha1.WaitFirst, 15 * time.Minute, 0, "Held"},
		{v1alpha1.StageIdle, v1alpha1.WaitNothing, day, 0, "Stable"},
		{v1alpha1.StageProgressing, "OfALaterVersion", day, 0, "Releasing"},
	} {
		w := &v1alpha1.WaitStatus{Reason: c.reason, Since: &began, Until: &metav1.Time{Time: began.Add(c.until)}}
		if got := StateOf(c.stage, w, began.Add(c.age)); got != c.want {
			t.Errorf("%s in %s after %s: got %s, want %s", c.reason, c.stage, c.age, got, c.want)
		}
	}
}
