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

// Annotations of the ConfigMap in which is kept what a Channel has been told.
const (
	// greetedAnnotation is the fingerprint of the outlet that was greeted.
	greetedAnnotation = "weir.dev/greeted"
	// goneAnnotation is the version of the configuration whose receiver has answered 410 Gone.
	goneAnnotation = "weir.dev/gone"
	// generationAnnotation is the generation of the Channel by which Rollouts were last
	// taken in.
	generationAnnotation = "weir.dev/channel-generation"
)

// memory is what a Channel has been told: a ConfigMap with one key for each Rollout that
// is not at rest. The status of the Rollout is no place for it, since such writes would
// collide with decisions.
type memory struct{ *corev1.ConfigMap }

// recall reads the memory of a Channel; an empty one when there is none, or that of
// another Channel of the name.
func recall(ctx context.Context, live client.Reader, namespace string, channel *v1alpha1.Channel) (memory, error) {
	stored := &corev1.ConfigMap{}
	key := client.ObjectKey{Namespace: namespace, Name: "weir-channel-" + channel.Name}
	if err := live.Get(ctx, key, stored); client.IgnoreNotFound(err) != nil {
		return memory{}, fmt.Errorf("cannot read the message history of Channel %q: %w", channel.Name, err)
	}
	owner := metav1.OwnerReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Channel", Name: channel.Name, UID: channel.UID}
	if len(stored.OwnerReferences) != 1 || stored.OwnerReferences[0] != owner {
		stored = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
			Namespace: key.Namespace, Name: key.Name, ResourceVersion: stored.ResourceVersion, OwnerReferences: []metav1.OwnerReference{owner},
		}}
	}
	return memory{stored}, nil
}

// copy is a memory to write into.
func (m memory) copy() memory {
	next := memory{m.DeepCopy()}
	if next.Data == nil {
		next.Data = map[string]string{}
	}
	if next.Annotations == nil {
		next.Annotations = map[string]string{}
	}
	return next
}

// told of a Rollout, nil for nothing. What cannot be read was not written by Weir.
func (m memory) told(uid types.UID) *told {
	var t told
	if json.Unmarshal([]byte(m.Data[string(uid)]), &t) != nil {
		return nil
	}
	return &t
}

// keep what was told of a Rollout; nil forgets it.
func (m memory) keep(uid types.UID, t *told) error {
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

// knows says whether the Rollouts that a Channel reaches were taken in by its spec as it is.
func (m memory) knows(channel *v1alpha1.Channel) bool {
	return m.Annotations[generationAnnotation] == strconv.FormatInt(channel.Generation, 10)
}

// takeIn notes that they are by now.
func (m memory) takeIn(channel *v1alpha1.Channel) {
	m.Annotations[generationAnnotation] = strconv.FormatInt(channel.Generation, 10)
}

// store writes the memory, against whoever has written it since.
func (m memory) store(ctx context.Context, writer client.Writer) error {
	write := func() error { return writer.Update(ctx, m.ConfigMap) }
	if m.ResourceVersion == "" {
		write = func() error { return writer.Create(ctx, m.ConfigMap) }
	}
	err := write()
	if apierrors.IsNotFound(err) { // Somebody has deleted it.
		m.ResourceVersion, m.UID = "", ""
		err = writer.Create(ctx, m.ConfigMap)
	}
	if err != nil {
		return fmt.Errorf("cannot store the message history in ConfigMap %q: %w", m.Name, err)
	}
	return nil
}
