package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/slack"
)

// AwaitMessage waits for a message that everybody can read and that contains a text. It returns the message.
func (s *Server) AwaitMessage(t testing.TB, text string) string {
	t.Helper()
	return s.AwaitReply(t, slack.Member{}, text)
}

// AwaitReply waits for a message that only one member can read and that contains a text. It returns the message.
func (s *Server) AwaitReply(t testing.TB, to slack.Member, text string) (message string) {
	t.Helper()
	framework.Eventually(t, framework.DefaultTimeout, fmt.Sprintf("a message with %q", text), func(context.Context) error {
		for _, m := range s.Chat.Messages() {
			if m.Only == to.ID && strings.Contains(m.Text, text) {
				message = m.Text
				return nil
			}
		}
		return s.describeChat()
	})
	return message
}

// AwaitButton waits until a message that contains a text has a button. It returns the button's value.
func (s *Server) AwaitButton(t testing.TB, text, label string) (value string) {
	t.Helper()
	framework.Eventually(t, framework.DefaultTimeout, fmt.Sprintf("a message with %q and the button %q", text, label), func(context.Context) error {
		if value = s.Chat.Value(text, label); value == "" {
			return s.describeChat()
		}
		return nil
	})
	return value
}

// Press waits for a button and presses it until the server acknowledges the press.
func (s *Server) Press(t testing.TB, by slack.Member, text, label string) {
	t.Helper()
	value := s.AwaitButton(t, text, label)
	UntilAcknowledged(t, func() error {
		if s.Chat.Value(text, label) != value { // An earlier press has counted, and the button is gone.
			return s.Chat.Forge(by, value)
		}
		return s.Chat.Press(by, text, label)
	})
}

// UntilAcknowledged retries a button press until it is acknowledged, as a user would. The server gives
// up on a press if the API server takes two seconds.
func UntilAcknowledged(t testing.TB, press func() error) {
	t.Helper()
	framework.Eventually(t, framework.DefaultTimeout, "the press to be acknowledged", func(context.Context) error { return press() })
}

func (s *Server) describeChat() error {
	return fmt.Errorf("the chat shows %+v, and has refused %q", s.Chat.Messages(), s.Chat.Refused())
}
