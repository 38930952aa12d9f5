package round

import (
	"context"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestApprovalsAreSelectedByTheServer(t *testing.T) {
	for isSupported, want := range map[bool][]string{true: {"spec.targetRef.name=web"}, false: {"spec.targetRef.name=web", ""}} {
		var selectors []string
		server := interceptor.NewClient(nil, interceptor.Funcs{
			List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
				selector := (&client.ListOptions{}).ApplyOptions(opts).AsListOptions().FieldSelector
				if selectors = append(selectors, selector); selector != "" && !isSupported {
					return apierrors.NewBadRequest("field label not supported: spec.targetRef.name")
				}
				target := v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: "web", UID: "a"}
				list.(*v1alpha1.ApprovalList).Items = []v1alpha1.Approval{{Spec: v1alpha1.ApprovalSpec{TargetRef: target}}}
				return nil
			},
		})
		got, err := Approvals(t.Context(), server, v1alpha1.KindRollout, owner("a", "1"))
		if err != nil || len(got) != 1 || !slices.Equal(selectors, want) {
			t.Errorf("got %d Approvals and error %v with the selectors %q, want %q", len(got), err, selectors, want)
		}
	}
}
