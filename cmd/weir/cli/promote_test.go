package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestPromoteListsWhatItSkips(t *testing.T) {
	api := fixture.Client().WithInterceptorFuncs(interceptor.Funcs{
		Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error { return nil },
	}).Build()
	for action, want := range map[v1alpha1.ApprovalAction]bool{v1alpha1.ActionPromote: true, v1alpha1.ActionAbort: false} {
		var out, errOut strings.Builder
		d := &decision{action: action}
		d.bindPreconditions(&cobra.Command{})
		if _, err := (&session{out: &out, errOut: &errOut}).record(t.Context(), api, explain.SubjectOf(fixture.LateRing()), d); err != nil {
			t.Fatal(err)
		}
		if strings.Count(out.String(), "\n") != 1 || (errOut.Len() > 0) != want {
			t.Errorf("%s: got the output %q and the errors %q", action, out.String(), errOut.String())
		}
		if want {
			fixture.WantTexts(t, errOut.String(), "all datacenters: approvals (next) and soak times (1h, 30m, 5m).")
		}
	}
}
