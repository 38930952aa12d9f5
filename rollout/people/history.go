package people

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Annotations of a Channel's history ConfigMap.
const (
	// greetedAnnotation is the fingerprint of the outlet that was greeted.
	greetedAnnotation = "weir.dev/greeted"
	// goneAnnotation is the version of the configuration whose receiver has answered 410 Gone.
	goneAnnotation = "weir.dev/gone"
	// generationAnnotation is the Channel generation for which rollouts were last selected.
	generationAnnotation = "weir.dev/channel-generation"
)

// history lists the notifications sent to a Channel. It is a ConfigMap with one key per active rollout.
// Storing it in the rollout's status would conflict with the controller's writes.
type history struct{ *corev1.ConfigMap }

// loadHistory reads a Channel's history. The result is empty if the ConfigMap is missing or belongs to
// an earlier Channel of the same name.
func loadHistory(ctx context.Context, live client.Reader, namespace string, channel *v1alpha1.Channel) (history, error) {
	stored := &corev1.ConfigMap{}
	key := client.ObjectKey{Namespace: namespace, Name: "weir-channel-" + channel.Name}
	if err := live.Get(ctx, key, stored); client.IgnoreNotFound(err) != nil {
		return history{}, fmt.Errorf("cannot read the message history of Channel %q: %w", channel.Name, err)
	}
	owner := metav1.OwnerReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Channel", Name: channel.Name, UID: channel.UID}
	if len(stored.OwnerReferences) != 1 || stored.OwnerReferences[0] != owner {
		stored = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
			Namespace: key.Namespace, Name: key.Name, ResourceVersion: stored.ResourceVersion, OwnerReferences: []metav1.OwnerReference{owner},
		}}
	}
	return history{stored}, nil
}

// copy returns a deep copy with non-nil maps.
func (m history) copy() history {
	next := history{m.DeepCopy()}
	if next.Data == nil {
		next.Data = map[string]string{}
	}
	if next.Annotations == nil {
		next.Annotations = map[string]string{}
	}
	return next
}

// entry returns the entry for a rollout, or nil if it is missing or malformed.
func (m history) entry(uid types.UID) *entry {
	var t entry
	if json.Unmarshal([]byte(m.Data[string(uid)]), &t) != nil {
		return nil
	}
	return &t
}

// set stores the entry for a rollout. A nil entry deletes it.
func (m history) set(uid types.UID, t *entry) error {
	if t == nil {
		delete(m.Data, string(uid))
		return nil
	}
	text, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("cannot encode the message history of %s: %w", uid, err)
	}
	m.Data[string(uid)] = string(text)
	return nil
}

// isCurrent reports whether rollouts were last selected with the Channel's current spec.
func (m history) isCurrent(channel *v1alpha1.Channel) bool {
	return m.Annotations[generationAnnotation] == strconv.FormatInt(channel.Generation, 10)
}

// markCurrent records the Channel's generation for isCurrent.
func (m history) markCurrent(channel *v1alpha1.Channel) {
	m.Annotations[generationAnnotation] = strconv.FormatInt(channel.Generation, 10)
}

// store writes the ConfigMap. It fails if the ConfigMap has changed since it was read.
func (m history) store(ctx context.Context, writer client.Writer) error {
	write := func() error { return writer.Update(ctx, m.ConfigMap) }
	if m.ResourceVersion == "" {
		write = func() error { return writer.Create(ctx, m.ConfigMap) }
	}
	err := write()
	if apierrors.IsNotFound(err) { // The ConfigMap was deleted.
		m.ResourceVersion, m.UID = "", ""
		err = writer.Create(ctx, m.ConfigMap)
	}
	if err != nil {
		return fmt.Errorf("cannot store the message history in ConfigMap %q: %w", m.Name, err)
	}
	return nil
}
