package apps

import (
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestHashedFiles releases a good version whose page names a script that the stable version lacks, and follows the advice.
func TestHashedFiles(t *testing.T) {
	t.Parallel()
	s := &service{Fixture: environment.NewFixture(t, "hashed-files")}
	s.Timeout = releaseTimeout
	program, err := os.ReadFile("testdata/hashed.py")
	s.Must(err)
	throttled(func() {
		s.Deploy(framework.ShopOptions{Replicas: 2, Template: func(pods *corev1.PodTemplateSpec) {
			c := &pods.Spec.Containers[0]
			c.Command, c.ReadinessProbe.TimeoutSeconds = []string{"python3", "-c", string(program)}, 10
		}})
	})
	users := s.startVisitors()
	users.await(history)
	manifests, _ := s.weirInside("init", framework.Name)
	t.Log(manifests)
	s.manage(manifests)
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) {
		r.Spec.Steps = []v1alpha1.Step{framework.Weight(25), framework.Hold(100, "20s")}
	}))

	s.Push("v2", nil)
	s.Await("the hold", func(r *v1alpha1.Rollout) bool {
		return r.Status.Wait.Gate == "version-skew" || len(r.Status.History) > 0
	})
	why := s.Weir(0, framework.Admin, "why", framework.Name)
	took := time.Since(time.Unix(0, users.firstBroken.Load()))
	t.Logf("%s after the first broken page:\n%s", took, why)
	if !strings.Contains(why, "each other's files") || !strings.Contains(why, "sessionAffinity") || took > 2*time.Minute {
		t.Fatal("why does not name the cause and the remedy within two minutes")
	}
	s.Await("the weight 0", func(r *v1alpha1.Rollout) bool { return r.Status.Exposure.Configured == "0%" })
	users.await(10 * time.Second)
	broken := users.broken.Load()
	users.await(time.Minute)

	s.MustKubectl(framework.Admin, "", "patch", "wro/"+framework.Name, "--type=merge", "-p", `{"spec": {"traffic": {"sessionAffinity": {}}}}`)
	r := s.Await("the next release to end", func(r *v1alpha1.Rollout) bool {
		return len(r.Status.History) > 1 || r.Status.Release.FailedRevision != ""
	})
	if h := r.Status.History; h[0].Result != v1alpha1.ResultPromoted || h[1].Result != v1alpha1.ResultSuperseded {
		t.Errorf("got the history %+v, want a promotion and no failure", h)
	}
	later := users.broken.Load() - broken
	t.Logf("%d pages broke before the hold, and %d afterward, of %d", broken, later, users.pages.Load())
	if later > 2 { // A page may be loading when a step begins.
		t.Error("pages have gone on breaking")
	}
}

const visitInterval = 250 * time.Millisecond

// visitors load the page and then the script that it names. Each is a new user who keeps cookies.
type visitors struct {
	service       *service
	pages, broken atomic.Int64
	// firstBroken is when the first script was not found, in Unix nanoseconds.
	firstBroken atomic.Int64
}

func (s *service) startVisitors() *visitors {
	v, ctx := &visitors{service: s}, s.T.Context()
	var running sync.WaitGroup
	s.T.Cleanup(running.Wait)
	running.Go(func() {
		for tick := time.Tick(visitInterval); ctx.Err() == nil; <-tick {
			jar, _ := cookiejar.New(nil) // It never fails.
			browser := &http.Client{Jar: jar, Timeout: 10 * time.Second}
			script, status := v.get(ctx, browser, "/")
			if status != http.StatusOK {
				continue
			}
			if _, status = v.get(ctx, browser, script); status == http.StatusNotFound {
				v.broken.Add(1)
				v.firstBroken.CompareAndSwap(0, time.Now().UnixNano())
			}
			v.pages.Add(1)
		}
	})
	return v
}

// get requests a path through the gateway. The status is 0 if there is no answer.
func (v *visitors) get(ctx context.Context, browser *http.Client, path string) (body string, status int) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, v.service.GatewayURL+path, nil)
	if err != nil {
		return "", 0
	}
	request.Host = v.service.Host()
	response, err := browser.Do(request)
	if err != nil {
		return "", 0
	}
	defer response.Body.Close() //nolint:errcheck // It is only read.
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return "", 0
	}
	return string(text), response.StatusCode
}

// await waits for the page loads of a period.
func (v *visitors) await(period time.Duration) {
	v.service.T.Helper()
	want := v.pages.Load() + int64(period/visitInterval)
	v.service.Eventually("more page loads", func(context.Context) error {
		return framework.Expect(v.pages.Load() >= want, "got %d of %d", v.pages.Load(), want)
	})
}
