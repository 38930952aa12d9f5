package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

func TestClosedPortIsNoCause(t *testing.T) {
	const (
		rollout = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop},
  spec: {workloadRef: {kind: Deployment, name: web}, analysis: {templateRefs: [{name: web}]}}}`
		template = `{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: web, namespace: shop},
  spec: {metrics: [{name: counters, type: Counters}]}}`
		policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: weir, namespace: weir, labels: {app.kubernetes.io/name: weir}},
  spec: {podSelector: {matchLabels: {app.kubernetes.io/name: weir}}, egress: [{ports: [{port: 80}]}]}}`
	)
	source := strings.Replace(fake.Source(""), `status: "True"`, `status: "False", reason: Unreachable, message: "server error: 503"`, 1)
	c := fake.New(t, []string{fake.Deployment, source, template, rollout, policy}, fake.FastAPI)
	r := &v1alpha1.Rollout{}
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, r); err != nil {
		t.Fatal(err)
	}

	text := ""
	for _, l := range Run(t.Context(), c, Input{Rollout: r, HasLease: true, Now: time.Now()}).Lines {
		text += fmt.Sprintf("%s %s: %s\n", l.Result, l.Name, l.Message)
	}

	fake.Expect(t, text, "Fail source: MetricSource main is not ready: server error: 503", "!503; NetworkPolicy", "Warn network: NetworkPolicy weir/weir")
}
