package people

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

const (
	// messagePace is the least time between two messages to a chat: Slack takes one a
	// second.
	messagePace = time.Second
	// passPace is the least time between two passes, each of which looks at all Rollouts.
	passPace = 200 * time.Millisecond
	// secretPace is how often a Secret is read again. There is no watch on Secrets.
	secretPace = time.Minute
	// pingPace is how long a system gets no request before it is pinged, so that the Channel
	// shows a dead receiver before a release needs it. A chat would show pings to people.
	pingPace = 5 * time.Minute
	// Pauses after a message that could not be sent.
	minPause, maxPause = 5 * time.Second, 30 * time.Second
)

// Sender tells Channels what there is to tell. Each of its passes sends one message at
// most, and then looks again at what is true.
type Sender struct {
	// Cluster is its name for people.
	Cluster string
	// Kinds are those that the server can read in this cluster.
	Kinds []explain.Kind
	// Cached reads the Kinds, Channels and namespaces; Live reads Secrets and ConfigMaps,
	// in Namespace.
	Cached, Live client.Reader
	Writer       client.Client
	Namespace    string
	// Open makes the outlet of a Channel from its Secret. The error is a Refusal.
	Open func(channel *v1alpha1.Channel, secret *corev1.Secret) (Outlet, error)
	// Count counts messages by what became of them.
	Count func(channel, result string)
	Now   func() time.Time
	// Buttons is written by those who listen for presses.
	Buttons *ButtonFaults

	mutex sync.Mutex
	lines map[string]*line
}

// line is what the sender keeps of one Channel between two passes. Two passes over one
// Channel never run at the same time.
type line struct {
	uid    types.UID
	memory *memory
	outlet Outlet
	// generation and secretUntil are what the outlet is good for.
	generation  int64
	secretUntil time.Time
	// version is that of the configuration from which the outlet was made.
	version string
	// idleUntil is when the next pass may begin, failures how many messages in a row
	// could not be sent.
	idleUntil time.Time
	failures  int
	// sentAt is when a message was last delivered.
	sentAt time.Time
}

// Reconcile makes one pass over a Channel.
func (s *Sender) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	channel := &v1alpha1.Channel{}
	switch err := s.Cached.Get(ctx, request.NamespacedName, channel); {
	case apierrors.IsNotFound(err):
		s.forget(request.Name)
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("cannot read Channel %q: %w", request.Name, err)
	}
	l := s.lineOf(channel)
	if rest := l.idleUntil.Sub(s.Now()); rest > 0 {
		return reconcile.Result{RequeueAfter: rest}, nil
	}
	l.idleUntil = s.Now().Add(passPace)
	after, err := s.pass(ctx, l, channel)
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		l.failures++
		pause := min(minPause<<min(l.failures-1, 10), maxPause)
		after = refusal.pause(pause)
		l.idleUntil = s.Now().Add(after)
		log.FromContext(ctx).Info("A message was not sent", "reason", refusal.Reason, "again", after.String())
		s.Count(channel.Name, refusal.Reason)
		err = s.report(ctx, channel, metav1.ConditionFalse, refusal.Reason, refusal.Message)
	}
	if err != nil {
		l.memory = nil // It may not be what is stored.
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: after}, nil
}

// lineOf is what is kept of a Channel.
func (s *Sender) lineOf(channel *v1alpha1.Channel) *line {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.lines == nil {
		s.lines = map[string]*line{}
	}
	if l := s.lines[channel.Name]; l == nil || l.uid != channel.UID {
		s.lines[channel.Name] = &line{uid: channel.UID}
	}
	return s.lines[channel.Name]
}

func (s *Sender) forget(channel string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	delete(s.lines, channel)
}

// pass sends what is most urgent, and says when to look again.
func (s *Sender) pass(ctx context.Context, l *line, channel *v1alpha1.Channel) (time.Duration, error) {
	if l.memory == nil {
		m, err := recall(ctx, s.Live, s.Namespace, channel)
		if err != nil {
			return 0, err
		}
		l.memory = &m
	}
	if err := s.open(ctx, l, channel); err != nil {
		return 0, err
	}
	if l.memory.Annotations[goneAnnotation] == l.version {
		return secretPace, nil
	}
	rollouts, err := reach(ctx, s.Cached, s.Kinds, channel)
	if err != nil {
		return 0, err
	}
	next := l.memory.copy()
	best, later, err := s.choose(channel, l.outlet, rollouts, next)
	if err != nil {
		return 0, err
	}
	_, isFeed := l.outlet.(Feed)
	needsPing := isFeed && best == nil && s.Now().Sub(l.sentAt) >= pingPace
	switch {
	case next.Annotations[greetedAnnotation] != l.outlet.Fingerprint(), needsPing:
		return messagePace, s.send(ctx, l, channel, next, func() error {
			if err := greet(ctx, l.outlet, s.Cluster, channel.Name, rollouts); err != nil {
				return err
			}
			next.Annotations[greetedAnnotation] = l.outlet.Fingerprint()
			return nil
		})
	case best != nil:
		return messagePace, s.send(ctx, l, channel, next, func() error {
			t, err := best.send(ctx, l.outlet, s.Now())
			if err != nil {
				return err
			}
			return next.keep(best.UID, t)
		})
	}
	// Buttons break and recover between messages. A message that failed stays in the status.
	if ready := meta.FindStatusCondition(channel.Status.Conditions, v1alpha1.ConditionReady); ready != nil && l.failures == 0 &&
		(ready.Status == metav1.ConditionTrue || ready.Reason == reasonButtonsFail) {
		err = s.reportDelivery(ctx, channel)
	}
	return later, errors.Join(err, s.keep(ctx, l, next))
}

// send a message, and store that it was sent: in this order, since to hear twice of a
// question is better than never.
func (s *Sender) send(ctx context.Context, l *line, channel *v1alpha1.Channel, next memory, message func() error) error {
	delete(next.Annotations, goneAnnotation)
	if err := message(); err != nil {
		if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Reason == ReasonGone {
			// The status is written first, because no later pass would write it.
			if err := s.report(ctx, channel, metav1.ConditionFalse, refusal.Reason, refusal.Message); err != nil {
				return err
			}
			next.Annotations[goneAnnotation] = l.version
			delete(next.Annotations, greetedAnnotation)
		}
		return errors.Join(s.keep(ctx, l, next), err)
	}
	l.failures, l.sentAt, l.idleUntil = 0, s.Now(), s.Now().Add(messagePace)
	s.Count(channel.Name, "Sent")
	if err := s.keep(ctx, l, next); err != nil {
		return err
	}
	return s.reportDelivery(ctx, channel)
}

// reportDelivery writes the status of a Channel whose last message was delivered.
func (s *Sender) reportDelivery(ctx context.Context, channel *v1alpha1.Channel) error {
	if fault := s.Buttons.of(channel.Spec.SecretName()); fault != "" {
		return s.report(ctx, channel, metav1.ConditionFalse, reasonButtonsFail, "Messages are delivered, but buttons do not work: "+fault)
	}
	taker := "chat"
	if channel.Spec.Type == v1alpha1.ChannelWebhook {
		taker = "system"
	}
	return s.report(ctx, channel, metav1.ConditionTrue, "Sent", "The "+taker+" accepted the last message.")
}

// open makes the outlet, or makes sure that the Secret still says the same.
func (s *Sender) open(ctx context.Context, l *line, channel *v1alpha1.Channel) error {
	if l.outlet != nil && l.generation == channel.Generation && s.Now().Before(l.secretUntil) {
		return nil
	}
	secret, err := secretOf(ctx, s.Live, s.Namespace, channel)
	if _, ok := errors.AsType[*Refusal](err); err != nil && !ok {
		return err
	}
	if err == nil {
		l.outlet, err = s.Open(channel, secret)
	}
	if err != nil {
		// When it is mended, a greeting shows that messages arrive again.
		l.outlet = nil
		next := l.memory.copy()
		delete(next.Annotations, greetedAnnotation)
		return errors.Join(s.keep(ctx, l, next), err)
	}
	l.generation, l.secretUntil, l.version = channel.Generation, s.Now().Add(secretPace), versionOf(channel, secret)
	return nil
}

// versionOf returns a text that changes with a Channel's spec and with its Secret.
func versionOf(channel *v1alpha1.Channel, secret *corev1.Secret) string {
	return fmt.Sprintf("%s/%d/%s", channel.UID, channel.Generation, secret.ResourceVersion)
}

// secretOf reads the Secret that says how to reach a Channel. The error is a Refusal if there
// is none.
func secretOf(ctx context.Context, live client.Reader, namespace string, channel *v1alpha1.Channel) (*corev1.Secret, error) {
	secret, name := &corev1.Secret{}, channel.Spec.SecretName()
	switch err := live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, secret); {
	case apierrors.IsNotFound(err):
		return nil, &Refusal{Reason: "NoSecret", Message: fmt.Sprintf("Secret %q does not exist in namespace %q: create it, or correct spec.%s.secretRef", name, namespace, strings.ToLower(channel.Spec.Type))}
	case err != nil:
		return nil, fmt.Errorf("cannot read Secret %q of Channel %q: %w", name, channel.Name, err)
	}
	return secret, nil
}

// choose reviews all Rollouts of a Channel. It gives the most urgent news, and how soon to
// choose again if nothing happens.
func (s *Sender) choose(channel *v1alpha1.Channel, outlet Outlet, rollouts []reported, next memory) (*candidate, time.Duration, error) {
	now, later, isKnown := s.Now(), secretPace, next.knows(channel)
	var best *candidate
	gone := maps.Clone(next.Data)
	for _, r := range rollouts {
		delete(gone, string(r.UID))
		before := next.told(r.UID)
		found := reviewNews(r.Subject, before, listener{events: r.events, isNew: !isKnown && before == nil}, now)
		if !found.later.IsZero() {
			later = min(later, found.later.Sub(now))
		}
		c := &candidate{Subject: r.Subject, cluster: s.Cluster, channel: channel.Name, before: before, review: found}
		if !c.isDue(outlet) {
			if err := next.keep(r.UID, found.told); err != nil {
				return nil, 0, err
			}
		} else if best == nil || c.compare(best) < 0 {
			best = c
		}
	}
	for uid := range gone {
		delete(next.Data, uid)
	}
	next.takeIn(channel)
	return best, later, nil
}

// keep stores the memory if it has changed.
func (s *Sender) keep(ctx context.Context, l *line, next memory) error {
	if maps.Equal(next.Data, l.memory.Data) && maps.Equal(next.Annotations, l.memory.Annotations) {
		return nil
	}
	if err := next.store(ctx, s.Writer); err != nil {
		return err
	}
	l.memory = &next
	return nil
}

// report says in the status whether messages arrive.
func (s *Sender) report(ctx context.Context, channel *v1alpha1.Channel, ready metav1.ConditionStatus, reason, message string) error {
	changed := channel.DeepCopy()
	changed.Status.ObservedGeneration = channel.Generation
	differs := meta.SetStatusCondition(&changed.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: ready, Reason: reason, Message: message, ObservedGeneration: channel.Generation,
	})
	if !differs && channel.Status.ObservedGeneration == channel.Generation {
		return nil
	}
	if err := s.Writer.Status().Patch(ctx, changed, client.MergeFrom(channel)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot write the status of Channel %q: %w", channel.Name, err)
	}
	return nil
}
