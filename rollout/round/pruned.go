package round

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// OutdatedCRD is the warning for an owner for which [Owners.IsPruned] is true.
const OutdatedCRD = "The API server drops fields of the status, so releases can stall: apply the CRDs of this version of Weir"

// prunedWrite is a status update that has lost fields, because the CRD is older than the controller.
type prunedWrite struct {
	// sent is the result of contentOf before the update. The other fields are from the response.
	sent, resourceVersion string
	seq                   int64
}

// contentOf encodes an owner's status without its fencing token, and returns a pointer to that token.
func contentOf(owner client.Object) (content string, seq *int64) {
	var status any
	switch o := owner.(type) {
	case *v1alpha1.Rollout:
		copied := o.Status
		copied.Record.Seq, status, seq = 0, &copied, &o.Status.Record.Seq
	case *v1alpha1.CassandraRollout:
		copied := o.Status
		copied.Record.Seq, status, seq = 0, &copied, &o.Status.Record.Seq
	default:
		return "", new(int64)
	}
	text, _ := json.Marshal(status) // The update reports such an error.
	// Invalid UTF-8 is sent as an escape, and comes back as the character.
	return strings.ReplaceAll(string(text), `\ufffd`, "\ufffd"), seq
}

// update writes a status. If the API server prunes it, every reconcile decides the same again. A repetition
// therefore keeps the fencing token, so that the object does not change and triggers no further reconcile.
func (o *Owners[T]) update(ctx context.Context, writer client.Client, owner T) error {
	name := client.ObjectKeyFromObject(owner)
	sent, seq := contentOf(owner)
	entry, _ := o.pruned.Load(name)
	last, wasPruned := entry.(prunedWrite)
	if wasPruned && last.sent == sent && last.resourceVersion == owner.GetResourceVersion() && *seq == last.seq+1 { // A larger step overtakes another token.
		*seq = last.seq
	}
	if err := writer.Status().Update(ctx, owner); err != nil {
		return fmt.Errorf("cannot record the decision: %w", err)
	}
	if stored, _ := contentOf(owner); stored == sent {
		o.pruned.Delete(name)
		return nil
	}
	if !wasPruned {
		log.FromContext(ctx).Error(nil, OutdatedCRD)
	}
	o.pruned.Store(name, prunedWrite{sent: sent, resourceVersion: owner.GetResourceVersion(), seq: *seq})
	return nil
}

// IsPruned reports whether the API server has dropped fields of the last status that was recorded for an owner.
func (o *Owners[T]) IsPruned(name types.NamespacedName) bool {
	_, ok := o.pruned.Load(name)
	return ok
}
