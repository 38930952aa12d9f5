package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// changeOf returns the workload's change description, clipped to fit the status.
func changeOf(t *Target) v1alpha1.ReleaseChange {
	return v1alpha1.ReleaseChange{
		Change:       words.Clip(words.Line(t.Change.Change), maxChange),
		OtherChanges: words.Clip(words.Line(t.Change.OtherChanges), maxChange),
		SharedConfig: words.Clip(t.Change.SharedConfig, maxChange),
		ChangeRef:    words.Clip(words.Line(t.Change.ChangeRef), maxChangeRef),
		Images:       t.Change.Images,
	}
}
