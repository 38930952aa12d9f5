package server

import (
	"context"
	"encoding/base64"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/slack"
)

const (
	// AppChannel is the Channel that CreateAppChannel creates.
	AppChannel = "buttons"
	// AppRoom is its ID in Slack.
	AppRoom = "C0000001"
	// SigningKey signs the requests of webhook Channels.
	SigningKey = "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk"
)

// The members of the workspace whom AppChannel links to the sandbox's users of the same names.
var (
	Alice = slack.Member{ID: "U00ALICE", Team: slack.Team}
	Bob   = slack.Member{ID: "U000BOB1", Team: slack.Team}
	Carol = slack.Member{ID: "U00CAROL", Team: slack.Team}
)

// EncodedSigningKey returns SigningKey in the form that a Secret holds.
func EncodedSigningKey() string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(SigningKey))
}

// CreateAppChannel invites the Slack app to AppRoom and creates AppChannel.
func (s *Server) CreateAppChannel(ctx context.Context) error {
	s.Chat.Invite(AppRoom)
	return s.createChannel(ctx, AppChannel, map[string]string{"token": slack.BotToken, "appToken": slack.SocketToken}, v1alpha1.ChannelSpec{
		Type: v1alpha1.ChannelSlack,
		Slack: &v1alpha1.SlackChannel{
			SecretRef: v1alpha1.SecretReference{Name: AppChannel}, Channel: AppRoom,
			Users: []v1alpha1.SlackUser{
				{ID: Alice.ID, Username: "alice", Groups: []string{"sre-leads"}},
				{ID: Bob.ID, Username: "bob", Groups: []string{"sre-leads"}},
				{ID: Carol.ID, Username: "carol", Groups: []string{"devs"}},
			},
		},
	})
}

// CreateChatChannel creates an incoming webhook in Slack, and a Channel of the same name that posts to it.
func (s *Server) CreateChatChannel(ctx context.Context, name string) error {
	return s.createChannel(ctx, name, map[string]string{"url": s.Chat.AddWebhook(name)}, v1alpha1.ChannelSpec{
		Type: v1alpha1.ChannelSlack, Slack: &v1alpha1.SlackChannel{SecretRef: v1alpha1.SecretReference{Name: name}},
	})
}

// CreateWebhookChannel creates a Channel that sends signed requests to a URL.
func (s *Server) CreateWebhookChannel(ctx context.Context, name, url string) error {
	return s.createChannel(ctx, name, map[string]string{"url": url, "secret": EncodedSigningKey()}, v1alpha1.ChannelSpec{
		Type: v1alpha1.ChannelWebhook, Webhook: &v1alpha1.WebhookChannel{SecretRef: v1alpha1.SecretReference{Name: name}},
	})
}

// createChannel creates a Secret and then a Channel, both with the same name.
func (s *Server) createChannel(ctx context.Context, name string, data map[string]string, spec v1alpha1.ChannelSpec) error {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: name}, StringData: data}
	if err := s.environment.Admin.Create(ctx, secret); err != nil {
		return fmt.Errorf("cannot create Secret %s: %w", name, err)
	}
	if err := s.environment.Admin.Create(ctx, &v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}); err != nil {
		return fmt.Errorf("cannot create Channel %s: %w", name, err)
	}
	return nil
}

// Notify returns the notifications of a Rollout that reports to the given Channels.
func Notify(channels ...string) []v1alpha1.Notification {
	all := make([]v1alpha1.Notification, len(channels))
	for i, name := range channels {
		all[i].ChannelRef.Name = name
	}
	return all
}
