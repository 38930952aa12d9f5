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
	// Pauses before a question is asked again, after an answer that says to wait.
	minWait, usualWait, maxWait = 10 * time.Second, 30 * time.Second, 10 * time.Minute
	// Pauses after an answer that is not clear, or none. Each is twice the one before.
	minAskPause, maxAskPause = 5 * time.Second, 5 * time.Minute
	// setupPace is how often is looked whether a question can be asked by now.
	setupPace = 10 * time.Second
	// asksAtOnce bounds the questions that one Channel is asked at a time, so that one that
	// hangs holds up no other. busyPace is how soon the rest tries again.
	asksAtOnce, busyPace = 4, time.Second
	// eventPace is how often an Event is repeated whose words stay the same: the API server
	// forgets them after an hour.
	eventPace = 30 * time.Minute
	// maxNote and maxWhy are the lengths that an Event and an Approval take.
	maxNote, maxWhy = 1000, 1000
)

// GateKey names a gate of a Rollout or CassandraRollout.
type GateKey struct {
	v1alpha1.Key
	Gate string
}

// AskedGates are the gates of a Rollout that other systems answer.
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

// Asker asks other systems about the gates that name their Channels, and makes Approvals of
// clear answers. Whatever else comes back approves nothing.
type Asker struct {
	// Cluster is its name for people.
	Cluster string
	// Cached reads Rollouts, Channels and namespaces; Live reads Secrets, in Namespace.
	Cached, Live client.Reader
	Writer       client.Writer
	Namespace    string
	// Open makes the system of a Channel from its Secret. The error is a Refusal.
	Open func(secret *corev1.Secret) (System, error)
	// Count counts answers by what became of them.
	Count func(result string)
	Now   func() time.Time

	mutex sync.Mutex
	asked map[GateKey]*asked
	// busy is how many questions each Channel is being asked.
	busy map[string]int
}

// asked is what the asker keeps of a gate. Two looks at one gate never run at the same time.
type asked struct {
	question string
	// isAnswered says that there is an Approval: what follows is the controller's.
	isAnswered bool
	// next is when to ask again. failures are the answers in a row that were not clear, and
	// since is when they began.
	next     time.Time
	failures int
	since    time.Time
	// version is that of the configuration that was last used. gone is set if its receiver has
	// answered 410 Gone.
	version string
	gone    *Refusal
	// note is the newest Event, and notedAt when it was written.
	note    string
	notedAt time.Time
}

// Reconcile asks about one gate, if it is time to.
func (a *Asker) Reconcile(ctx context.Context, key GateKey) (reconcile.Result, error) {
	rollout, err := readSubject(ctx, a.Cached, key.Key)
	if err != nil {
		return reconcile.Result{}, err
	}
	question, channel := questionOf(a.Cluster, rollout, key.Gate, a.Now())
	state := a.stateOf(key, question)
	if question == nil || state.isAnswered {
		return reconcile.Result{}, nil
	}
	if rest := state.next.Sub(a.Now()); rest > 0 {
		return reconcile.Result{RequeueAfter: rest}, nil
	}
	if !a.begin(channel) {
		return reconcile.Result{RequeueAfter: busyPace}, nil
	}
	defer a.end(channel)
	after, err := a.look(ctx, state, rollout, question, channel)
	state.next = a.Now().Add(after)
	return reconcile.Result{RequeueAfter: after}, err
}

// stateOf is what is kept of a gate: nothing when there is no question, and nothing of another
// question.
func (a *Asker) stateOf(key GateKey, question *Question) *asked {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if question == nil {
		delete(a.asked, key)
		return nil
	}
	if a.asked == nil {
		a.asked, a.busy = map[GateKey]*asked{}, map[string]int{}
	}
	if s := a.asked[key]; s == nil || s.question != question.ID {
		a.asked[key] = &asked{question: question.ID}
	}
	return a.asked[key]
}

// begin to ask a Channel, unless it has enough to answer.
func (a *Asker) begin(channel string) bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.busy[channel] >= asksAtOnce {
		return false
	}
	a.busy[channel]++
	return true
}

// end what was begun.
func (a *Asker) end(channel string) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.busy[channel]--; a.busy[channel] == 0 {
		delete(a.busy, channel)
	}
}

// look asks once, and says when to ask again.
func (a *Asker) look(ctx context.Context, state *asked, r *explain.Subject, question *Question, channel string) (time.Duration, error) {
	system, err := a.open(ctx, state, channel, r.Namespace)
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return setupPace, a.complain(ctx, state, r, question.Gate, channel, refusal.Message)
	}
	if err != nil {
		return setupPace, err
	}
	reply, err := system.Ask(ctx, question)
	if err == nil && reply.Action != "" {
		err = a.record(ctx, r, question, channel, reply)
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
		return pause, a.complain(ctx, state, r, question.Gate, channel, err.Error())
	}
	state.failures, state.since = 0, time.Time{}
	if state.isAnswered {
		a.Count(PressRecorded)
		return 0, nil
	}
	a.Count(PressAnswered)
	note := fmt.Sprintf("Channel %s says that gate %s has to wait%s", channel, question.Gate, words.Because(reply.Reason))
	return min(max(cmp.Or(reply.RetryAfter, usualWait), minWait), maxWait), a.note(ctx, state, r, corev1.EventTypeNormal, "ToldToWait", note)
}

// open finds the system of a Channel. The error is a Refusal where people can do something
// about it.
func (a *Asker) open(ctx context.Context, state *asked, name, namespace string) (System, error) {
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
	admits, err := admission(ctx, a.Cached, channel)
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

// record makes the Approval of a clear answer.
func (a *Asker) record(ctx context.Context, r *explain.Subject, question *Question, channel string, reply Reply) error {
	why := reply.Reason
	if reply.Action == v1alpha1.ActionReject && why == "" {
		why = "Channel " + channel + " gave no reason"
	}
	approval := approvalOf(pressOf(a.Cluster, channel, r, reply.Action, question.Gate), v1alpha1.ChannelApprover+channel, words.Clip(why, maxWhy))
	if err := create(ctx, a.Writer, a.Live, approval); err != nil {
		return fmt.Errorf("cannot record the answer %s: %w", reply.Action, err)
	}
	log.FromContext(ctx).Info("An answer was recorded", "channel", channel, "action", reply.Action,
		"kind", r.Kind, "rollout", question.Rollout, "release", question.Release, "gate", question.Gate, "approval", approval.Name)
	return nil
}

// complain says in an Event since when and why a gate has had no clear answer.
func (a *Asker) complain(ctx context.Context, state *asked, r *explain.Subject, gate, channel, why string) error {
	if state.since.IsZero() {
		state.since = a.Now()
	}
	log.FromContext(ctx).Info("A question has no clear answer", "channel", channel, "kind", r.Kind, "rollout", r.Namespace+"/"+r.Name, "gate", gate, "failures", state.failures)
	note := fmt.Sprintf("Gate %s has had no clear answer from Channel %s%s: %s", gate, channel, words.Since(state.since), why)
	return a.note(ctx, state, r, corev1.EventTypeWarning, "NoClearAnswer", note)
}

// note writes an Event, unless it says what the one before said. The recorder of client-go
// would keep the words of the first one.
func (a *Asker) note(ctx context.Context, state *asked, r *explain.Subject, kind, reason, note string) error {
	note = words.Clip(note, maxNote)
	if state.note == note && a.Now().Before(state.notedAt.Add(eventPace)) {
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
