package people

import (
	"path/filepath"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestWhoMayNameOthers: the server alone decides in the name of others, and of persons only.
func TestWhoMayNameOthers(t *testing.T) {
	ns, err := environment.NewNamespace(t.Context(), "names")
	must(t, err)
	server := serverClient(t)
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
		must(t, err)
		return c
	}
	// Whoever may impersonate users could take such a name, and so could a careless login.
	config, err := environment.Config(framework.Admin)
	must(t, err)
	config.Impersonate = rest.ImpersonationConfig{UserName: "channel:change-board", Groups: []string{"system:masters"}}
	namesake, err := client.New(config, client.Options{Scheme: framework.Scheme()})
	must(t, err)
	const approve, abort = v1alpha1.ActionApprove, v1alpha1.ActionAbort
	cases := map[string]struct {
		reason   string
		as       client.Client
		action   v1alpha1.ApprovalAction
		approver string
		want     string
	}{
		"Person":     {"the server names who has pressed a button", server, approve, "alice", ""},
		"Nobody":     {"it has to name somebody", server, approve, "", "spec.approver.username must be a person or a Channel"},
		"Machine":    {"and no ServiceAccount, itself neither", server, approve, serverUser, "spec.approver.username must be a person or a Channel"},
		"Carol":      {"nobody else may name others", user(framework.Carol), approve, "alice", "spec.approver.username must be you: carol"},
		"Controller": {"the controller decides nothing of this kind", user(framework.Weir), approve, "alice", "cannot create resource"},
		"System":     {"the server names the Channel whose system has answered", server, approve, "channel:change-board", ""},
		"Command":    {"a system answers gates, and decides nothing else", server, abort, "channel:change-board", "a Channel can answer gates, and decide nothing else"},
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
	must(t, server.Create(t.Context(), review))
	if review.Status.Allowed {
		t.Error("the server is told that carol may approve")
	}
}

// serverClient acts as the server, by its ServiceAccount.
func serverClient(t *testing.T) client.Client {
	t.Helper()
	inside, err := clientcmd.LoadFromFile(filepath.Join(environment.Dir, "kubeconfigs", serverName+".yaml"))
	must(t, err)
	config, err := environment.Config(framework.Weir)
	must(t, err)
	for _, user := range inside.AuthInfos {
		config.BearerToken, config.BearerTokenFile = user.Token, ""
	}
	c, err := client.New(config, client.Options{Scheme: framework.Scheme()})
	must(t, err)
	return c
}
