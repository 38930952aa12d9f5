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

// ActionID is the prefix of all button IDs. ReasonID is the ID of the reason field.
const (
	ActionID = "weir"
	ReasonID = "reason"
)

// Slack's length limits.
const (
	maxHeader, maxSection, maxLabel, maxConfirm = 150, 3000, 75, 300
)

// appRemedies maps Slack API errors to advice for users.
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
	// noButtons is true if Weir cannot receive button presses.
	noButtons bool
}

// NewApp returns a client for a Slack app. Without an app-level token Weir cannot receive presses, so
// cards show commands instead of buttons.
func NewApp(client *http.Client, token, appToken string, spec v1alpha1.SlackChannel) (*App, error) {
	token = strings.TrimSpace(token)
	switch {
	case !strings.HasPrefix(token, "xoxb-"):
		return nil, &people.Refusal{Reason: "InvalidToken", Message: "key " + TokenKey + " of the Secret is not a bot token: copy the token that begins with xoxb-"}
	case spec.Channel == "":
		return nil, &people.Refusal{Reason: "NoChannel", Message: "spec.slack.channel is missing: a Slack app needs the ID of its channel, such as C0123ABCDEF"}
	}
	return &App{client: slack.New(token, slack.OptionHTTPClient(client)), spec: spec, token: token, noButtons: appToken == ""}, nil
}

// Fingerprint returns a hash of the app's token, channel and button support.
func (a *App) Fingerprint() string {
	sum := sha256.Sum256([]byte(a.token + " " + a.spec.Channel + " " + strconv.FormatBool(a.noButtons)))
	return hex.EncodeToString(sum[:8])
}

// Budget stays below the 50 edits a minute that Slack guarantees. Exceeding them would also delay new messages.
func (a *App) Budget() people.Budget { return people.Budget{Interval: 1250 * time.Millisecond} }

// Send posts a text.
func (a *App) Send(ctx context.Context, text string) error {
	_, _, err := a.client.PostMessageContext(ctx, a.spec.Channel, slack.MsgOptionText(text, false), quiet())
	return refusalOf(err)
}

// quiet turns previews of links off.
func quiet() slack.MsgOption {
	return slack.MsgOptionCompose(slack.MsgOptionDisableLinkUnfurl(), slack.MsgOptionDisableMediaUnfurl())
}

// Post posts a card and returns its name.
func (a *App) Post(ctx context.Context, card people.Card) (string, error) {
	_, name, err := a.client.PostMessageContext(ctx, a.spec.Channel, a.render(card), quiet())
	return name, refusalOf(err)
}

// Edit updates a card. It ignores cards that were deleted or can no longer be edited.
func (a *App) Edit(ctx context.Context, name string, card people.Card) error {
	_, _, _, err := a.client.UpdateMessageContext(ctx, a.spec.Channel, name, a.render(card))
	if answer, ok := errors.AsType[slack.SlackErrorResponse](err); ok && slices.Contains([]string{"message_not_found", "cant_update_message", "edit_window_closed"}, answer.Err) {
		return nil
	}
	return refusalOf(err)
}

// Reply posts a text in a card's thread and in the channel. Unlike an edit, it notifies users.
func (a *App) Reply(ctx context.Context, name, text string, to people.Audience) error {
	_, _, err := a.client.PostMessageContext(ctx, a.spec.Channel, slack.MsgOptionText(a.mentions(&to)+text, false), slack.MsgOptionTS(name), slack.MsgOptionBroadcast(), quiet())
	return refusalOf(err)
}

// mentions returns the markup that notifies an audience, which may be nil. A space follows each mention.
func (a *App) mentions(to *people.Audience) (markup string) {
	if to == nil {
		return ""
	}
	for i := range a.spec.Users {
		if u := &a.spec.Users[i]; u.Username == to.Username {
			markup += "<@" + u.ID + "> "
		}
	}
	if to.Asked && a.spec.Mention != "" {
		markup += "<!subteam^" + a.spec.Mention + "> "
	}
	return markup
}

// render returns the blocks of a card and its notification text. It uses plain text, so that user input
// is never read as markup.
func (a *App) render(card people.Card) slack.MsgOption {
	blocks := []slack.Block{slack.NewHeaderBlock(text(card.Headline, maxHeader))}
	section := func(lines []string) {
		if len(lines) > 0 {
			blocks = append(blocks, slack.NewSectionBlock(text(strings.Join(lines, "\n"), maxSection), nil, nil))
		}
	}
	section(card.Lines)
	if a.noButtons || card.To != nil {
		section(card.Commands)
	}
	mentions := a.mentions(card.To)
	if mentions != "" {
		blocks = append(blocks, slack.NewSectionBlock(slack.NewTextBlockObject(slack.MarkdownType, mentions, false, true), nil, nil))
	}
	if len(card.Buttons) > 0 && !a.noButtons {
		buttons := make([]slack.BlockElement, len(card.Buttons))
		for i, b := range card.Buttons {
			buttons[i] = button(b, i)
		}
		blocks = append(blocks, slack.NewActionBlock("", buttons...))
	}
	return slack.MsgOptionCompose(slack.MsgOptionText(mentions+people.Plain(card.Headline), false), slack.MsgOptionBlocks(blocks...))
}

// button renders b. The index i makes its ID unique within the message.
func button(b people.Button, i int) *slack.ButtonBlockElement {
	value, _ := json.Marshal(b.Press) // A Press always marshals.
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

// text returns a plain text block of at most n characters. Slack counts characters, whereas words.Clip
// counts bytes.
func text(s string, n int) *slack.TextBlockObject {
	if runes := []rune(s); len(runes) > n {
		s = string(runes[:n-1]) + "…"
	}
	return slack.NewTextBlockObject(slack.PlainTextType, s, false, false)
}

// isOutage reports whether Slack blames itself for an error.
func isOutage(answer slack.SlackErrorResponse) bool {
	return slices.Contains([]string{"fatal_error", "internal_error", "service_unavailable"}, answer.Err)
}

// refusalOf converts a Slack error to a Refusal with a remedy.
func refusalOf(err error) error {
	if err == nil {
		return nil
	}
	if limited, ok := errors.AsType[*slack.RateLimitedError](err); ok {
		return &people.Refusal{Reason: "TooManyRequests", Message: "Slack's rate limit blocks messages for " + limited.RetryAfter.String(), RetryAfter: limited.RetryAfter}
	}
	if answer, ok := errors.AsType[slack.SlackErrorResponse](err); ok && !isOutage(answer) {
		return &people.Refusal{Reason: "Refused", Message: fmt.Sprintf("Slack answers %s: %s", answer.Err, cmp.Or(appRemedies[answer.Err], "see Slack's documentation of that error"))}
	}
	return &people.Refusal{Reason: people.ReasonUnreachable, Message: "cannot reach Slack: " + people.WithoutURL(err).Error(), RetryAfter: time.Second}
}
