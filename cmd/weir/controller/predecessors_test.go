package controller

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/region"
)

func TestPredecessors(t *testing.T) {
	scheme := daemon.NewScheme()
	type ref = v1alpha1.PredecessorReference
	eu := v1alpha1.ClusterReference{Name: "eu"}
	local, ring, remote := ref{Name: "api"}, ref{Name: "api", Kind: v1alpha1.KindCassandraRollout}, ref{Name: "api", ClusterRef: eu}
	api := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "api"}}
	cached := fake.NewClientBuilder().WithScheme(scheme).WithIndex(api, predecessorIndex, indexPredecessors).WithObjects(&v1alpha1.CassandraRollout{ObjectMeta: api.ObjectMeta})
	for name, after := range map[string]ref{"local": local, "ring": ring, "remote": remote, "other": {Name: "web", ClusterRef: eu}} {
		cached.WithObjects(&v1alpha1.Rollout{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
			Spec:       v1alpha1.RolloutSpec{ReleaseAfter: []v1alpha1.Predecessor{{PredecessorReference: after}}},
		})
	}
	var woken []string
	reader := readerOf(cached.Build(), fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build(), &v1alpha1.CassandraRollout{})
	p := &predecessors{
		cached: reader,
		remote: region.NewWatches(nil, nil, nil), wake: func(key client.ObjectKey) { woken = append(woken, key.Name) },
	}
	expectWoken := func(want ...string) {
		t.Helper()
		if slices.Sort(woken); !slices.Equal(woken, want) {
			t.Errorf("woke %v, want %v", woken, want)
		}
		woken = nil
	}
	ctx := t.Context()
	p.ObjectChanged(ctx, scopeOf("shop", local), nil, api)
	expectWoken("local")
	p.ObjectChanged(ctx, scopeOf("shop", remote), api, nil)
	expectWoken("remote")
	p.ObjectChanged(ctx, scopeOf("shop", local), api, api)
	p.ObjectChanged(ctx, scopeOf("pay", local), nil, api)
	expectWoken()
	p.ScopeChanged(ctx, scopeOf("shop", remote))
	expectWoken("other", "remote")
	if !p.Needs(ctx, scopeOf("shop", remote)) || p.Needs(ctx, scopeOf("pay", remote)) {
		t.Error("only namespace shop needs a watch")
	}

	if _, err := p.Get(ctx, "shop", remote); !errors.Is(err, rollout.ErrNotSynced) {
		t.Errorf("before the first list: %v", err)
	}
	expectRing := func(want string) {
		t.Helper()
		if _, err := p.Get(ctx, "shop", ring); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	expectRing("cassandra.enabled")
	rings := markWatched(reader, &v1alpha1.CassandraRollout{})
	expectRing("<nil>")
	rings.Stop()
	expectRing("cassandra.enabled")
	p.retry(ctx)
	expectWoken("ring")
	p.retry(ctx)
	expectWoken()
}
