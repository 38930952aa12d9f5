package conditions

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// maxWaitingFor is the maximum length of status.waitingFor.
const maxWaitingFor = 128

// WaitingFor returns status.waitingFor. Without a wait it describes a degraded service, for which kubectl has no column.
func WaitingFor(wait string, list []metav1.Condition) string {
	if c := Find(list, v1alpha1.ConditionDegraded); wait == "" && c.Status == metav1.ConditionTrue {
		wait = "recovery" + words.Because(c.Message)
	}
	return words.Clip(wait, maxWaitingFor)
}

// IsWaitShown reports whether status.waitingFor is up to date. A missing finding is not worth a status update.
func IsWaitShown(shown, wait string, list []metav1.Condition) bool {
	return shown == wait || shown == WaitingFor(wait, list)
}
