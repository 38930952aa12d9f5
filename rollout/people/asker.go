package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// The bounds and default of the delay after a "wait" answer.
	minWait, defaultWait, maxWait = 10 * time.Second, 30 * time.Second, 10 * time.Minute
	// The bounds of the exponential backoff after a failed request or an invalid answer.
	minAskPause, maxAskPause = 5 * time.Second, 5 * time.Minute
	// setupInterval is the retry interval for a Channel that cannot be opened.
	setupInterval = 10 * time.Second
	// maxRequests limits concurrent requests per Channel, so that a hanging Channel does not block
	// others. Excess requests are retried after busyInterval.
	maxRequests, busyInterval = 4, time.Second
	// eventInterval is how often an unchanged Event is repeated. The API server deletes Events after an hour.
	eventInterval = 30 * time.Minute
	// maxNote and maxWhy limit the length of an Event's note and an Approval's reason.
	maxNote, maxWhy = 1000, 1000
)

// GateKey names a gate of a Rollout or CassandraRollout.
type GateKey struct {
	v1alpha1.Key
	Gate string
}

// AskedGates returns the gates of r that external systems approve.
func AskedGates(r *explain.Subject) []GateKey {
	owner := v1alpha1.Key{Kind: r.Kind, NamespacedName: types.NamespacedName{Namespace: r.Namespace, Name: r.Name}}
	var keys []GateKey
	for _, gate := range r.Approvals {
		if gate.ChannelRef != nil {
			keys = append(keys, GateKey{owner, gate.Name})
		}
	}
	return keys
}

// Asker sends approval requests to external systems for gates with a channelRef. It creates an Approval
// only for a valid "allow" or "deny" answer.
type Asker struct {
	// Cluster is the cluster's display name.
	Cluster string
	// Cached reads Rollouts, Channels and namespaces; Live reads Secrets, in Namespace.
	Cached, Live client.Reader
	Writer       client.Writer
	Namespace    string
	// Classes reads RolloutClasses from a cache. If it is nil, classes are ignored.
	Classes client.Reader
	// Open returns the System for a Channel's Secret. Any error is a Refusal.
	Open func(secret *corev1.Secret) (System, error)
	// Count is called with the result of each request.
	Count func(result string)
	Now   func() time.Time

	mutex sync.Mutex
	gates map[GateKey]*gateState
	// busy counts the requests in flight per Channel.
	busy map[string]int
}

// gateState is the Asker's state for one gate. A gate is never reconciled concurrently.
type gateState struct {
	request string
	// isAnswered is true once the Approval exists.
	isAnswered bool
	// next is the time of the next request. failures counts consecutive failures, and since is when they began.
	next     time.Time
	failures int
	since    time.Time
	// version identifies the configuration last used. gone is set if its receiver answered 410 Gone.
	version string
	gone    *Refusal
	// note is the newest Event, and notedAt when it was written.
	note    string
	notedAt time.Time
}

// Reconcile sends the approval request for one gate, if it is due.
func (a *Asker) Reconcile(ctx context.Context, key GateKey) (reconcile.Result, error) {
	rollout, err := readSubject(ctx, a.Cached, a.Classes, key.Key)
	if err != nil {
		return reconcile.Result{}, err
	}
	request, channel := requestOf(a.Cluster, rollout, key.Gate, a.Now())
	state := a.stateOf(key, request)
	if request == nil || state.isAnswered {
		return reconcile.Result{}, nil
	}
	if rest := state.next.Sub(a.Now()); rest > 0 {
		return reconcile.Result{RequeueAfter: rest}, nil
	}
	if !a.acquire(channel) {
		return reconcile.Result{RequeueAfter: busyInterval}, nil
	}
	defer a.release(channel)
	after, err := a.poll(ctx, state, rollout, request, channel)
	state.next = a.Now().Add(after)
	return reconcile.Result{RequeueAfter: after}, err
}

// stateOf returns the state of a gate, and resets it if the request has changed. If request is nil, it
// deletes the state and returns nil.
func (a *Asker) stateOf(key GateKey, request *ApprovalRequest) *gateState {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if request == nil {
		delete(a.gates, key)
		return nil
	}
	if a.gates == nil {
		a.gates, a.busy = map[GateKey]*gateState{}, map[string]int{}
	}
	if s := a.gates[key]; s == nil || s.request != request.ID {
		a.gates[key] = &gateState{request: request.ID}
	}
	return a.gates[key]
}

// acquire takes one of a Channel's request slots, and reports whether one was free.
func (a *Asker) acquire(channel string) bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.busy[channel] >= maxRequests {
		return false
	}
	a.busy[channel]++
	return true
}

// release frees the slot that acquire took.
func (a *Asker) release(channel string) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.busy[channel]--; a.busy[channel] == 0 {
		delete(a.busy, channel)
	}
}

// poll sends the request once, and returns the delay until the next attempt.
func (a *Asker) poll(ctx context.Context, state *gateState, r *explain.Subject, request *ApprovalRequest, channel string) (time.Duration, error) {
	system, err := a.open(ctx, state, channel, r.Namespace)
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return setupInterval, a.warn(ctx, state, r, request.Gate, channel, refusal.Message)
	}
	if err != nil {
		return setupInterval, err
	}
	reply, err := system.Ask(ctx, request)
	if err == nil && reply.Action != "" {
		err = a.record(ctx, r, request, channel, reply)
		state.isAnswered = err == nil
	}
	if err != nil {
		a.Count(PressFailed)
		state.failures++
		pause := min(minAskPause<<min(state.failures-1, 10), maxAskPause)
		if refusal, ok := errors.AsType[*Refusal](err); ok {
			if pause = refusal.pause(pause); refusal.Reason == ReasonGone {
				state.gone = refusal
			}
		}
		return pause, a.warn(ctx, state, r, request.Gate, channel, err.Error())
	}
	state.failures, state.since = 0, time.Time{}
	if state.isAnswered {
		a.Count(PressRecorded)
		return 0, nil
	}
	a.Count(PressAnswered)
	note := fmt.Sprintf("Channel %s says that gate %s has to wait%s", channel, request.Gate, words.Because(reply.Reason))
	return min(max(cmp.Or(reply.RetryAfter, defaultWait), minWait), maxWait), a.note(ctx, state, r, corev1.EventTypeNormal, "ToldToWait", note)
}

// open returns the System for a Channel. Errors that users can fix are Refusals.
func (a *Asker) open(ctx context.Context, state *gateState, name, namespace string) (System, error) {
	channel := &v1alpha1.Channel{}
	switch err := a.Cached.Get(ctx, client.ObjectKey{Name: name}, channel); {
	case apierrors.IsNotFound(err):
		return nil, &Refusal{Reason: "NoChannel", Message: "there is no such Channel: create it, or correct channelRef"}
	case err != nil:
		return nil, fmt.Errorf("cannot read Channel %q: %w", name, err)
	}
	if channel.Spec.Type != v1alpha1.ChannelWebhook {
		return nil, &Refusal{Reason: "NoSystem", Message: fmt.Sprintf("it is of type %s: channelRef needs a Channel of type %s", channel.Spec.Type, v1alpha1.ChannelWebhook)}
	}
	admits, err := namespaceFilter(ctx, a.Cached, channel)
	if err != nil {
		return nil, err
	}
	if !admits(namespace) {
		return nil, &Refusal{Reason: "NotAdmitted", Message: fmt.Sprintf("its namespaceSelector does not select namespace %s", namespace)}
	}
	if ready := meta.FindStatusCondition(channel.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Reason == ReasonGone {
		return nil, &Refusal{Reason: ready.Reason, Message: ready.Message}
	}
	secret, err := secretOf(ctx, a.Live, a.Namespace, channel)
	if err != nil {
		return nil, err
	}
	if version := versionOf(channel, secret); state.version != version {
		state.version, state.gone = version, nil
	}
	if state.gone != nil {
		return nil, state.gone
	}
	return a.Open(secret)
}

// record creates the Approval for a reply.
func (a *Asker) record(ctx context.Context, r *explain.Subject, request *ApprovalRequest, channel string, reply Reply) error {
	why := reply.Reason
	if reply.Action == v1alpha1.ActionReject && why == "" {
		why = "Channel " + channel + " gave no reason"
	}
	approval := approvalOf(pressOf(a.Cluster, channel, r, reply.Action, request.Gate), v1alpha1.ChannelApprover+channel, words.Clip(why, maxWhy))
	if err := create(ctx, a.Writer, a.Live, approval); err != nil {
		return fmt.Errorf("cannot record the answer %s: %w", reply.Action, err)
	}
	log.FromContext(ctx).Info("An answer was recorded", "channel", channel, "action", reply.Action,
		"kind", r.Kind, "rollout", request.Rollout, "release", request.Release, "gate", request.Gate, "approval", approval.Name)
	return nil
}

// warn emits an Event that explains why a gate has had no valid answer, and for how long.
func (a *Asker) warn(ctx context.Context, state *gateState, r *explain.Subject, gate, channel, why string) error {
	if state.since.IsZero() {
		state.since = a.Now()
	}
	log.FromContext(ctx).Info("An approval request has no clear answer", "channel", channel, "kind", r.Kind, "rollout", r.Namespace+"/"+r.Name, "gate", gate, "failures", state.failures)
	note := fmt.Sprintf("Gate %s has had no clear answer from Channel %s%s: %s", gate, channel, words.Since(state.since), why)
	return a.note(ctx, state, r, corev1.EventTypeWarning, "NoClearAnswer", note)
}

// note creates an Event unless it repeats a recent one. It avoids client-go's recorder, which would keep
// the first message of a series.
func (a *Asker) note(ctx context.Context, state *gateState, r *explain.Subject, kind, reason, note string) error {
	note = words.Clip(note, maxNote)
	if state.note == note && a.Now().Before(state.notedAt.Add(eventInterval)) {
		return nil
	}
	event := &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, GenerateName: r.Name + "-"},
		EventTime:  metav1.NewMicroTime(a.Now()), Type: kind, Reason: reason, Action: "Ask", Note: note,
		ReportingController: "weir-server", ReportingInstance: "weir-server",
		Regarding: corev1.ObjectReference{
			APIVersion: v1alpha1.GroupVersion.String(), Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, UID: r.UID,
		},
	}
	if err := a.Writer.Create(ctx, event); err != nil {
		return fmt.Errorf("cannot write an Event: %w", err)
	}
	state.note, state.notedAt = note, a.Now()
	return nil
}
