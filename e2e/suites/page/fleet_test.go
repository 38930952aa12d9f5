package page

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"text/template"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/fakering"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// A service is a workload with a Rollout, and the input of testdata/fleet.tmpl. Its pods are
// simulated, unless it has Rate or Env.
type service struct {
	Namespace, Name string
	// Kind defaults to Deployment. Native omits the route.
	Kind     string
	Native   bool
	Replicas int
	// The release goes from Version to To, and adds the variable Env.
	Version, To, Env string
	// Steps are the Rollout's steps, and Spec is another of its fields.
	Steps, Spec string
	// Rate is the number of requests per second.
	Rate int
	// reaches is the state that the release reaches by itself.
	reaches framework.Condition
}

func (s *service) Image() string { return "registry.example.com/" + s.Name }

func (s *service) Commit() string {
	return fmt.Sprintf("https://git.example.com/acme/%s/commit/%.20x", s.Name, sha256.Sum256([]byte(s.Version)))
}

const (
	analyzed = "analysis: {warmUp: 1s, templateRefs: [{kind: ClusterAnalysisTemplate, name: http}]}"
	inBatch  = "rolloutClassName: batch"
	// The ring loses the messages from cutFrom to cutTo.
	cutFrom, cutTo = "eu-west-c-0", "us-east-a-1"
)

var services = []*service{
	{
		Namespace: "shop", Name: "checkout", Version: "v2.14.0", To: "v2.15.0", Replicas: 4, Rate: 40, Spec: analyzed, Env: "{name: WALLET_PAYMENTS, value: enabled}",
		Steps:   "[{weight: 10, gates: {hold: 1s}}, {weight: 25, gates: {hold: 10s, approvals: [{name: sre-leads, minApprovals: 2}]}}, {weight: 50, gates: {hold: 20m}}, {weight: 100}]",
		reaches: framework.InState(v1alpha1.ReasonWaitingForApproval),
	},
	{
		Namespace: "shop", Name: "storefront", Version: "v8.3.1", To: "v8.4.0", Replicas: 2, Rate: 30, Spec: analyzed, Steps: steps(1, "25m", 20, 50, 100),
		reaches: func(r *v1alpha1.Rollout) bool {
			return framework.AtStep(1)(r) && r.Status.Analysis.Verdict == v1alpha1.VerdictPass
		},
	},
	{
		Namespace: "shop", Name: "cart", Version: "v1.31.2", To: "v1.32.0", Replicas: 2, Rate: 10, Spec: analyzed, Env: `{name: ERROR_RATE, value: "0.18"}`,
		Steps: steps(0, "20m", 25, 50, 100), reaches: framework.RolledBack(1),
	},
	{Namespace: "shop", Name: "catalog", Version: "v5.0.3", To: "v5.1.0", Replicas: 3, Steps: steps(2, "", 50, 100), reaches: framework.Promoted(1)},
	{Namespace: "search", Name: "search-api", Version: "v3.8.0", To: "v3.9.0", Replicas: 6, Steps: steps(3, "20m", 1, 5, 25, 50, 100), reaches: framework.AtStep(3)},
	{
		Namespace: "search", Name: "recommendations", Version: "4f1c9e2", To: "b7a03d5", Replicas: 3, Spec: analyzed, Steps: steps(1, "20m", 10, 50, 100),
		reaches: framework.AtStep(0),
	},
	{
		Namespace: "search", Name: "ranker", Version: "v0.22.1", To: "v0.23.0", Replicas: 4, Native: true, Spec: "capacity: {type: Replace}",
		Steps: steps(1, "45m", 25, 50, 100), reaches: framework.AtStep(1),
	},
	{
		Namespace: "platform", Name: "thumbnails", Version: "v1.6.4", To: "v1.7.0", Replicas: 1, Env: "{name: CRASH_AFTER, value: 0s}",
		Steps: steps(0, "20m", 10, 50, 100), Spec: "progressDeadline: 1h",
		reaches: func(r *v1alpha1.Rollout) bool { return strings.Contains(r.Status.WaitingFor, "does not stay up") },
	},
	{Namespace: "platform", Name: "mailer", Version: "v2.2.0", To: "v2.3.0", Replicas: 2, Steps: steps(1, "20m", 10, 50, 100), reaches: framework.AtStep(1)},
	{Namespace: "platform", Name: "accounts", Version: "v6.11.0", To: "v6.11.1", Replicas: 3, Steps: steps(1, "20m", 5, 20, 50, 100), reaches: framework.AtStep(1)},
	{Namespace: "platform", Name: "webhooks", Version: "v1.0.9", To: "v1.0.9", Replicas: 1, Steps: steps(0, "20m", 10, 100), reaches: framework.InState(v1alpha1.ReasonStable)},
	{Namespace: "billing", Name: "invoices", Version: "v4.7.2", To: "v4.8.0", Replicas: 2, Steps: steps(0, "20m", 10, 50, 100), reaches: framework.InState(v1alpha1.ReasonFrozen)},
	{
		Namespace: "data", Name: "sessions", Kind: "StatefulSet", Version: "7.4.1", To: "7.4.2", Replicas: 5, Native: true,
		Steps: "[{replicas: 1, gates: {hold: 1s}}, {replicas: 2, gates: {hold: 30m}}, {replicas: 100%}]", reaches: framework.AtStep(1),
	},
	{Namespace: "data", Name: "exports", Version: "v0.9.4", To: "v0.9.5", Replicas: 2, Spec: inBatch, Steps: steps(0, "30m", 5, 25, 50, 100), reaches: framework.AtStep(0)},
	// The last one is pushed when exports has the only slot of their class.
	{Namespace: "data", Name: "reports", Version: "v1.4.0", To: "v1.5.0", Replicas: 2, Spec: inBatch, Steps: steps(0, "20m", 10, 50, 100), reaches: framework.InState(v1alpha1.ReasonQueued)},
}

// steps returns steps with a soak time, of which the first few take only a second.
func steps(short int, hold v1alpha1.Duration, weights ...int) string {
	all := make([]string, len(weights))
	for i, weight := range weights {
		soak := hold
		if i < short {
			soak = "1s"
		}
		all[i] = fmt.Sprintf("{weight: %d, gates: {hold: %s}}", weight, soak)
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// A fleet has a fixture for each namespace.
type fleet map[string]*framework.Fixture

// apply applies templates of testdata/fleet.tmpl to each of the values, as a user.
func apply[T any](t *testing.T, user framework.User, values []T, names ...string) {
	t.Helper()
	templates, err := template.ParseFiles("testdata/fleet.tmpl")
	framework.Must(t, err)
	var manifests strings.Builder
	for _, name := range names {
		for _, value := range values {
			framework.Must(t, templates.ExecuteTemplate(&manifests, name, value))
		}
	}
	_, _, err = environment.Kubectl(t.Context(), user, manifests.String(), "apply", "--server-side", "-f", "-")
	framework.Must(t, err)
}

// push applies the new versions of services.
func push(t *testing.T, old ...*service) {
	t.Helper()
	pushed := make([]*service, len(old))
	for i, s := range old {
		pushed[i] = new(*s)
		pushed[i].Version = s.To
	}
	apply(t, framework.Carol, pushed, "workload")
}

// newFleet lets the controller bring the services and a ring into their states.
func newFleet(t *testing.T) fleet {
	t.Helper()
	f := fleet{}
	for _, s := range services {
		if f[s.Namespace] == nil {
			f[s.Namespace] = newFixture(t, s.Namespace)
		}
	}
	var racks []map[string]string
	for _, rack := range []string{"a", "b", "c"} {
		racks = append(racks, map[string]string{"dc": "eu-west", "rack": rack}, map[string]string{"dc": "us-east", "rack": rack})
	}
	apply(t, framework.Carol, racks, "rack")
	apply(t, framework.Admin, []any{nil}, "shared")
	apply(t, framework.Admin, services, "workload", "route", "rollout")
	for _, s := range services {
		f[s.Namespace].AwaitNamed(s.Name, s.Name+" to be stable", framework.InState(v1alpha1.ReasonStable))
		if s.Rate > 0 {
			f[s.Namespace].LoadHost(s.Name, s.Name+".example.com", load.HTTP, s.Rate)
		}
	}
	f["billing"].Weir(0, framework.Admin, "freeze", "quarter-end", "--for=36h", "--reason=Closing the books")
	ring := breakRing(f["data"])         // Meanwhile, the stable versions serve the requests that a latency threshold needs.
	f["shop"].Timeout += 5 * time.Minute // A comparison needs many requests.
	last := len(services) - 1
	push(t, services[:last]...)
	for i, s := range services {
		if i == last {
			push(t, s)
		}
		f[s.Namespace].AwaitNamed(s.Name, "the release of "+s.Name, s.reaches)
	}

	f["shop"].Weir(0, framework.Bob, "approve", "checkout", leads, "--reason=Wallet payments work in staging")
	f["shop"].AwaitApprovals(leads + " by bob")
	platform := f["platform"]
	platform.Weir(0, framework.Alice, "abort", "mailer", "--reason=Wrong sender address")
	platform.MustKubectl(framework.Admin, "", "patch", "rollout/accounts", "--type=merge", "-p", `{"spec": {"paused": true}}`)
	platform.MustKubectl(framework.Admin, "", "patch", "rollout/webhooks", "--type=merge", "-p", `{"spec": {"rolloutClassName": "critical"}}`)
	platform.AwaitNamed("mailer", "the abort", framework.InState(v1alpha1.ReasonRolledBack))
	platform.AwaitNamed("accounts", "the pause", framework.InState(v1alpha1.ReasonPaused))
	platform.AwaitNamed("webhooks", "the mistake to be found", framework.InState(v1alpha1.ReasonInvalidSpec))
	f["search"].Timeout += 5 * time.Minute // Weir waits two minutes for the first metrics, and three more before it calls a person.
	f["search"].AwaitNamed("recommendations", "its metrics to be missed", framework.InState(v1alpha1.ReasonHeld))
	f["data"].Timeout += 5 * time.Minute // That is how long a connection may be broken.
	ring.Await("the ring to be held", func(r *v1alpha1.CassandraRollout) bool {
		return meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady).Reason == v1alpha1.ReasonHeld
	})
	return f
}

// breakRing starts a release of the ring, and stops it with a broken connection.
func breakRing(f *framework.Fixture) *fakering.Nodes {
	f.T.Helper()
	ring := fakering.Reconcile(f, "orders-db", time.Second)
	ring.Await("the ring to be stable", func(r *v1alpha1.CassandraRollout) bool {
		ready := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady)
		return ready != nil && ready.Reason == v1alpha1.ReasonStable
	})
	f.MustKubectl(framework.Carol, "", "set", "image", "statefulsets", "-l", "dc", "cassandra=cassandra:5.0.6")
	ring.Await("the second step", func(r *v1alpha1.CassandraRollout) bool {
		return r.Status.Release.StepIndex == 1 && r.Status.Restarting != nil
	})
	ring.Cut(cutFrom, cutTo)
	ring.Await("the broken connection", func(r *v1alpha1.CassandraRollout) bool {
		return r.Status.Wait.Obstacle.Broken
	})
	return ring
}
