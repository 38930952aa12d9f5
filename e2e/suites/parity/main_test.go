// Package parity plays the same script in two namespaces, one with a Rollout and one without, while both get
// requests. All versions are good, except in an incident. The namespace without Weir says what is right:
//
//   - Weir's side has no outage that the other lacks (requests_test.go).
//   - In the end both are the same, or Weir has told a person what it waits for (end_test.go).
//   - No version passes the approval without it, and an aborted one stays out (gates_test.go).
//   - A drain finishes (drain_test.go), and the stable version keeps its configuration (config_test.go).
//   - In an incident, Weir's side recovers nearly as soon as the other (incident_test.go).
//
// differences_test.go has the exceptions. Package framework/parity has the scripts and their generator.
package parity

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
)

var (
	seed    = flag.Uint64("seed", 1, "the seed of the first drawn script")
	scripts = flag.Uint64("scripts", 4, "the number of scripts to draw")
	rounds  = flag.Int("shrink", 3, "the most rounds of replays that shorten a failed script")
	replay  = os.Getenv("WEIR_PARITY_SCRIPT")
)

var (
	env *framework.Environment
	// api writes for the team. cached reads from watches, and returns objects that must not be changed.
	api    client.Client
	cached cache.Cache
	// inside sends requests within the sandbox's network.
	inside *http.Client
	// outages is the folder of the files that make an image fail.
	outages string
)

func TestMain(m *testing.M) {
	flags := []string{"--scrape-interval=5s", "--no-audit", "--nodes=10"}
	if framework.PausedMode() {
		flags = append(flags, "--disable-mutating-policies")
	}
	os.Exit(framework.Main(m, "parity", flags, prepare))
}

func prepare(ctx context.Context, s *framework.Sandbox) (err error) {
	parallel, err := strconv.Atoi(flag.Lookup("test.parallel").Value.String())
	if err != nil {
		return err
	}
	slots, outages = make(chan struct{}, parallel), s.Dir
	// All requests go through the gateway, which reads the Services' endpoints itself.
	if s.KubeProxy {
		if _, err := s.Run(ctx, "stop", "kube-proxy"); err != nil {
			return err
		}
	}
	inside = &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		DialContext: control.NewClient(s.Dir).DialContext, MaxIdleConnsPerHost: 2 * parallel,
	}}
	paused := framework.PausedMode()
	env, err = framework.NewEnvironment(ctx, s, framework.Options{
		ALB: true, WithoutMutatingPolicies: paused,
		ControllerArgs: []string{fmt.Sprint("--concurrency=", 2*parallel), "--leader-elect=false"},
	})
	if err != nil {
		return err
	}
	config, err := s.Config(framework.Admin)
	if err != nil {
		return err
	}
	config.WarningHandlerWithContext = warnings{}
	scheme := framework.Scheme()
	if err := autoscalingv1.AddToScheme(scheme); err != nil {
		return err
	}
	if api, err = client.New(config, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	cached, err = cache.New(config, cache.Options{
		Scheme: scheme, DefaultTransform: cache.TransformStripManagedFields(), DefaultUnsafeDisableDeepCopy: ptr.To(true),
	})
	if err != nil {
		return err
	}
	go func() { _ = cached.Start(ctx) }() // If it fails, so does every read.
	cached.WaitForCacheSync(ctx)
	class := &networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "alb"}, Spec: networkingv1.IngressClassSpec{Controller: alb.Controller}}
	if err := api.Create(ctx, class); err != nil {
		return err
	}
	return startClock(ctx)
}

// TestDrawn plays the scripts of consecutive seeds.
func TestDrawn(t *testing.T) {
	t.Parallel()
	first := *seed
	if framework.PausedMode() { // The two modes play different scripts.
		first += *scripts
	}
	for i := range *scripts {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) { check(t, parity.Draw(first+i), *rounds) })
	}
}

// TestStories plays a few scripts that are short enough for every merge.
func TestStories(t *testing.T) { checkAll(t, stories) }

// TestKept plays the scripts that have failed before.
func TestKept(t *testing.T) { checkAll(t, kept) }

// TestReplay plays the script in WEIR_PARITY_SCRIPT, or else one without steps.
func TestReplay(t *testing.T) {
	checkAll(t, map[string]string{"script": cmp.Or(replay, string(parity.ByRoute))})
}

func checkAll(t *testing.T, texts map[string]string) {
	t.Parallel()
	for name, text := range texts {
		t.Run(name, func(t *testing.T) {
			s, err := parity.Parse(text)
			framework.Must(t, err)
			check(t, s, 0)
		})
	}
}

// check plays a script. If it fails, check looks for a shorter one that fails in the same way.
func check(t *testing.T, s parity.Script, rounds int) {
	t.Parallel()
	target := "suite-parity"
	if framework.PausedMode() {
		target, s.Versioned, s.Hook = "paused-parity", false, false // They need MutatingAdmissionPolicy.
	}
	result := run(t.Context(), s)
	if result.failure == nil {
		t.Logf("%s\n%s", s, result.summary)
		return
	}
	framework.Unsafe(t, "%v\nscript: %s\n%s", result.failure, s, result.log)
	shortest := parity.Shrink(s, rounds, func(shorter parity.Script) bool {
		f := run(t.Context(), shorter).failure
		return f != nil && f.rule == result.failure.rule
	})
	t.Errorf("%s, to replay the shortest script: make %s SCRIPT='%s'", result.failure.rule, target, shortest)
}
