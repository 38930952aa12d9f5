package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// How long the fields of status.release that say what it changes may be.
const (
	maxChange    = 512
	maxChangeRef = 256
)

// changeOf is what a release of the workload's template changes, as it is recorded.
func changeOf(t *Target) v1alpha1.ReleaseChange {
	return v1alpha1.ReleaseChange{
		Change:       words.Clip(words.Line(t.Change.Change), maxChange),
		OtherChanges: words.Clip(words.Line(t.Change.OtherChanges), maxChange),
		ChangeRef:    words.Clip(words.Line(t.Change.ChangeRef), maxChangeRef),
	}
}
