package controller

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestPruneApprovals(t *testing.T) {
	type approval = v1alpha1.Approval
	name, history := metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web"}, []v1alpha1.HistoryEntry{{Number: 19}, {Number: 10}}
	rollout, ring := &v1alpha1.Rollout{ObjectMeta: name}, &v1alpha1.CassandraRollout{ObjectMeta: name}
	rollout.Status.Release.Number, rollout.Status.History = 20, history
	ring.Status.Release.Number, ring.Status.History = 20, history
	cases := map[string]struct {
		release int64
		edit    func(*approval)
		refusal error
		kept    bool
	}{
		"BeforeHistory":  {release: 9},
		"InHistory":      {release: 10, kept: true},
		"Running":        {release: 20, kept: true},
		"Waiting":        {release: 21, kept: true},
		"TargetGone":     {release: 20, edit: func(a *approval) { a.Spec.TargetRef.Name = "gone" }},
		"TargetReplaced": {release: 20, edit: func(a *approval) { a.Spec.TargetRef.UID = "earlier" }},
		"Recent":         {kept: true, edit: func(a *approval) { a.Spec.TargetRef.Name, a.CreationTimestamp = "gone", metav1.Now() }},
		"Labeled":        {kept: true, edit: func(a *approval) { a.Labels = map[string]string{"app.kubernetes.io/managed-by": "audit"} }},
		"ArgoCD":         {kept: true, edit: func(a *approval) { a.Annotations = map[string]string{"argocd.argoproj.io/tracking-id": "shop"} }},
		"Owned":          {kept: true, edit: func(a *approval) { a.OwnerReferences = []metav1.OwnerReference{{Name: "ticket"}} }},
		"Finalizer":      {kept: true, edit: func(a *approval) { a.Finalizers = []string{"example.com/audit"} }},
		"Forbidden":      {kept: true, refusal: apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))},
		"KindNotServed":  {kept: true, refusal: apierrors.NewGenericServerResponse(http.StatusNotFound, "get", schema.GroupResource{}, "", "", 0, true)},
	}
	for kind, target := range map[string]client.Object{v1alpha1.KindRollout: rollout, v1alpha1.KindCassandraRollout: ring} {
		server, cached := fleetClient(t, target), fleetClient(t) // The cache lacks the target.
		for what, tc := range cases {
			a := &approval{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: what, CreationTimestamp: metav1.NewTime(time.Now().Add(-2 * time.Hour))}}
			a.Spec = v1alpha1.ApprovalSpec{TargetRef: v1alpha1.ApprovalTarget{Kind: kind, Name: "web", UID: "web"}, Release: tc.release}
			if tc.edit != nil {
				tc.edit(a)
			}
			if err := cached.Create(t.Context(), a); err != nil {
				t.Fatal(err)
			}
			live := interceptor.NewClient(server, interceptor.Funcs{
				Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
					if tc.refusal != nil {
						return tc.refusal
					}
					return c.Get(ctx, key, obj)
				},
			})
			err := approvalPruner{client: cached, live: live, retention: time.Hour}.prune(t.Context())
			kept := cached.Get(t.Context(), client.ObjectKeyFromObject(a), a) == nil && a.DeletionTimestamp == nil
			if kept != tc.kept || !errors.Is(err, tc.refusal) {
				t.Errorf("%s, %s: kept is %t, with error %v", kind, what, kept, err)
			}
		}
	}
}

func TestNoRetentionKeepsAll(t *testing.T) {
	a := &v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "old"}}
	c := fleetClient(t, a)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := errors.Join(approvalPruner{client: c, live: c}.Start(ctx), c.Get(t.Context(), client.ObjectKeyFromObject(a), a)); err != nil {
		t.Error(err)
	}
}
