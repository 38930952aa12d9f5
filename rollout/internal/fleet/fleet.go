// Package fleet reads the RolloutClasses and Freezes that apply to a namespace.
//
// A failed read forbids progress instead of returning an error, which would also delay a rollback.
package fleet

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// retryInterval is when to read the Freezes again after a failure.
	retryInterval = 10 * time.Second
	// maxReason is the maximum length of a Freeze's reason.
	maxReason = 256
)

// Class returns the class of a Rollout, or nil. If problem is not empty, the Rollout must not progress, and c
// is the class in its status, provided that it still exists. c must not be modified. isDeleted is true if the
// Rollout is left without a class because the one in its status is gone. Nothing else refers to a default class.
func Class(ctx context.Context, reader client.Reader, rollout *v1alpha1.Rollout) (c *v1alpha1.RolloutClass, problem string, isDeleted bool) {
	list := &v1alpha1.RolloutClassList{}
	if err := reader.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, "cannot list the RolloutClasses: " + err.Error(), false
	}
	name := rollout.Status.Class.Name
	recorded := class.Find(list.Items, name)
	labels, err := round.NamespaceLabels(ctx, reader, rollout.Namespace)
	if err != nil && (len(list.Items) > 0 || name != "") {
		return recorded, "the RolloutClass is unknown: " + err.Error(), false
	}
	choice := class.Of(rollout, labels, list.Items)
	if choice.Problem != "" {
		return recorded, choice.Problem, false
	}
	return choice.Class, "", choice.Class == nil && name != "" && recorded == nil
}

// Freezes returns what the Freezes forbid in a namespace at now. If it cannot read them, it returns an active
// Freeze and the error.
func Freezes(ctx context.Context, reader client.Reader, namespace string, now time.Time) (gate.Freezes, error) {
	return readFreezes(ctx, reader, namespace, nil, now)
}

// FreezesAndWindows is like [Freezes], but includes the windows of c, which may be nil.
func FreezesAndWindows(ctx context.Context, reader client.Reader, namespace string, c *v1alpha1.RolloutClass, now time.Time) gate.Freezes {
	freezes, _ := readFreezes(ctx, reader, namespace, c, now) // The active Freeze names the error.
	return freezes
}

func readFreezes(ctx context.Context, reader client.Reader, namespace string, c *v1alpha1.RolloutClass, now time.Time) (gate.Freezes, error) {
	list := &v1alpha1.FreezeList{}
	err := reader.List(ctx, list, client.UnsafeDisableDeepCopy)
	var labels map[string]string
	if err == nil && slices.ContainsFunc(list.Items, func(f v1alpha1.Freeze) bool { return f.Spec.NamespaceSelector != nil }) {
		labels, err = round.NamespaceLabels(ctx, reader, namespace)
	}
	if err != nil {
		unknown := &gate.Freeze{WaitingFor: "the Freezes to be readable", Reason: words.Clip(err.Error(), maxReason)}
		return gate.Freezes{NoStart: unknown, NoGrowth: unknown, Until: now.Add(retryInterval)}, fmt.Errorf("cannot tell which Freezes apply: %w", err)
	}
	return class.Frozen(list.Items, labels, c, now), nil
}
