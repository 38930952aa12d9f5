package people

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestRollbackDoesNotWaitForTheChat measures the time from an abort to weight 0, by turns
// while the chat and a webhook answer and while both hang. WEIR_E2E_PAIRS is how often.
func TestRollbackDoesNotWaitForTheChat(t *testing.T) {
	pairs := 3
	if n, err := strconv.Atoi(os.Getenv("WEIR_E2E_PAIRS")); err == nil {
		pairs = n
	}
	shop, err := environment.NewShop(t.Context(), "pairs", framework.ShopOptions{Replicas: 1})
	must(t, err)
	useChat(t)
	var hang sync.RWMutex
	serve(t, badIP+":8082", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		hang.RLock()
		defer hang.RUnlock()
		_, _ = io.WriteString(w, `{"answer": "wait"}`)
	}))
	system := v1alpha1.ChannelReference{Name: "slow"}
	secretFor(t, system.Name, "http://"+badHost+":8082/")
	apply(t, shop, systemChannel(system.Name))
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "slow", ChannelRef: &system}}}
	must(t, shop.CreateRollout(t.Context(), v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{step},
		Notifications: []v1alpha1.Notification{{ChannelRef: system}, {ChannelRef: v1alpha1.ChannelReference{Name: "releases"}}},
	}))
	var answering, hanging []time.Duration
	for i := range 2 * pairs {
		version := fmt.Sprintf("v%d", i+2)
		// The one that goes first differs from pair to pair.
		if (i+i/2)%2 == 0 {
			answering = append(answering, abort(t, shop, version))
			continue
		}
		end := chat.Hang()
		hang.Lock()
		hanging = append(hanging, abort(t, shop, version))
		hang.Unlock()
		end()
	}
	with, without := median(hanging), median(answering)
	t.Logf("from the abort to weight 0, medians of %d: %s while chat and webhook hang, %s while they answer", pairs, with, without)
	// A message that hangs lasts for 15 seconds. Less is what a busy machine does.
	if with > without+5*time.Second {
		t.Errorf("a rollback takes %s while chat and webhook hang, and %s while they answer", with, without)
	}
}

// abort releases a version, aborts it at its first step, and gives the time that its
// traffic took to be gone.
func abort(t *testing.T, shop *framework.Shop, version string) time.Duration {
	t.Helper()
	must(t, shop.Release(t.Context(), version, nil))
	r, err := shop.AwaitRollout(t.Context(), "the first step of "+version, patience, func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.VerifiedAt != nil && r.Status.Release.Stage == v1alpha1.StageProgressing
	})
	must(t, err)
	routes, err := shop.Admin.Watch(t.Context(), &gatewayv1.HTTPRouteList{}, client.InNamespace(shop.Namespace))
	must(t, err)
	defer routes.Stop()
	began := time.Now()
	must(t, shop.Admin.Create(t.Context(), &v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Namespace: shop.Namespace, GenerateName: "abort-"},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: r.Name, UID: r.UID}, Release: r.Status.Release.Number,
			Revision: r.Status.Canary.Revision, Action: v1alpha1.ActionAbort, Approver: &v1alpha1.Approver{Username: "admin"},
		},
	}))
	for event := range routes.ResultChan() {
		if route, ok := event.Object.(*gatewayv1.HTTPRoute); ok && canaryWeight(route) == 0 {
			took := time.Since(began)
			_, err := shop.AwaitRollout(t.Context(), "the rollback of "+version, patience, framework.InStage(v1alpha1.StageAborted))
			must(t, err)
			return took
		}
	}
	t.Fatal(errors.New("the watch of the routes ended before the rollback"))
	return 0
}

// canaryWeight is the weight of all backends but the shop's own.
func canaryWeight(route *gatewayv1.HTTPRoute) int32 {
	var weight int32
	for _, rule := range route.Spec.Rules {
		for _, backend := range rule.BackendRefs {
			if backend.Name != framework.Name && backend.Weight != nil {
				weight += *backend.Weight
			}
		}
	}
	return weight
}

func median(times []time.Duration) time.Duration {
	slices.Sort(times)
	return times[len(times)/2]
}
