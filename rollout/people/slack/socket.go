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
	"github.com/weir-dev/weir/rollout/people"
)

const (
	// pressesAtOnce bounds what is worked on at a time. The rest waits in the socket.
	pressesAtOnce = 16
	// handshakeTimeout bounds the opening of a connection.
	handshakeTimeout = 10 * time.Second
	// maxEvent is the size of the largest message that is read from the connection.
	maxEvent = 1 << 20
	// maxReason is how long a reason may be, and maxTitle a title.
	maxReason, maxTitle = 1000, 24
)

// Socket hears the presses of one Slack app, by a connection that it opens.
type Socket struct {
	// Client and Dial make connections; Proxy and TLS are those of Client. TLS may be nil.
	Client *http.Client
	TLS    *tls.Config
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy  func(*http.Request) (*url.URL, error)
	// Token and AppToken are those of the app, and Secret is where they are from.
	Token, AppToken, Secret string
	Answerer                *people.Answerer
	// Faults is told whether presses arrive.
	Faults *people.ButtonFaults
}

// listener is one connection with what it knows of its app.
type listener struct {
	*Socket
	api    *slack.Client
	socket *socketmode.Client
	// team is the app's workspace, and enterprise its Enterprise organization, if any.
	team, enterprise string
}

// Listen answers presses until the context ends or the tokens are of no use.
func (s *Socket) Listen(ctx context.Context) error {
	err := s.listen(ctx)
	if err != nil && ctx.Err() == nil {
		s.noteFailure(err)
	}
	return refusalOf(err)
}

// noteFailure records why there is no connection.
func (s *Socket) noteFailure(err error) {
	s.Faults.Set(s.Secret, fmt.Sprintf("cannot connect to Slack (%s). Check that key %s of the Secret is an app-level token (xapp-...) with the scope connections:write, and that the server can reach *.slack.com",
		people.WithoutURL(err), AppTokenKey))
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
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go l.handle(ctx)
	return l.socket.RunContext(ctx) //nolint:wrapcheck // Listen says what to do.
}

// handle takes presses from the socket, each in a goroutine: one that waits for the API
// server keeps no other waiting.
func (l *listener) handle(ctx context.Context) {
	free := make(chan struct{}, pressesAtOnce)
	for {
		select {
		case <-ctx.Done():
			return
		case event := <-l.socket.Events:
			if event.Type == socketmode.EventTypeConnected {
				l.Faults.Set(l.Secret, "")
			}
			if failure, ok := event.Data.(*slack.ConnectionErrorEvent); ok {
				l.noteFailure(failure.ErrorObj)
				log.FromContext(ctx).Info("Cannot connect to Slack for presses", "reason", refusalOf(failure.ErrorObj).Error(), "again", failure.Backoff.String())
			}
			callback, ok := event.Data.(slack.InteractionCallback)
			if event.Type != socketmode.EventTypeInteractive || !ok || event.Request == nil {
				continue
			}
			free <- struct{}{}
			go func() {
				defer func() { <-free }()
				l.press(ctx, event.Request.EnvelopeID, &callback)
			}()
		}
	}
}

// press answers one press. It is acknowledged when the decision is stored, and not before:
// what Slack shows as done is done.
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
	if callback.Type == slack.InteractionTypeBlockActions && asksWhy(press) {
		if err := l.askWhy(ctx, callback, press); err == nil {
			l.acknowledge(ctx, envelope)
		}
		return
	}
	say, recorded, err := l.Answerer.Answer(ctx, press, people.Member{ID: callback.User.ID, Secret: l.Secret}, why)
	if err != nil {
		log.FromContext(ctx).Error(err, "A press was not recorded, and can be repeated", "member", callback.User.ID)
		return
	}
	l.acknowledge(ctx, envelope)
	if recorded != "" {
		say = l.Answerer.Verdict(ctx, press.Namespace, recorded)
	}
	if say != "" {
		l.reply(ctx, channel, callback.User.ID, say)
	}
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

// read checks that a press comes from this app and a member of its workspace or organization, and
// reads what the button says. It returns the channel with an error, too.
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

// asksWhy says whether a decision needs a reason.
func asksWhy(press people.Press) bool { return press.Action == v1alpha1.ActionReject }

// askWhy opens a dialog for the reason. What it says comes as another press.
func (l *listener) askWhy(ctx context.Context, callback *slack.InteractionCallback, press people.Press) error {
	value, err := json.Marshal(press)
	if err != nil {
		return fmt.Errorf("cannot write the press: %w", err)
	}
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

// ownHosts lets connections go to Slack alone, whatever address an answer names: the tokens
// are for nobody else.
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
