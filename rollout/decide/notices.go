package decide

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// recordNotices records the verdict's notices, with an event for each new subject. It updates the message
// of a known subject only if the status changes anyway.
func (d *draft) recordNotices() {
	if d.verdict == nil || !d.stage.GoesUp() {
		return
	}
	for _, n := range append(d.skewNotices(), d.verdict.Notices...) {
		n.Subject, n.Message = words.Sanitize(n.Subject, maxNotice), words.Sanitize(n.Message, maxNotice)
		known := d.st.Release.Notices
		switch i := slices.IndexFunc(known, func(k v1alpha1.Notice) bool { return k.Subject == n.Subject }); {
		case i < 0 && len(known) < maxNotices:
			d.edit().Release.Notices = append(slices.Clip(known), n)
			d.event(EventNormal, "Noticed", "Report", d.releaseTitle()+" differs from the stable version: "+n.Message)
		case i >= 0 && d.st != d.old:
			d.st.Release.Notices = slices.Clone(known)
			d.st.Release.Notices[i] = n
		}
	}
}

// withNotices appends the release's notices to its history message.
func (o *observation) withNotices(message string) string {
	for _, n := range o.st.Release.Notices {
		message = words.Join("; ", strings.TrimSuffix(message, "."), "noticed: "+n.Message)
	}
	return message
}
