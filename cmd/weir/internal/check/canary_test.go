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

func TestCanary(t *testing.T) {
	const (
		rollout = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop},
  spec: {workloadRef: {kind: Deployment, name: web}, analysis: {templateRefs: [{name: web}]}},
  status: {release: {%s}, stable: {revision: 5d8f}, canary: {revision: 7c9b}}}`
		template = `{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: web, namespace: shop},
  spec: {metrics: [{name: errors, type: Ratio, ratio: {bad: 'http_requests_total{status="5xx"}', total: http_requests_total}}]}}`
		pod = `{apiVersion: v1, kind: Pod, status: {phase: Running, conditions: [{type: Ready, status: "True"}]},
  metadata: {name: web-%[1]s-abcde, namespace: shop, creationTimestamp: "%[2]s", labels: {app: web, pod-template-hash: %[1]s},
    ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-%[1]s, uid: "1", controller: true}]}}`
		ofCanary = `{namespace="shop",pod="web-7c9b-abcde",job="pods",instance="10.0.0.7:80"`
		up, down = "up" + ofCanary + "} 1\n", "up" + ofCanary + "} 0\n"
	)
	const under, old = "stage: Progressing", 3 * time.Minute
	const unseen = under + `, unseenSince: "2027-01-01T12:00:00Z"`
	for name, tc := range map[string]struct {
		release string
		age     time.Duration
		series  string
		want    []string
	}{
		"Seen":         {under, old, up + "http_requests_total" + ofCanary + `,status="2xx"} 5`, []string{"Pass metric errors"}},
		"NoRequestYet": {under, old, up, []string{"Pass metric errors"}},
		"ScrapeFails":  {under, old, down, []string{"Fail metric errors: the stable pods are scraped", "up is 0 for 10.0.0.7:80 in job pods", "!no target"}},
		"OtherPort":    {under, old, up + strings.Replace(down, ":80", ":81", 1), []string{"Pass metric errors"}},
		"NoTarget":     {under, old, "", []string{"Fail metric errors", "no target for 1 of 1 pods of the canary", "!up is 0"}},
		"JustStarted":  {under, 10 * time.Second, "", []string{"Warn metric errors: the canary has only just started"}},
		"NoRelease":    {"stage: Idle", old, down, []string{"Pass metric errors"}},
		"OnlySidecar": {
			unseen, old, down + strings.Replace(up, ":80", ":4191", 1),
			[]string{"Fail metric errors", "one of their ports (up is 0 for 10.0.0.7:80 in job pods)"},
		},
		"Renamed": {
			under, old, up + "http_server_requests_total" + ofCanary + `,status="2xx"} 5`,
			[]string{"Fail metric errors: the canary exports http_server_requests_total instead of http_requests_total", "update the template"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			created := now.Add(-tc.age).UTC().Format(time.RFC3339)
			objects := []string{
				fake.Deployment, fake.Source(""), template, fmt.Sprintf(rollout, tc.release), fmt.Sprintf(pod, "5d8f", created), fmt.Sprintf(pod, "7c9b", created),
			}
			c, r := fake.New(t, objects, fake.FastAPI+tc.series), &v1alpha1.Rollout{}
			if err := c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, r); err != nil {
				t.Fatal(err)
			}

			text := ""
			for _, l := range Run(t.Context(), c, Input{Rollout: r, HasLease: true, Now: now}).Lines {
				text += fmt.Sprintf("%s %s: %s\n", l.Result, l.Name, l.Message)
			}
			fake.Expect(t, text, tc.want...)
		})
	}
}
