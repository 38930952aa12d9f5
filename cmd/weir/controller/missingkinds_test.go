package controller

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestMissingKinds(t *testing.T) {
	for name, tc := range map[string]struct {
		kind  string
		err   error
		lists int
	}{
		"Missing":    {"VerticalPodAutoscalerList", &meta.NoKindMatchError{}, 2},
		"OtherError": {"VerticalPodAutoscalerList", errors.New("refused"), 3},
		"Typed":      {"", &meta.NoKindMatchError{}, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			live := &slowReader{err: tc.err}
			r := withMissingKinds(live, missingKindTTL)
			for _, delay := range []time.Duration{0, 0, missingKindTTL} {
				time.Sleep(delay)
				if err := r.List(t.Context(), &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{Kind: tc.kind}}); !errors.Is(err, tc.err) {
					t.Errorf("%s: got error %v, want %v", name, err, tc.err)
				}
			}
			if live.lists != tc.lists {
				t.Errorf("%s: %d lists were made, want %d", name, live.lists, tc.lists)
			}
		})
	}
}
