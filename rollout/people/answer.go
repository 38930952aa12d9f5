package people

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

const (
	// answerTimeout bounds what happens before a press is acknowledged: Slack waits for
	// three seconds.
	answerTimeout = 2 * time.Second
	// verdictTimeout bounds the wait for the controller to say whether a decision counts.
	verdictTimeout = 20 * time.Second
)

// ChannelLabel names, on an Approval, the Channel that it came by.
const ChannelLabel = "weir.dev/channel"

// Member is who has pressed a button, as the chat knows them.
type Member struct {
	ID string
	// Secret has the tokens of the app by which the press came. A Channel of another app
	// may know somebody else by the ID.
	Secret string
}

// Answerer makes decisions of presses, in the name of who has pressed.
type Answerer struct {
	// Cluster is its name for people.
	Cluster string
	// Cached reads Channels and subjects, Live the Approvals that were made.
	Cached, Live client.Reader
	Writer       client.Client
	// Count counts presses by what became of them.
	Count func(result string)
}

// What may become of a press.
const (
	// PressRecorded: it is an Approval.
	PressRecorded = "Recorded"
	// PressAnswered: it is none, and who has pressed reads why.
	PressAnswered = "Answered"
	// PressFailed: it can be repeated.
	PressFailed = "Failed"
	// PressRefused: it does not come from a button of Weir, or not from a member.
	PressRefused = "Refused"
)

// Answer records a press as an Approval. What it says is for the person alone; a decision
// that was recorded has a name. The error is for a press that may work when it is repeated.
func (a *Answerer) Answer(ctx context.Context, press Press, by Member, why string) (say, recorded string, err error) {
	defer func() {
		switch {
		case err != nil:
			a.Count(PressFailed)
		case recorded != "":
			a.Count(PressRecorded)
		default:
			a.Count(PressAnswered)
		}
	}()
	return a.answer(ctx, press, by, why)
}

func (a *Answerer) answer(ctx context.Context, press Press, by Member, why string) (say, recorded string, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	user, say, err := a.whoIs(ctx, press, by)
	if user == nil {
		return say, "", err
	}
	if press.Action == "" {
		return fmt.Sprintf("In cluster %s you are %s, with the groups %s.", a.Cluster, user.Username, strings.Join(user.Groups, ", ")), "", nil
	}
	if refusal, err := a.review(ctx, press, user); refusal != "" || err != nil {
		return refusal, "", err
	}
	if press.Occasion != 0 {
		// An Approval does not name the occasion, so the controller would count an old button for
		// the new question.
		r, err := readSubject(ctx, a.Cached, press.key())
		if err != nil {
			return "", "", err
		}
		if r.Occasion(press.Gate) != press.Occasion {
			return "This question is no longer open. See the latest message about this release.", "", nil
		}
	}
	approval := approvalOf(press, user.Username, why)
	switch err := create(ctx, a.Writer, a.Live, approval); {
	case err == nil:
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err):
		return err.Error(), "", nil
	default:
		return "", "", fmt.Errorf("cannot record the decision: %w", err)
	}
	log.FromContext(ctx).Info("A press was recorded", "member", by.ID, "username", user.Username, "action", press.Action,
		"kind", press.key().Kind, "rollout", press.Namespace+"/"+press.Rollout, "release", press.Release, "gate", press.Gate, "approval", approval.Name)
	return "", approval.Name, nil
}

// whoIs finds who has pressed, or says why nobody.
func (a *Answerer) whoIs(ctx context.Context, press Press, by Member) (user *v1alpha1.SlackUser, say string, err error) {
	if press.Cluster != a.Cluster {
		return nil, fmt.Sprintf("This message is about cluster %s, but Slack sent your press to cluster %s: two clusters share one Slack app. Create one app per cluster.", press.Cluster, a.Cluster), nil
	}
	channel := &v1alpha1.Channel{}
	if err := a.Cached.Get(ctx, client.ObjectKey{Name: press.Channel}, channel); err != nil {
		return nil, "", fmt.Errorf("cannot read Channel %q: %w", press.Channel, err)
	}
	if channel.Spec.Slack == nil || channel.Spec.Slack.SecretRef.Name != by.Secret {
		return nil, fmt.Sprintf("Channel %s does not belong to this Slack app.", press.Channel), nil
	}
	if user = userOf(channel, by); user == nil {
		say = fmt.Sprintf("Nobody in this cluster is linked to your Slack account. Add this to spec.slack.users of Channel %s: {id: %s, username: ..., groups: [...]}. 'kubectl auth whoami' prints both.", press.Channel, by.ID)
	}
	return user, say, nil
}

// userOf finds who a member is in the cluster.
func userOf(channel *v1alpha1.Channel, by Member) *v1alpha1.SlackUser {
	for i := range channel.Spec.Slack.Users {
		if u := &channel.Spec.Slack.Users[i]; u.ID == by.ID {
			return u
		}
	}
	return nil
}

// review asks the API server whether a person may decide this, by the rules that kubectl
// meets. It gives the refusal in the words of the admission policy.
func (a *Answerer) review(ctx context.Context, press Press, user *v1alpha1.SlackUser) (refusal string, err error) {
	kind := press.key().Kind
	right := explain.RightTo(kind, press.Action, press.Gate)
	review := &authorizationv1.LocalSubjectAccessReview{
		ObjectMeta: metav1.ObjectMeta{Namespace: press.Namespace},
		Spec: authorizationv1.SubjectAccessReviewSpec{
			User: user.Username, Groups: append([]string{"system:authenticated"}, user.Groups...),
			ResourceAttributes: &authorizationv1.ResourceAttributes{
				Namespace: press.Namespace, Verb: right.Verb, Group: v1alpha1.GroupVersion.Group, Resource: right.Resource, Subresource: right.Subresource, Name: press.Rollout,
			},
		},
	}
	if err := a.Writer.Create(ctx, review); err != nil {
		return "", fmt.Errorf("cannot ask whether %s may %s: %w", user.Username, right.Verb, err)
	}
	if review.Status.Allowed {
		return "", nil
	}
	return explain.Refusal(kind, press.Rollout, press.Action, press.Gate, right), nil
}

// approvalOf is the decision. Its name is the same for a press that comes twice.
func approvalOf(press Press, username, why string) *v1alpha1.Approval {
	identity := fmt.Appendf(nil, "%s %d %s %s %s %s", press.UID, press.Release, press.Revision, press.Action, press.Gate, username)
	if press.Occasion != 0 {
		identity = fmt.Appendf(identity, " %d", press.Occasion)
	}
	sum := sha256.Sum256(identity)
	var labels map[string]string
	if len(press.Channel) <= validation.LabelValueMaxLength { // Names may be longer.
		labels = map[string]string{ChannelLabel: press.Channel}
	}
	return &v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Namespace: press.Namespace, Name: press.Rollout + "-" + hex.EncodeToString(sum[:8]), Labels: labels},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: press.key().Kind, Name: press.Rollout, UID: press.UID},
			Release:   press.Release, Revision: press.Revision, Action: press.Action, Gate: press.Gate, Reason: why,
			Approver: &v1alpha1.Approver{Username: username},
		},
	}
}

// create makes an Approval, or finds that it is there already: its name comes from what it says. But
// anybody who may make one could have taken the name for another.
func create(ctx context.Context, writer client.Writer, live client.Reader, approval *v1alpha1.Approval) error {
	err := writer.Create(ctx, approval)
	if !apierrors.IsAlreadyExists(err) {
		return err //nolint:wrapcheck // The callers say what could not be recorded.
	}
	there := &v1alpha1.Approval{}
	if err := live.Get(ctx, client.ObjectKeyFromObject(approval), there); err != nil {
		return fmt.Errorf("cannot read Approval %s: %w", approval.Name, err)
	}
	same := there.Spec
	same.Reason = approval.Spec.Reason
	if !equality.Semantic.DeepEqual(same, approval.Spec) {
		return fmt.Errorf("approval %s already exists with a different decision: delete it", approval.Name)
	}
	return nil
}

// Verdict waits until the controller has said whether a decision counts, and gives what the
// person should read: nothing if it does, since the card shows it.
func (a *Answerer) Verdict(ctx context.Context, namespace, name string) string {
	ctx, cancel := context.WithTimeout(ctx, verdictTimeout)
	defer cancel()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		approval := &v1alpha1.Approval{}
		if err := a.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, approval); err == nil {
			if accepted := meta.FindStatusCondition(approval.Status.Conditions, v1alpha1.ConditionAccepted); accepted != nil {
				if accepted.Status == metav1.ConditionTrue {
					return ""
				}
				return "Your decision does not count: " + accepted.Message
			}
		}
		select {
		case <-ctx.Done():
			return "Your decision is recorded as Approval " + name + ". The controller has not looked at it yet."
		case <-ticker.C:
		}
	}
}

// ParsePress reads what a button says. Whatever else somebody sends is refused.
func ParsePress(value string) (Press, error) {
	var press Press
	decoder := json.NewDecoder(strings.NewReader(value))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&press)
	if _, known := explain.KindNamed(press.key().Kind); err != nil || !known || press.Channel == "" {
		return Press{}, errors.New("the button is not from Weir")
	}
	return press, nil
}
