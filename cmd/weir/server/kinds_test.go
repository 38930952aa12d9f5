package server

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ringsFail is a cluster that answers with an error when CassandraRollouts are listed.
type ringsFail struct {
	client.Reader
	err error
}

func (r ringsFail) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	if _, ok := list.(*v1alpha1.CassandraRolloutList); ok {
		return r.err
	}
	return nil
}

// TestReadableKinds checks that CassandraRollouts are optional, and that an outage is not mistaken for a
// missing kind.
func TestReadableKinds(t *testing.T) {
	for name, tc := range map[string]struct {
		err  error
		want int
	}{
		"Both":     {nil, 2},
		"NoCRD":    {&meta.NoKindMatchError{}, 1},
		"Disabled": {apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no")), 1},
		"Outage":   {errors.New("connection refused"), 0},
	} {
		if found, err := findReadable(t.Context(), ringsFail{err: tc.err}, nil); len(found.kinds) != tc.want || (err != nil) != (tc.want == 0) {
			t.Errorf("%s: got %d kinds and %v, want %d kinds", name, len(found.kinds), err, tc.want)
		}
	}
}

// classesFail is like ringsFail, for RolloutClasses and Approvals.
type classesFail ringsFail

func (c classesFail) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	switch list.(type) {
	case *v1alpha1.RolloutClassList, *v1alpha1.ApprovalList:
		return c.err
	}
	return nil
}

func TestClassesAreOptional(t *testing.T) {
	outage := errors.New("connection refused")
	for _, answer := range []error{nil, &meta.NoKindMatchError{}, apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no")), outage} {
		if found, err := findReadable(t.Context(), classesFail{err: answer}, nil); found.classes != (answer == nil) || found.approvals != found.classes || (err != nil) != errors.Is(answer, outage) {
			t.Errorf("%v: got %+v and error %v", answer, found, err)
		}
	}
}
