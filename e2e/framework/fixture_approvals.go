package framework

import (
	"context"
	"fmt"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// GrantApprove lets a group answer gates, which are named as in "rollouts/leads".
func (f *Fixture) GrantApprove(group string, gates ...string) {
	f.T.Helper()
	name := metav1.ObjectMeta{Namespace: f.Namespace, Name: "approve-" + group}
	f.Must(f.Admin.Create(f.T.Context(), &rbacv1.Role{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{v1alpha1.GroupVersion.Group}, Resources: gates, Verbs: []string{"approve"}},
	}}))
	f.Must(f.Admin.Create(f.T.Context(), &rbacv1.RoleBinding{
		ObjectMeta: name, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: name.Name},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: group}},
	}))
}

// AwaitApprovals waits until the namespace has exactly the given Approvals, in any order. Each is
// written as "GATE by USER", followed by ", not accepted" unless the controller has accepted it.
func (f *Fixture) AwaitApprovals(want ...string) {
	f.T.Helper()
	want = slices.Sorted(slices.Values(want))
	Eventually(f.T, f.Timeout, fmt.Sprintf("the Approvals %q", want), func(ctx context.Context) error {
		var list v1alpha1.ApprovalList
		if err := f.Admin.List(ctx, &list, client.InNamespace(f.Namespace)); err != nil {
			return err
		}
		got := make([]string, len(list.Items))
		for i := range list.Items {
			a := &list.Items[i]
			got[i] = a.Spec.Gate + " by " + a.Spec.Approver.Username
			if !meta.IsStatusConditionTrue(a.Status.Conditions, v1alpha1.ConditionAccepted) {
				got[i] += ", not accepted"
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("there are %q", got)
		}
		return nil
	})
}
