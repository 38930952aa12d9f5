package people

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// newRBACClient returns a fake client that lets the group "leads" approve the gate "sre".
func newRBACClient(t *testing.T) client.Client {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{authorizationv1.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	channel := &v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "releases"}, Spec: v1alpha1.ChannelSpec{Slack: &v1alpha1.SlackChannel{
		SecretRef: v1alpha1.SecretReference{Name: "app"},
		Users:     []v1alpha1.SlackUser{{ID: "UALICE", Username: "alice", Groups: []string{"leads"}}, {ID: "UCAROL", Username: "carol"}},
	}}}
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(channel).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			review, ok := obj.(*authorizationv1.LocalSubjectAccessReview)
			if !ok {
				return c.Create(ctx, obj, opts...)
			}
			a := review.Spec.ResourceAttributes
			review.Status.Allowed = slices.Contains(review.Spec.Groups, "leads") && a.Verb == "approve" && a.Subresource == "sre" && a.Name == "pay" && a.Namespace == "shop"
			return nil
		},
	}).Build()
}

func TestAnswer(t *testing.T) {
	press := func(change func(*Press)) Press {
		p := Press{Cluster: "prod", Channel: "releases", Namespace: "shop", Rollout: "pay", UID: "u", Release: 7, Revision: "w1", Action: v1alpha1.ActionApprove, Gate: "sre"}
		if change != nil {
			change(&p)
		}
		return p
	}
	cases := map[string]struct {
		reason string
		press  Press
		by     Member
		reply  string // empty if an Approval is expected
	}{
		"Alice":        {"an authorized user can approve", press(nil), Member{"UALICE", "app"}, ""},
		"Carol":        {"an unauthorized user gets the same message as from kubectl", press(nil), Member{"UCAROL", "app"}, "you may not answer gate sre of Rollout pay: it needs verb approve on rollouts/sre in group weir.dev"},
		"Stranger":     {"an unlinked user gets setup instructions", press(nil), Member{"UOTHER", "app"}, "{id: UOTHER, username: ..., groups: [...]}"},
		"OtherApp":     {"a member of another workspace may have the ID", press(nil), Member{"UALICE", "other"}, "does not belong to this Slack app"},
		"OtherCluster": {"two clusters may share an app by mistake", press(func(p *Press) { p.Cluster = "lab" }), Member{"UALICE", "app"}, "two clusters share one Slack app"},
		"Abort":        {"each decision has its own verb", press(func(p *Press) { p.Action, p.Gate = v1alpha1.ActionAbort, "" }), Member{"UALICE", "app"}, "you may not abort Rollout pay: it needs verb abort on rollouts"},
		"Test":         {"a test decides nothing", Press{Cluster: "prod", Channel: "releases"}, Member{"UALICE", "app"}, "you are alice, with the groups leads"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newRBACClient(t)
			a := &Answerer{Cluster: "prod", Cached: c, Live: c, Writer: c, Count: func(string) {}}
			reply, recorded, err := a.Answer(t.Context(), tc.press, tc.by, "")
			if err != nil || !strings.Contains(reply, tc.reply) || (recorded != "") != (tc.reply == "") {
				t.Errorf("%s: want %q, got %q, recorded as %q, %v", tc.reason, tc.reply, reply, recorded, err)
			}
			var list v1alpha1.ApprovalList
			if err := c.List(t.Context(), &list); err != nil || (len(list.Items) == 1) != (tc.reply == "") {
				t.Errorf("%s: there are %d Approvals, %v", tc.reason, len(list.Items), err)
			}
		})
	}
}

// TestAnswerTwice checks that a repeated press creates one Approval, in the user's name.
func TestAnswerTwice(t *testing.T) {
	c := newRBACClient(t)
	a := &Answerer{Cluster: "prod", Cached: c, Live: c, Writer: c, Count: func(string) {}}
	press := Press{Cluster: "prod", Channel: "releases", Namespace: "shop", Rollout: "pay", UID: "u", Release: 7, Revision: "w1", Action: v1alpha1.ActionApprove, Gate: "sre"}
	for range 2 {
		if reply, recorded, err := a.Answer(t.Context(), press, Member{"UALICE", "app"}, ""); err != nil || reply != "" || recorded == "" {
			t.Fatalf("a repeated press is answered %q, %q, %v", reply, recorded, err)
		}
	}
	var list v1alpha1.ApprovalList
	if err := c.List(t.Context(), &list); err != nil || len(list.Items) != 1 || list.Items[0].Spec.Approver.Username != "alice" {
		t.Errorf("want one Approval by alice, got %+v, %v", list.Items, err)
	}
}

// FuzzParsePress checks that every accepted press survives a round trip through JSON.
func FuzzParsePress(f *testing.F) {
	f.Add(`{"c":"prod","h":"releases"}`)
	f.Add(`{"c":"prod","h":"releases","a":"Approve","g":"sre","l":7,"x":1}`)
	f.Add(strings.Repeat("[", 1000))
	f.Fuzz(func(t *testing.T, value string) {
		press, err := ParsePress(value)
		if err != nil {
			return
		}
		again, err := json.Marshal(press)
		if err != nil {
			t.Fatal(err)
		}
		if same, err := ParsePress(string(again)); err != nil || same != press {
			t.Errorf("%q is read as %+v, and that as %+v, %v", value, press, same, err)
		}
	})
}
