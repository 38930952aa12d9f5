package controller

import (
	"context"
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// TestMayList checks that missing list permissions are detected. A controller that started without them
// would stop all other controllers.
func TestMayList(t *testing.T) {
	kind := appsv1.SchemeGroupVersion.WithKind(statefulSetKind)
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "statefulsets"}, "", errors.New("no right"))
	cases := map[string]struct {
		namespaces []string
		in         string
		err        error
		want       bool
	}{
		"Everywhere": {nil, "none", nil, true},
		"Nowhere":    {nil, metav1.NamespaceAll, forbidden, false},
		"One":        {[]string{"shop", "pay"}, "pay", forbidden, false},
		"Elsewhere":  {[]string{"shop", "pay"}, metav1.NamespaceAll, forbidden, true},
		"Trouble":    {nil, metav1.NamespaceAll, errors.New("timeout"), false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			live := fake.NewClientBuilder().WithScheme(clientgoscheme.Scheme).WithInterceptorFuncs(interceptor.Funcs{
				List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
					if o := (&client.ListOptions{}).ApplyOptions(opts); o.Namespace == tc.in {
						return tc.err
					}
					return c.List(ctx, list, opts...)
				},
			}).Build()
			got, err := mayList(t.Context(), live, tc.namespaces, kind)
			if got != tc.want || (err != nil) != (name == "Trouble") {
				t.Errorf("got %t, %v", got, err)
			}
		})
	}
}
