package configmaps

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Leave removes the stamp in memory from a typed workload that is losing its Rollout. If that would roll out
// unchecked content, it returns a warning instead. An admission policy then removes the stamp with the next push.
// The label weir.dev/config-seen stays for that policy, because an undo can bring a stamp back.
func (c Client) Leave(ctx context.Context, obj client.Object) (warning string) {
	w := workloadOf(obj)
	stamp := template.StampOf(w.template)
	if why := c.whyKeep(ctx, w, stamp); why != "" {
		return fmt.Sprintf("The pods keep using Weir's copies of ConfigMap %s, because %s. The next change of the pod template, such as a restart, gives them the originals",
			words.List(stamp.Names, 3), why)
	}
	template.SetStamp(w.template, template.Stamp{})
	return ""
}

// whyKeep returns why a stamp has to stay, or "".
func (c Client) whyKeep(ctx context.Context, w workload, stamp template.Stamp) string {
	switch seen := template.SeenOf(w.meta); {
	case stamp.Hash == "":
		return ""
	case w.isHeld:
		return "the workload stays held"
	case seen.Stamp == stamp.Hash && !isSeen(w.template, seen):
		return "" // A push that Weir has not stamped rolls out now, and needs the content that came with it.
	case !c.Enabled:
		return "Weir may not read the originals"
	}
	switch sources, err := template.ReadSources(ctx, c.Fence.Live, w.meta.Namespace, stamp.Names); {
	case err != nil:
		return "Weir " + err.Error()
	case sources.Hash(w.ref()) != stamp.Hash:
		return "the originals have content that was not released"
	default:
		return ""
	}
}
