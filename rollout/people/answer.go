package people

import (
	"context"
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
	// answerTimeout limits the work before a button press is acknowledged. Slack waits only three seconds.
	answerTimeout = 2 * time.Second
	// verdictTimeout limits the wait for the controller to accept or refuse an Approval.
	verdictTimeout = 20 * time.Second
)

// ChannelLabel is the label that names the Channel through which an Approval was made.
const ChannelLabel = "weir.dev/channel"

// Member identifies the chat user who pressed a button.
type Member struct {
	ID string
	// Secret names the Secret of the app that delivered the press. In another app, ID may mean a different user.
	Secret string
}

// Answerer turns button presses into Approvals on behalf of the user.
type Answerer struct {
	// Cluster is the cluster's display name.
	Cluster string
	// Cached reads Channels and rollouts. Live reads Approvals.
	Cached, Live client.Reader
	Writer       client.Client
	// Count is called with the result of each press.
	Count func(result string)
}

// The results of a button press.
const (
	// PressRecorded means that the press is stored as an Approval.
	PressRecorded = "Recorded"
	// PressAnswered means that the user got a reply and no Approval was created.
	PressAnswered = "Answered"
	// PressFailed means that an error occurred and the user can try again.
	PressFailed = "Failed"
	// PressRefused means that the button is not Weir's, or the user is not a workspace member.
	PressRefused = "Refused"
)

// Answer records a press as an Approval. It returns either a private reply for the user or the name of
// the Approval. After an error, the press can be retried.
func (a *Answerer) Answer(ctx context.Context, press Press, by Member, why string) (reply, recorded string, err error) {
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
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	user, reply, err := a.identify(ctx, press, by)
	if user == nil {
		return reply, "", err
	}
	if press.Action == "" {
		return fmt.Sprintf("In cluster %s you are %s, with the groups %s.", a.Cluster, user.Username, strings.Join(user.Groups, ", ")), "", nil
	}
	if refusal, err := a.review(ctx, press, user); refusal != "" || err != nil {
		return refusal, "", err
	}
	if press.Occasion != 0 {
		// An Approval does not name the occasion, so the controller would count an old button toward a
		// new approval request.
		r, err := readSubject(ctx, a.Cached, nil, press.key()) // Rings have no class.
		if err != nil {
			return "", "", err
		}
		if r.Occasion(press.Gate) != press.Occasion {
			return "This approval request is no longer open. See the latest message about this release.", "", nil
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

// identify returns the user who pressed the button, or nil and a reply that explains why there is none.
func (a *Answerer) identify(ctx context.Context, press Press, by Member) (user *v1alpha1.SlackUser, reply string, err error) {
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
	for i := range channel.Spec.Slack.Users {
		if u := &channel.Spec.Slack.Users[i]; u.ID == by.ID {
			return u, "", nil
		}
	}
	return nil, fmt.Sprintf("Nobody in this cluster is linked to your Slack account. Add this to spec.slack.users of Channel %s: {id: %s, username: ..., groups: [...]}. 'kubectl auth whoami' prints both.", press.Channel, by.ID), nil
}

// review checks that user has the permissions that kubectl would need for the action. If not, it returns
// the admission policy's message.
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

// approvalOf returns the Approval for a press. A repeated press yields the same name.
func approvalOf(press Press, username, why string) *v1alpha1.Approval {
	identity := fmt.Appendf(nil, "%s %d %s %s %s %s", press.UID, press.Release, press.Revision, press.Action, press.Gate, username)
	if press.Occasion != 0 {
		identity = fmt.Appendf(identity, " %d", press.Occasion)
	}
	var labels map[string]string
	if len(press.Channel) <= validation.LabelValueMaxLength { // A name can be too long for a label.
		labels = map[string]string{ChannelLabel: press.Channel}
	}
	return &v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Namespace: press.Namespace, Name: press.Rollout + "-" + digest(identity, 8), Labels: labels},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: press.key().Kind, Name: press.Rollout, UID: press.UID},
			Release:   press.Release, Revision: press.Revision, Action: press.Action, Gate: press.Gate, Reason: why,
			Approver: &v1alpha1.Approver{Username: username},
		},
	}
}

// create creates an Approval unless an equivalent one exists. It compares the specs, because another
// user could have taken the predictable name.
func create(ctx context.Context, writer client.Writer, live client.Reader, approval *v1alpha1.Approval) error {
	err := writer.Create(ctx, approval)
	if !apierrors.IsAlreadyExists(err) {
		return err //nolint:wrapcheck // The callers say what could not be recorded.
	}
	existing := &v1alpha1.Approval{}
	if err := live.Get(ctx, client.ObjectKeyFromObject(approval), existing); err != nil {
		return fmt.Errorf("cannot read Approval %s: %w", approval.Name, err)
	}
	same := existing.Spec
	same.Reason = approval.Spec.Reason
	if !equality.Semantic.DeepEqual(same, approval.Spec) {
		return fmt.Errorf("approval %s already exists with a different decision: delete it", approval.Name)
	}
	return nil
}

// Verdict waits for the controller to process an Approval, and returns a reply for the user.
func (a *Answerer) Verdict(ctx context.Context, namespace, name string) string {
	ctx, cancel := context.WithTimeout(ctx, verdictTimeout)
	defer cancel()
	ticks := time.Tick(time.Second)
	for {
		approval := &v1alpha1.Approval{}
		if err := a.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, approval); err == nil {
			if accepted := meta.FindStatusCondition(approval.Status.Conditions, v1alpha1.ConditionAccepted); accepted != nil {
				if accepted.Status == metav1.ConditionTrue {
					return confirmation(approval)
				}
				return "Your decision does not count: " + accepted.Message
			}
		}
		select {
		case <-ctx.Done():
			return "Your decision is recorded as Approval " + name + ". The controller has not looked at it yet."
		case <-ticks:
		}
	}
}

// confirmation tells a user what an accepted Approval has decided.
func confirmation(a *v1alpha1.Approval) string {
	what := fmt.Sprintf("release %d of %s/%s", a.Spec.Release, a.Namespace, a.Spec.TargetRef.Name)
	if a.Spec.Gate != "" {
		what = "gate " + a.Spec.Gate + " for " + what
	}
	return fmt.Sprintf("Weir has accepted your decision to %s %s.", strings.ToLower(string(a.Spec.Action)), what)
}

// ParsePress decodes the value of a Weir button, and rejects any other input.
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
