package slack

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/slack-go/slack"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/people"
)

// Keys of the Secret that hold the tokens of a Slack app.
const (
	TokenKey    = "token"
	AppTokenKey = "appToken"
)

// ActionID is that of every button, and ReasonID that of the field for a reason.
const (
	ActionID = "weir"
	ReasonID = "reason"
)

// Lengths that Slack takes.
const (
	maxHeader, maxSection, maxLabel, maxConfirm = 150, 3000, 75, 300
)

// appRemedies are for the errors of Slack's API that people can do something about.
var appRemedies = map[string]string{ //nolint:gosec // words of Slack, and no tokens
	"not_in_channel":    "invite the app: type /invite @weir in the channel",
	"channel_not_found": "correct spec.slack.channel, and if the channel is private, invite the app: type /invite @weir there",
	"is_archived":       "the channel is archived: unarchive it, or set another channel in spec.slack.channel",
	"invalid_auth":      "the token in the Secret is not valid: copy the app's bot token (xoxb-...) again",
	"account_inactive":  "the app was removed from the workspace: install it again, and copy its token into the Secret",
	"token_revoked":     "the token was revoked: install the app again, and copy its token into the Secret",
	"token_expired":     "Weir does not support token rotation: turn it off in the settings of the app",
	"missing_scope":     "the app lacks the scope chat:write: add it, and install the app again",
}

// App is a Slack app in one channel.
type App struct {
	client *slack.Client
	spec   v1alpha1.SlackChannel
	token  string
	// isSilent says that nobody would hear a button.
	isSilent bool
}

// NewApp makes the client of an app. Without an app-level token nobody hears presses, and
// messages have commands instead of buttons.
func NewApp(client *http.Client, token, appToken string, spec v1alpha1.SlackChannel) (*App, error) {
	token = strings.TrimSpace(token)
	switch {
	case !strings.HasPrefix(token, "xoxb-"):
		return nil, &people.Refusal{Reason: "InvalidToken", Message: "key " + TokenKey + " of the Secret is not a bot token: copy the token that begins with xoxb-"}
	case spec.Channel == "":
		return nil, &people.Refusal{Reason: "NoChannel", Message: "spec.slack.channel is missing: a Slack app needs the ID of its channel, such as C0123ABCDEF"}
	}
	return &App{client: slack.New(token, slack.OptionHTTPClient(client)), spec: spec, token: token, isSilent: appToken == ""}, nil
}

// Fingerprint of the app and its channel.
func (a *App) Fingerprint() string {
	sum := sha256.Sum256([]byte(a.token + " " + a.spec.Channel + " " + strconv.FormatBool(a.isSilent)))
	return hex.EncodeToString(sum[:8])
}

// Send posts a text.
func (a *App) Send(ctx context.Context, text string) error {
	_, _, err := a.client.PostMessageContext(ctx, a.spec.Channel, slack.MsgOptionText(text, false), quiet())
	return refusalOf(err)
}

// quiet turns previews of links off.
func quiet() slack.MsgOption {
	return slack.MsgOptionCompose(slack.MsgOptionDisableLinkUnfurl(), slack.MsgOptionDisableMediaUnfurl())
}

// Post posts a card and gives its name.
func (a *App) Post(ctx context.Context, card people.Card) (string, error) {
	_, name, err := a.client.PostMessageContext(ctx, a.spec.Channel, a.render(card), quiet())
	return name, refusalOf(err)
}

// Edit changes a card. One that somebody has deleted stays so.
func (a *App) Edit(ctx context.Context, name string, card people.Card) error {
	_, _, _, err := a.client.UpdateMessageContext(ctx, a.spec.Channel, name, a.render(card))
	if answer, ok := errors.AsType[slack.SlackErrorResponse](err); ok && slices.Contains([]string{"message_not_found", "cant_update_message", "edit_window_closed"}, answer.Err) {
		return nil
	}
	return refusalOf(err)
}

// Reply posts a text below a card, and shows it in the channel: nobody is told of an edit.
func (a *App) Reply(ctx context.Context, name, text string, to people.Audience) error {
	if to.Asked && a.spec.Mention != "" {
		text = "<!subteam^" + a.spec.Mention + "> " + text
	}
	for i := range a.spec.Users {
		if u := &a.spec.Users[i]; u.Username == to.Username {
			text = "<@" + u.ID + "> " + text
		}
	}
	_, _, err := a.client.PostMessageContext(ctx, a.spec.Channel, slack.MsgOptionText(text, false), slack.MsgOptionTS(name), slack.MsgOptionBroadcast(), quiet())
	return refusalOf(err)
}

// render makes the blocks of a card, and the text that notifications show. All of it is
// plain text: what people wrote is no markup.
func (a *App) render(card people.Card) slack.MsgOption {
	blocks := []slack.Block{slack.NewHeaderBlock(text(card.Headline, maxHeader))}
	lines := card.Lines
	if a.isSilent {
		lines = slices.Concat(lines, card.Commands)
	}
	if len(lines) > 0 {
		blocks = append(blocks, slack.NewSectionBlock(text(strings.Join(lines, "\n"), maxSection), nil, nil))
	}
	if len(card.Buttons) > 0 && !a.isSilent {
		buttons := make([]slack.BlockElement, len(card.Buttons))
		for i, b := range card.Buttons {
			buttons[i] = button(b, i)
		}
		blocks = append(blocks, slack.NewActionBlock("", buttons...))
	}
	return slack.MsgOptionCompose(slack.MsgOptionText(people.Plain(card.Headline), false), slack.MsgOptionBlocks(blocks...))
}

// button makes a button. Each of a message needs an ID of its own.
func button(b people.Button, i int) *slack.ButtonBlockElement {
	value, err := json.Marshal(b.Press)
	if err != nil {
		value = nil // It has nothing that cannot be written.
	}
	made := slack.NewButtonBlockElement(ActionID+"-"+strconv.Itoa(i), string(value), text(b.Label, maxLabel))
	switch {
	case b.Good:
		made.WithStyle(slack.StylePrimary)
	case b.Bad:
		made.WithStyle(slack.StyleDanger)
	}
	if b.Confirm != "" {
		label := strings.TrimSuffix(b.Label, "...")
		made.WithConfirm(slack.NewConfirmationBlockObject(text(label+"?", 100), text(b.Confirm, maxConfirm), text(label, 30), text("Cancel", 30)))
	}
	return made
}

// text is a plain text of at most so many characters.
func text(s string, n int) *slack.TextBlockObject {
	if runes := []rune(s); len(runes) > n {
		s = string(runes[:n-1]) + "…"
	}
	return slack.NewTextBlockObject(slack.PlainTextType, s, false, false)
}

// refusalOf says why Slack did not do something, and what to do.
func refusalOf(err error) error {
	if err == nil {
		return nil
	}
	if limited, ok := errors.AsType[*slack.RateLimitedError](err); ok {
		return &people.Refusal{Reason: "TooManyRequests", Message: "Slack's rate limit blocks messages for " + limited.RetryAfter.String(), RetryAfter: limited.RetryAfter}
	}
	if answer, ok := errors.AsType[slack.SlackErrorResponse](err); ok {
		return &people.Refusal{Reason: "Refused", Message: fmt.Sprintf("Slack answers %s: %s", answer.Err, cmp.Or(appRemedies[answer.Err], "see Slack's documentation of that error"))}
	}
	return &people.Refusal{Reason: "Unreachable", Message: "cannot reach Slack: " + people.WithoutURL(err).Error(), RetryAfter: time.Second}
}
