package sets

import (
	"context"
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestSameVersion(t *testing.T) {
	revision := func(name, chart, checksum string) client.Object {
		r := &appsv1.ControllerRevision{}
		r.Name = name
		r.Data.Raw = fmt.Appendf(nil, `{"spec":{"template":{"metadata":{"labels":{"helm.sh/chart":%q},"annotations":{"checksum/config":%q}}}}}`, chart, checksum)
		return r
	}
	live := fake.NewClientBuilder().WithObjects(revision("stable", "1", "a"), revision("failed", "2", "b"), revision("relabeled", "3", "b"), revision("fix", "2", "c")).Build()
	known := &v1alpha1.StatefulSetStatus{From: "stable", Revision: "failed", FailedRevision: "failed", OtherFailedRevision: "deleted"}
	for name, tc := range map[string]struct {
		newest  string
		refusal error
		want    []string
		fails   bool
	}{
		"ChartLabel": {newest: "relabeled", want: []string{"failed"}},
		"Checksum":   {newest: "fix"},
		"Known":      {newest: "failed", refusal: context.DeadlineExceeded},
		"Timeout":    {newest: "relabeled", refusal: context.DeadlineExceeded, fails: true},
		"Forbidden":  {newest: "relabeled", refusal: apierrors.NewForbidden(appsv1.Resource("controllerrevisions"), "", nil)},
	} {
		c := &cluster{live: live}
		if tc.refusal != nil {
			c.live = interceptor.NewClient(live, interceptor.Funcs{
				Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
					return tc.refusal
				},
			})
		}
		got, err := c.readSameVersion(t.Context(), &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: tc.newest}}, known)
		if !slices.Equal(got, tc.want) || (err != nil) != tc.fails {
			t.Errorf("%s: got %v and error %v, want %v", name, got, err, tc.want)
		}
	}
}
