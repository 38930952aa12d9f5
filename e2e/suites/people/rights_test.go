package people

import (
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestWhoMayNameOthers checks that only the server can create Approvals on behalf of others, and only
// for human users.
func TestWhoMayNameOthers(t *testing.T) {
	ns, err := environment.NewNamespace(t.Context(), "names")
	framework.Must(t, err)
	decide := func(action v1alpha1.ApprovalAction, approver string) *v1alpha1.Approval {
		a := &v1alpha1.Approval{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns.Namespace, GenerateName: "pay-"},
			Spec: v1alpha1.ApprovalSpec{
				TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: "pay", UID: "u"}, Release: 1, Revision: "w1", Action: action,
			},
		}
		if action == v1alpha1.ActionApprove {
			a.Spec.Gate = "sre-leads"
		}
		if approver != "" {
			a.Spec.Approver = &v1alpha1.Approver{Username: approver}
		}
		return a
	}
	user := func(u framework.User) client.Client {
		c, err := environment.Client(u, client.Options{Scheme: framework.Scheme()})
		framework.Must(t, err)
		return c
	}
	impersonate := func(name string, groups ...string) client.Client {
		config, err := environment.Config(framework.Admin)
		framework.Must(t, err)
		config.Impersonate = rest.ImpersonationConfig{UserName: name, Groups: groups}
		c, err := client.New(config, client.Options{Scheme: framework.Scheme()})
		framework.Must(t, err)
		return c
	}
	// With the server's own token, these requests would count in TestUsedRights.
	asServer := impersonate(server.Username)
	// Impersonation or a misconfigured identity provider could produce such a user name.
	namesake := impersonate("channel:change-board", "system:masters")
	const approve, abort = v1alpha1.ActionApprove, v1alpha1.ActionAbort
	cases := map[string]struct {
		reason   string
		as       client.Client
		action   v1alpha1.ApprovalAction
		approver string
		want     string
	}{
		"Person":     {"the server names who has pressed a button", asServer, approve, "alice", ""},
		"Nobody":     {"it has to name a user", asServer, approve, "", "spec.approver.username must be a person or a Channel"},
		"Machine":    {"and no ServiceAccount, itself neither", asServer, approve, server.Username, "spec.approver.username must be a person or a Channel"},
		"Carol":      {"nobody else may name others", user(framework.Carol), approve, "alice", "spec.approver.username must be you: carol"},
		"Controller": {"the controller decides nothing of this kind", user(framework.Weir), approve, "alice", "cannot create resource"},
		"System":     {"the server names the Channel whose system has answered", asServer, approve, "channel:change-board", ""},
		"Command":    {"a system answers gates, and decides nothing else", asServer, abort, "channel:change-board", "a Channel can answer gates, and decide nothing else"},
		"Forged":     {"nobody else speaks for a system", user(framework.Carol), approve, "channel:change-board", "spec.approver.username must be you: carol"},
		"ByAdmin":    {"whatever their rights", user(framework.Admin), approve, "channel:change-board", "spec.approver.username must be you: admin"},
		"Namesake":   {"nor by having its name", namesake, approve, "channel:change-board", "names that begin with channel: are those of other systems"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			err := tc.as.Create(t.Context(), decide(tc.action, tc.approver))
			if tc.want == "" && err != nil || tc.want != "" && (!apierrors.IsForbidden(err) || !strings.Contains(err.Error(), tc.want)) {
				t.Errorf("%s: want %q, got %v", tc.reason, tc.want, err)
			}
		})
	}
	review := &authorizationv1.LocalSubjectAccessReview{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns.Namespace},
		Spec: authorizationv1.SubjectAccessReviewSpec{
			User: "carol", Groups: []string{"devs", "system:authenticated"},
			ResourceAttributes: &authorizationv1.ResourceAttributes{
				Namespace: ns.Namespace, Verb: "approve", Group: "weir.dev", Resource: "rollouts", Subresource: "sre-leads", Name: "pay",
			},
		},
	}
	framework.Must(t, asServer.Create(t.Context(), review))
	if review.Status.Allowed {
		t.Error("the server's access review says that carol may approve")
	}
}
