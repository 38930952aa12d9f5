package slack

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gorilla/websocket"
	"github.com/slack-go/slack"
	"github.com/slack-go/slack/socketmode"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/people"
)

const (
	// pressesAtOnce limits how many presses are handled concurrently. The rest wait in the socket.
	pressesAtOnce = 16
	// handshakeTimeout bounds the opening of a connection.
	handshakeTimeout = 10 * time.Second
	// maxEvent is the size of the largest message that is read from the connection.
	maxEvent = 1 << 20
	// maxReason is how long a reason may be, and maxTitle a title.
	maxReason, maxTitle = 1000, 24
)

// Socket receives the button presses of one Slack app over an outbound connection.
type Socket struct {
	// Client calls the API and Dial opens the WebSocket. Proxy and TLS should match Client. TLS may be nil.
	Client *http.Client
	TLS    *tls.Config
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy  func(*http.Request) (*url.URL, error)
	// Token and AppToken are the app's tokens. Secret names the Secret that holds them.
	Token, AppToken, Secret string
	Answerer                *people.Answerer
	// Faults records whether presses can be received.
	Faults *people.ButtonFaults
}

// listener is one connection of a Socket.
type listener struct {
	*Socket
	api    *slack.Client
	socket *socketmode.Client
	// team is the app's workspace, and enterprise its Enterprise organization, if any.
	team, enterprise string
}

// Listen handles presses until ctx is done or an attempt to connect fails. The caller decides when to try
// again, because the library would pause for up to five minutes.
func (s *Socket) Listen(ctx context.Context) error {
	err := s.listen(ctx)
	if err != nil && ctx.Err() == nil {
		s.noteFailure(err)
	}
	return refusalOf(err)
}

// noteFailure records why there is no connection.
func (s *Socket) noteFailure(err error) {
	remedy := "Weir keeps trying. If Slack is up, check that the server can reach slack.com and *.slack.com"
	if answer, ok := errors.AsType[slack.SlackErrorResponse](err); ok && !isOutage(answer) {
		remedy = "Check that key " + AppTokenKey + " of the Secret is an app-level token (xapp-...) with the scope connections:write, and key " + TokenKey + " the app's bot token"
	}
	s.Faults.Set(s.Secret, fmt.Sprintf("cannot connect to Slack (%s). %s", people.WithoutURL(err), remedy))
}

func (s *Socket) listen(ctx context.Context) error {
	api := slack.New(strings.TrimSpace(s.Token), slack.OptionAppLevelToken(strings.TrimSpace(s.AppToken)), slack.OptionHTTPClient(s.Client))
	self, err := api.AuthTestContext(ctx)
	if err != nil {
		return fmt.Errorf("cannot check the bot token: %w", err)
	}
	l := &listener{Socket: s, api: api, team: self.TeamID, enterprise: self.EnterpriseID, socket: socketmode.New(api, socketmode.OptionDialer(&websocket.Dialer{
		NetDialContext: s.Dial, TLSClientConfig: s.TLS, Proxy: ownHosts(s.Proxy), HandshakeTimeout: handshakeTimeout,
	}), socketmode.OptionReadLimit(maxEvent))}
	connection, end := context.WithCancelCause(ctx)
	safe.Go(func() {
		defer end(nil) // After a panic, the caller reconnects.
		end(l.handle(ctx, connection.Done()))
	})
	defer end(nil)
	end(l.socket.RunContext(connection))
	return context.Cause(connection) //nolint:wrapcheck // Listen says what to do.
}

// handle reads presses from the socket. Each runs in its own goroutine, so that a slow API call does not
// delay the others, and is answered even if the connection ends. It returns when closed is, or with the error of
// a failed attempt to connect.
func (l *listener) handle(ctx context.Context, closed <-chan struct{}) error {
	free := make(chan struct{}, pressesAtOnce)
	for {
		select {
		case <-closed:
			return nil
		case event := <-l.socket.Events:
			if event.Type == socketmode.EventTypeConnected {
				l.Faults.Set(l.Secret, "")
			}
			if failure, ok := event.Data.(*slack.ConnectionErrorEvent); ok {
				return failure.ErrorObj
			}
			callback, ok := event.Data.(slack.InteractionCallback)
			if event.Type != socketmode.EventTypeInteractive || !ok || event.Request == nil {
				continue
			}
			free <- struct{}{}
			safe.Go(func() {
				defer func() { <-free }()
				l.press(ctx, event.Request.EnvelopeID, &callback)
			})
		}
	}
}

// press handles one press. It stores the Approval before it acknowledges the press, so that Slack never
// shows a lost press as successful.
func (l *listener) press(ctx context.Context, envelope string, callback *slack.InteractionCallback) {
	press, why, channel, err := l.read(callback)
	if err != nil {
		l.Answerer.Count(people.PressRefused)
		log.FromContext(ctx).Info("A press was refused", "member", callback.User.ID, "reason", err.Error())
		// Without an acknowledgement, Slack also marks the press as failed.
		l.reply(ctx, channel, callback.User.ID, "Weir has refused your press: "+err.Error()+".")
		return
	}
	if press.Cluster != l.Answerer.Cluster {
		l.Faults.Set(l.Secret, "another cluster uses the same Slack app, so presses get lost. Create one app per cluster, then restart the server")
	}
	if callback.Type == slack.InteractionTypeBlockActions && needsReason(press) {
		if err := l.promptReason(ctx, callback, press); err != nil {
			l.reply(ctx, channel, callback.User.ID, "Weir could not ask for your reason, so nothing was rejected. Press the button again.")
			return
		}
		l.acknowledge(ctx, envelope)
		return
	}
	reply, recorded, err := l.Answerer.Answer(ctx, press, people.Member{ID: callback.User.ID, Secret: l.Secret}, why)
	if err != nil {
		log.FromContext(ctx).Error(err, "A press was not recorded, and can be repeated", "member", callback.User.ID)
		l.reply(ctx, channel, callback.User.ID, "Your decision may not have been recorded. Press the button again: it will not count twice. If that fails too, use 'kubectl weir'.")
		return
	}
	l.acknowledge(ctx, envelope)
	if recorded != "" {
		reply = l.Answerer.Verdict(ctx, press.Namespace, recorded)
	}
	l.reply(ctx, channel, callback.User.ID, reply)
}

// reply shows a text to one member of a channel.
func (l *listener) reply(ctx context.Context, channel, member, text string) {
	if _, err := l.api.PostEphemeralContext(ctx, channel, member, slack.MsgOptionText(people.Plain(text), false)); err != nil {
		log.FromContext(ctx).Info("Cannot reply to the member who pressed a button", "member", member, "reason", refusalOf(err).Error())
	}
}

func (l *listener) acknowledge(ctx context.Context, envelope string) {
	if err := l.socket.AckCtx(ctx, envelope, nil); err != nil {
		log.FromContext(ctx).Info("Cannot acknowledge a press", "reason", err.Error())
	}
}

// read checks that a press comes from the app's workspace or organization, and decodes it. The returned
// channel is valid even if there is an error.
func (l *listener) read(callback *slack.InteractionCallback) (press people.Press, why, channel string, err error) {
	var value string
	switch channel = callback.Container.ChannelID; callback.Type {
	case slack.InteractionTypeBlockActions:
		if len(callback.ActionCallback.BlockActions) != 1 {
			return press, "", channel, errors.New("it does not contain exactly one action")
		}
		value = callback.ActionCallback.BlockActions[0].Value
	case slack.InteractionTypeViewSubmission:
		channel, value, _ = strings.Cut(callback.View.PrivateMetadata, " ")
		if callback.View.State != nil {
			why = callback.View.State.Values[ReasonID][ReasonID].Value
		}
	default:
		return press, "", channel, fmt.Errorf("it is of type %s", callback.Type)
	}
	if !l.isMember(callback) {
		return press, "", channel, errors.New("it comes from outside the workspace or organization of this app, so use 'kubectl weir' instead")
	}
	press, err = people.ParsePress(value)
	return press, why, channel, err //nolint:wrapcheck // it says all there is to say
}

// isMember reports whether a press comes from the app's workspace or organization. In an
// organization, the user's team is any of its workspaces or the organization itself, whose ID begins
// with E, and the press has no team if the app is installed for all workspaces.
func (l *listener) isMember(callback *slack.InteractionCallback) bool {
	team := callback.User.TeamID
	if callback.Team.ID == l.team && team == l.team {
		return true
	}
	if l.enterprise == "" {
		return false
	}
	if strings.HasPrefix(team, "E") {
		return team == l.enterprise
	}
	return callback.Enterprise.ID == l.enterprise
}

// needsReason reports whether the user must give a reason for the action.
func needsReason(press people.Press) bool { return press.Action == v1alpha1.ActionReject }

// promptReason opens a dialog for the reason. The submitted dialog arrives as another press.
func (l *listener) promptReason(ctx context.Context, callback *slack.InteractionCallback, press people.Press) error {
	value, _ := json.Marshal(press) // A Press always marshals.
	field := slack.NewPlainTextInputBlockElement(nil, ReasonID)
	field.MaxLength = maxReason
	view := slack.ModalViewRequest{
		Type: slack.VTModal, Title: text("Reject", maxTitle), Submit: text("Reject", maxTitle), Close: text("Cancel", maxTitle),
		PrivateMetadata: callback.Container.ChannelID + " " + string(value),
		Blocks: slack.Blocks{BlockSet: []slack.Block{
			slack.NewInputBlock(ReasonID, text("Why are you rejecting gate "+press.Gate+" of "+press.Rollout+"?", maxSection), text("The author of the change will see your reason.", maxConfirm), field),
		}},
	}
	if _, err := l.api.OpenViewContext(ctx, callback.TriggerID, view); err != nil {
		err = refusalOf(err)
		log.FromContext(ctx).Info("Cannot ask for a reason", "reason", err.Error())
		return err
	}
	return nil
}

// ownHosts wraps proxy to reject hosts outside Slack, so that a URL in a response cannot send the tokens
// elsewhere.
func ownHosts(proxy func(*http.Request) (*url.URL, error)) func(*http.Request) (*url.URL, error) {
	return func(request *http.Request) (*url.URL, error) {
		host := request.URL.Hostname()
		if host != "slack.com" && host != "slack-gov.com" && !strings.HasSuffix(host, ".slack.com") && !strings.HasSuffix(host, ".slack-gov.com") {
			return nil, fmt.Errorf("%s is not a Slack host", host)
		}
		if proxy == nil {
			return nil, nil
		}
		return proxy(request)
	}
}
