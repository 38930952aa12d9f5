package controller

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestMissingKinds(t *testing.T) {
	for name, tc := range map[string]struct {
		kind  string
		err   error
		lists int
	}{
		"Missing":    {"VerticalPodAutoscalerList", &meta.NoKindMatchError{}, 2},
		"OtherError": {"VerticalPodAutoscalerList", errors.New("refused"), 3},
		"NoKind":     {"", &meta.NoKindMatchError{}, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			live := &slowReader{err: tc.err}
			r := liveReader{live, readerOf(nil, live), missingKindTTL}
			for _, delay := range []time.Duration{0, 0, missingKindTTL} {
				time.Sleep(delay)
				if err := r.List(t.Context(), &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "autoscaling.k8s.io/v1", Kind: tc.kind}}); !errors.Is(err, tc.err) {
					t.Errorf("%s: got error %v, want %v", name, err, tc.err)
				}
			}
			if live.lists != tc.lists {
				t.Errorf("%s: %d lists were made, want %d", name, live.lists, tc.lists)
			}
		})
	}
}

// TestRefusalHidesNoKind checks that a live read is sent although a restarting API server has just refused the kind.
func TestRefusalHidesNoKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		live := &slowReader{err: apierrors.NewNotFound(schema.GroupResource{}, "")}
		r := readerOf(nil, live, &v1alpha1.Freeze{})
		err := r.List(t.Context(), &v1alpha1.FreezeList{})
		live.err = nil
		if err := errors.Join(err, liveReader{live, r, kindPollInterval}.List(t.Context(), &v1alpha1.FreezeList{})); err != nil || live.lists != 2 {
			t.Errorf("got %d lists and error %v, want 2 and none", live.lists, err)
		}
	})
}
