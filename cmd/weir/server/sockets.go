package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/people"
	"github.com/weir-dev/weir/rollout/people/slack"
)

const (
	// channelInterval is how often to check Channels for new Slack apps. secretInterval is how often a Secret is reread.
	channelInterval, secretInterval = 2 * time.Second, time.Minute
	// Backoff for reconnecting.
	minListenPause, maxListenPause = time.Second, 30 * time.Second
)

// sockets keeps a connection to each Slack app. It runs on every replica, which is safe because all
// replicas give a decision the same Approval name.
type sockets struct {
	cached, live client.Reader
	namespace    string
	// socket holds the settings that all connections share.
	socket slack.Socket
	open   map[string]*openSocket
}

// openSocket is the connection for one Secret.
type openSocket struct {
	token, appToken string
	checked         time.Time
	end             context.CancelFunc
}

// NeedLeaderElection returns false, because all replicas listen.
func (s *sockets) NeedLeaderElection() bool { return false }

// Start keeps the connections until the context ends.
func (s *sockets) Start(ctx context.Context) error {
	wait.NonSlidingUntilWithContext(ctx, func(ctx context.Context) {
		if err := s.sync(ctx); err != nil {
			log.FromContext(ctx).Error(err, "Cannot look for Slack apps, trying again")
		}
	}, channelInterval)
	return nil
}

// sync opens and closes connections to match the Channels and their Secrets.
func (s *sockets) sync(ctx context.Context) error {
	var list v1alpha1.ChannelList
	if err := s.cached.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list Channels: %w", err)
	}
	var names []string
	for i := range list.Items {
		// Only a Slack app has a channel ID.
		if c := list.Items[i].Spec.Slack; c != nil && c.Channel != "" && !slices.Contains(names, c.SecretRef.Name) {
			names = append(names, c.SecretRef.Name)
		}
	}
	for name := range s.open {
		if !slices.Contains(names, name) {
			s.disconnect(name)
		}
	}
	for _, name := range names {
		if err := s.listen(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// listen connects to the Slack app of the named Secret, unless a connection with the same tokens exists.
func (s *sockets) listen(ctx context.Context, name string) error {
	open := s.open[name]
	if open != nil && time.Since(open.checked) < secretInterval {
		return nil
	}
	secret := &corev1.Secret{}
	// The sender reports a Secret that is missing or forbidden. It must not stop the other apps.
	if err := s.live.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: name}, secret); client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
		return fmt.Errorf("cannot read Secret %q: %w", name, err)
	}
	token, appToken := string(secret.Data[slack.TokenKey]), string(secret.Data[slack.AppTokenKey])
	if open != nil && open.token == token && open.appToken == appToken {
		open.checked = time.Now()
		return nil
	}
	if open != nil {
		s.disconnect(name)
	}
	if token == "" || appToken == "" {
		return nil // The sender reports the missing token in the Channel's status.
	}
	ctx, end := context.WithCancel(ctx)
	s.open[name] = &openSocket{token: token, appToken: appToken, checked: time.Now(), end: end}
	socket := s.socket
	socket.Token, socket.AppToken, socket.Secret = token, appToken, name
	safe.Go(func() { keepListening(ctx, name, socket.Listen, socket.Faults.Delivered(name)) })
	return nil
}

// disconnect closes the connection for a Secret and clears its recorded error.
func (s *sockets) disconnect(name string) {
	s.open[name].end()
	delete(s.open, name)
	s.socket.Faults.Set(name, "")
}

// keepListening reconnects even after a permanent error, because the app's settings may be fixed in Slack.
// If Slack could not be reached, a delivered message ends the pause.
func keepListening(ctx context.Context, secret string, listen func(context.Context) error, delivered <-chan struct{}) {
	for backoff := minListenPause; ctx.Err() == nil; backoff = min(2*backoff, maxListenPause) {
		start := time.Now()
		err := safe.Call(func() error { return listen(ctx) })
		if time.Since(start) > maxListenPause { // It was connected.
			backoff = minListenPause
		}
		pause, wake := backoff, delivered
		if refusal, ok := errors.AsType[*people.Refusal](err); ok && refusal.Reason != people.ReasonUnreachable {
			pause, wake = max(pause, refusal.RetryAfter), nil
		}
		if err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Info("Cannot receive button presses from a Slack app", "secret", secret, "reason", err.Error(), "again", pause.String())
		}
		select {
		case <-ctx.Done():
		case <-wake:
		case <-time.After(pause):
		}
	}
}
