package dashboard

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// rolloutIn returns a Rollout whose release 7 is in the given state.
func rolloutIn(name, state string, stage v1alpha1.Stage, gates ...string) *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID("uid-" + name)}}
	r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: state, Message: name + " is like this."}}
	r.Status.Canary = v1alpha1.RevisionStatus{Revision: "w7", Replicas: 1, AvailableReplicas: 1}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 7, Stage: stage, Position: "1/2", ReleaseChange: v1alpha1.ReleaseChange{Change: "web 1.4.2 to 1.5.0"}}
	for _, gate := range gates {
		r.Spec.Steps = append(r.Spec.Steps, v1alpha1.Step{Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: gate}}}})
		r.Status.Release.Gates = append(r.Status.Release.Gates, v1alpha1.GateStatus{Type: v1alpha1.GateApproval, Name: gate, State: v1alpha1.GateWaiting})
	}
	return r
}

func waiting(name string) *v1alpha1.Rollout {
	return rolloutIn(name, v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, "sre-leads")
}

// visitor is an HTTP client for a dashboard that runs on a fake cluster.
type visitor struct {
	t       *testing.T
	cluster client.WithWatch
	url     string
	cookie  *http.Cookie
	// lacks lists the verbs that the user is denied.
	lacks []string

	mu     sync.Mutex
	isDown bool
}

func (v *visitor) setDown(outageError bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.isDown = outageError
}

func (v *visitor) outageError() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.isDown {
		return errors.New("connection refused")
	}
	return nil
}

// visit starts a dashboard on a fake cluster with the given objects.
func visit(t *testing.T, objects ...client.Object) *visitor {
	t.Helper()
	return visitWith(t, Options{}, objects...)
}

// visitWith is like visit, but takes the metrics source from the given options.
func visitWith(t *testing.T, metrics Options, objects ...client.Object) *visitor {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(v1alpha1.AddToScheme(scheme), authorizationv1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	v := &visitor{t: t}
	v.cluster = fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if review, ok := o.(*authorizationv1.SelfSubjectAccessReview); ok {
				review.Status.Allowed = !slices.Contains(v.lacks, review.Spec.ResourceAttributes.Verb)
				return v.outageError()
			}
			return errors.Join(v.outageError(), c.Create(ctx, o, opts...))
		},
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			if err := v.outageError(); err != nil {
				return err
			}
			return c.Get(ctx, key, o, opts...)
		},
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if err := v.outageError(); err != nil {
				return err
			}
			return c.List(ctx, list, opts...)
		},
		Watch: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) (watch.Interface, error) {
			if err := v.outageError(); err != nil {
				return nil, err
			}
			return c.Watch(ctx, list, opts...)
		},
	}).Build()
	d, err := newDashboard(Options{
		Prometheus: metrics.Prometheus, API: metrics.API, Cluster: "prod-eu", User: "alice", Namespace: "shop", Client: v.cluster,
		Explain: func(_ context.Context, s *explain.Subject, _ *v1alpha1.Rollout) (explain.Explanation, error) {
			return s.Explain(time.Now()), nil
		},
		Record: func(ctx context.Context, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
			a := &v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "decision"}, Spec: decision}
			return a, v.cluster.Create(ctx, a)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	d.caches().follow(t.Context())
	server := httptest.NewUnstartedServer(nil)
	g := newGuard(server.Listener.Addr().String(), d.handler())
	server.Config.Handler = g
	server.Start()
	t.Cleanup(server.Close)
	v.url = server.URL
	welcome := v.do(v.request(http.MethodGet, strings.TrimPrefix(g.url(), v.url), nil))
	for _, c := range welcome.Cookies() {
		v.cookie = c
	}
	if v.cookie == nil || !v.cookie.HttpOnly || v.cookie.SameSite != http.SameSiteStrictMode {
		t.Fatalf("the printed URL gives the cookie %v", v.cookie)
	}
	return v
}

func (v *visitor) request(method, path string, form url.Values) *http.Request {
	v.t.Helper()
	r, err := http.NewRequestWithContext(v.t.Context(), method, v.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		v.t.Fatal(err)
	}
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Origin", v.url)
	}
	if v.cookie != nil {
		r.AddCookie(v.cookie)
	}
	return r
}

// do sends a request and reads the whole answer. It follows no redirect.
func (v *visitor) do(r *http.Request) *http.Response {
	v.t.Helper()
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		v.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		v.t.Fatal(err)
	}
	response.Body = io.NopCloser(strings.NewReader(string(body)))
	return response
}

// reads returns the body of the page at path.
func (v *visitor) reads(path string) string {
	v.t.Helper()
	return body(v.t, v.do(v.request(http.MethodGet, path, nil)))
}

func body(t *testing.T, r *http.Response) string {
	t.Helper()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// form returns the hidden fields of the form with the given id.
func (v *visitor) form(path, id string) url.Values {
	v.t.Helper()
	page := v.reads(path)
	_, after, found := strings.Cut(page, `id="`+id+`"`)
	if !found {
		v.t.Fatalf("the page has no form %s:\n%s", id, page)
	}
	after, _, _ = strings.Cut(after, "</form>")
	form := url.Values{}
	for _, field := range regexp.MustCompile(`type="hidden" name="([^"]*)" value="([^"]*)"`).FindAllStringSubmatch(after, -1) {
		form.Set(field[1], field[2])
	}
	return form
}

// recorded returns all Approvals in the cluster.
func (v *visitor) recorded() []v1alpha1.Approval {
	v.t.Helper()
	list := &v1alpha1.ApprovalList{}
	if err := v.cluster.List(v.t.Context(), list); err != nil {
		v.t.Fatal(err)
	}
	return list.Items
}

const (
	payPage = "/rollouts/shop/pay"
	approve = "rollout-shop-pay-7-approve-sre-leads"
	reject  = "rollout-shop-pay-7-reject-sre-leads"
)

// TestGuard checks that requests with the wrong host, key or origin are rejected.
func TestGuard(t *testing.T) {
	v := visit(t, waiting("pay"))
	cases := map[string]struct {
		reason string
		change func(*http.Request)
		status int
	}{
		"Host":      {"a name that leads here may be another site's", func(r *http.Request) { r.Host = "weir.example.com" }, http.StatusMisdirectedRequest},
		"Localhost": {"another name of this machine was not printed", func(r *http.Request) { r.Host = strings.Replace(r.Host, "127.0.0.1", "localhost", 1) }, http.StatusMisdirectedRequest},
		"NoKey":     {"other users share the machine", func(r *http.Request) { r.Header.Del("Cookie") }, http.StatusForbidden},
		"WrongKey": {"and may guess", func(r *http.Request) {
			r.Header.Del("Cookie")
			r.AddCookie(&http.Cookie{Name: v.cookie.Name, Value: "A" + v.cookie.Value[1:]})
			if v.cookie.Value[0] == 'A' {
				r.Header.Del("Cookie")
			}
		}, http.StatusForbidden},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			for _, r := range []*http.Request{v.request(http.MethodGet, payPage, nil), v.request(http.MethodPost, "/decisions", v.form(payPage, approve))} {
				tc.change(r)
				answer := v.do(r)
				if text := body(t, answer); answer.StatusCode != tc.status || strings.Contains(text, "pay") {
					t.Errorf("%s: %s: got %d, want %d:\n%s", tc.reason, r.Method, answer.StatusCode, tc.status, text)
				}
			}
		})
	}
	for name, value := range map[string]string{"Origin": "https://example.com", "Sec-Fetch-Site": "cross-site"} {
		r := v.request(http.MethodPost, "/decisions", v.form(payPage, approve))
		r.Header.Set(name, value)
		if answer := v.do(r); answer.StatusCode != http.StatusForbidden {
			t.Errorf("a form with %s %s: got %d", name, value, answer.StatusCode)
		}
	}
	if all := v.recorded(); len(all) > 0 {
		t.Errorf("these were recorded: %+v", all)
	}
	if got := v.do(v.request(http.MethodGet, "/", nil)).Header.Get("Content-Security-Policy"); got != policy {
		t.Errorf("the policy is %q", got)
	}
}

// TestList checks that releases that need attention come first, and that stable releases are hidden by default.
func TestList(t *testing.T) {
	bad := rolloutIn("cart", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted)
	bad.Status.Conditions[0].Message = "<script>alert(1)</script>"
	ring := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	ring.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonBlocked}}
	v := visit(t, bad, waiting("pay"), rolloutIn("search", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing), ring,
		rolloutIn("web", v1alpha1.ReasonStable, v1alpha1.StageIdle))
	inOrder(t, v.reads("/"), "(2) Weir prod-eu", "namespace shop", "alice", "2 of 5 need a person.", "Need a person", "shop/orders", "cannot release: Blocked",
		"shop/pay", "waits for approval sre-leads, 0 of 1", "web 1.4.2 to 1.5.0", "Approve sre-leads",
		"Rolled back", "shop/cart", "has rolled back release 7", "Under way", "shop/search", "Show 1 that is stable")
	inOrder(t, v.reads("/?stable=show"), "shop/search", "Stable", "shop/web", "Hide stable releases")
	if found := v.reads("/?filter=we"); !strings.Contains(found, "shop/web") || strings.Contains(found, "shop/pay") {
		t.Errorf("the filter finds\n%s", found)
	}
	if text := v.reads("/rollouts/shop/cart"); strings.Contains(text, "<script>alert") || !strings.Contains(text, "&lt;script&gt;alert") {
		t.Errorf("a message is not shown as text:\n%s", text)
	}
	inOrder(t, visit(t).reads("/"), "No releases to show.", "kind: Rollout", "start the page with")
}

// inOrder fails the test unless text contains the wanted strings in order.
func inOrder(t *testing.T, text string, want ...string) {
	t.Helper()
	text = html.UnescapeString(text)
	rest := text
	for _, w := range want {
		_, after, found := strings.Cut(rest, w)
		if !found {
			t.Fatalf("%q is missing, or not in its place:\n%s", w, text)
		}
		rest = after
	}
}

// TestRelease checks that the page shows the same explanation as the command line.
func TestRelease(t *testing.T) {
	r := waiting("pay")
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "25%", Configured: "25%"}
	r.Status.History = []v1alpha1.HistoryEntry{{Number: 6, Revision: "w6", Result: v1alpha1.ResultPromoted, Approvers: []string{"bob"}}}
	v := visit(t, r)
	text := v.reads(payPage)
	e := explain.New(r, time.Now())
	want := []string{"Release 7: web 1.4.2 to 1.5.0", e.Standing(), e.Message, "Approve sre-leads", "Reject sre-leads...", "Abort...", "Weir rolls the release back."}
	want = append(want, explain.SharesTitle, "accepted by the data plane", "nothing yet", explain.GatesTitle, "Waiting", "Next steps")
	want = append(want, e.Next...)
	inOrder(t, text, append(want, "History", "Approved by", "Promoted", "bob")...)
	// The Content-Security-Policy forbids inline styles and scripts.
	if found := regexp.MustCompile(`<[^>]* (style|on[a-z]+)=|<script>|<style>`).FindString(text); found != "" {
		t.Errorf("the page contains %s", found)
	}
	for path, status := range map[string]int{"/rollouts/shop/none": http.StatusNotFound, "/pods/shop/pay": http.StatusNotFound} {
		if answer := v.do(v.request(http.MethodGet, path, nil)); answer.StatusCode != status {
			t.Errorf("%s: got %d, want %d", path, answer.StatusCode, status)
		}
	}
}

// TestRights checks that the page hides forbidden buttons and names the missing permission.
func TestRights(t *testing.T) {
	const missing = "it needs verb approve on rollouts/sre-leads in group weir.dev"
	v := visit(t, waiting("pay"))
	form := v.form(payPage, approve)
	carol := visit(t, waiting("pay"))
	carol.lacks = []string{"approve"}
	text := carol.reads(payPage)
	if strings.Contains(text, approve) || strings.Contains(text, reject) || !strings.Contains(text, missing) || !strings.Contains(text, "Abort...") {
		t.Errorf("a user who may not approve sees\n%s", text)
	}
	if text := carol.reads("/"); strings.Contains(text, "Approve sre-leads") {
		t.Errorf("a user who may not approve sees\n%s", text)
	}
	nobody := visit(t, waiting("pay"))
	nobody.lacks = []string{"create"}
	if text := nobody.reads(payPage); strings.Contains(text, "<form") || !strings.Contains(text, "it needs verb create on approvals") {
		t.Errorf("a user who may not create Approvals sees\n%s", text)
	}
	if form.Get("gate") != "sre-leads" {
		t.Errorf("the form for an authorized user is %v", form)
	}
}

// TestDecide checks that a button creates an Approval, and only for the displayed release.
func TestDecide(t *testing.T) {
	t.Run("Approve", func(t *testing.T) {
		v := visit(t, waiting("pay"))
		answer := v.do(v.request(http.MethodPost, "/decisions", v.form("/", approve)))
		if answer.StatusCode != http.StatusSeeOther {
			t.Fatalf("got %d:\n%s", answer.StatusCode, body(t, answer))
		}
		want := v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: "pay", UID: "uid-pay"}, Release: 7, Revision: "w7", Action: v1alpha1.ActionApprove, Gate: "sre-leads",
		}
		if all := v.recorded(); len(all) != 1 || all[0].Spec != want {
			t.Errorf("recorded %+v, want %+v", all, want)
		}
		inOrder(t, v.reads(answer.Header.Get("Location")), "Approve gate sre-leads of rollout pay, release 7", "The controller has not looked at it yet.")
	})
	cases := map[string]struct {
		reason string
		form   string
		change map[string]string
		status int
		want   string
	}{
		"OldPage":    {"a newer release is another one", approve, map[string]string{"release": "6", "revision": "w6"}, http.StatusConflict, "your page showed release 6 (revision w6), but the latest is release 7"},
		"NewRollout": {"so is one of a Rollout that was made anew", approve, map[string]string{"uid": "other"}, http.StatusConflict, "Review it and decide again"},
		"NoGate":     {"what would have no effect is not recorded", approve, map[string]string{"gate": "none"}, http.StatusConflict, "has no approval gate named"},
		"NoRollout":  {"what is gone is said", approve, map[string]string{"name": "none"}, http.StatusNotFound, "there is no such release"},
		"NoKind":     {"a kind that is none has no decisions", approve, map[string]string{"kind": "Pod"}, http.StatusBadRequest, "there is no kind"},
		"NoNumber":   {"a form that somebody has changed is refused", approve, map[string]string{"release": "x"}, http.StatusConflict, "is not the number of a release"},
		"TooLong":    {"so is one that is too long", reject, map[string]string{"reason": strings.Repeat("a", maxForm)}, http.StatusBadRequest, "the form cannot be read"},
	}
	v := visit(t, waiting("pay"))
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		tc := cases[name]
		t.Run(name, func(t *testing.T) {
			form := v.form(payPage, tc.form)
			for field, value := range tc.change {
				form.Set(field, value)
			}
			answer := v.do(v.request(http.MethodPost, "/decisions", form))
			if text := body(t, answer); answer.StatusCode != tc.status || !strings.Contains(text, "Nothing was recorded") || !strings.Contains(text, tc.want) {
				t.Errorf("%s: got %d, want %d and %q:\n%s", tc.reason, answer.StatusCode, tc.status, tc.want, text)
			}
		})
	}
	if all := v.recorded(); len(all) > 0 {
		t.Errorf("these were recorded: %+v", all)
	}
}

// TestThousand checks that the list stays short with thousands of releases.
func TestThousand(t *testing.T) {
	var objects []client.Object
	for i := range 1000 {
		objects = append(objects, waiting(fmt.Sprintf("pay-%04d", i)), rolloutIn(fmt.Sprintf("web-%04d", i), v1alpha1.ReasonStable, v1alpha1.StageIdle))
	}
	text := visit(t, objects...).reads("/")
	inOrder(t, text, "1000 of 2000 need a person.", "pay-0000", "pay-0099", "900 more", "Show 1000 that are stable")
	if strings.Contains(text, "pay-0100") || len(text) > 100_000 {
		t.Errorf("the page has %d bytes", len(text))
	}
}

// TestStream checks that an open page receives updates.
func TestStream(t *testing.T) {
	v := visit(t, waiting("pay"))
	r := v.request(http.MethodGet, payPage, nil)
	r.Header.Set("Accept", "text/event-stream")
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	event := func(want string) {
		t.Helper()
		var got strings.Builder
		buffer := make([]byte, 4096)
		for !strings.Contains(got.String(), want) {
			n, err := response.Body.Read(buffer)
			if err != nil {
				t.Fatalf("the stream ends without %q: %v:\n%s", want, err, got.String())
			}
			got.Write(buffer[:n])
		}
	}
	event("waits for approval sre-leads")
	rolled := rolloutIn("pay", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted)
	current := &v1alpha1.Rollout{}
	if err := v.cluster.Get(t.Context(), client.ObjectKeyFromObject(rolled), current); err != nil {
		t.Fatal(err)
	}
	current.Status = rolled.Status
	if err := v.cluster.Update(t.Context(), current); err != nil {
		t.Fatal(err)
	}
	event("has rolled back release 7")
}

// TestOutage checks that the page shows the last known state and a warning during an API server outage.
func TestOutage(t *testing.T) {
	v := visit(t, waiting("pay"))
	form := v.form(payPage, approve)
	v.setDown(true)
	answer := v.do(v.request(http.MethodPost, "/decisions", form))
	if text := body(t, answer); answer.StatusCode != http.StatusBadGateway || !strings.Contains(text, "connection refused") {
		t.Errorf("a decision meanwhile: got %d:\n%s", answer.StatusCode, text)
	}
	inOrder(t, v.reads(payPage), "waits for approval", "Approve sre-leads")

	late := visit(t, waiting("pay"))
	late.setDown(true)
	k := &kind{client: late.cluster, plural: "rollouts", Kind: explain.Kinds()[0]}
	k.follow(t.Context())
	await(t, "the outage", func() bool { return releases{k}.outage() != "" })
	late.setDown(false)
	await(t, "its end", func() bool { return releases{k}.outage() == "" && len(k.all()) == 1 })
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for range 1000 {
		if ok() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("%s does not show", what)
}

// TestLibrary checks that the embedded idiomorph is the unmodified 0.8.0 release.
func TestLibrary(t *testing.T) {
	text, err := assets.ReadFile("assets/idiomorph.min.js")
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(text)
	if got := hex.EncodeToString(sum[:]); got != "4cbd535caf7663a51eda9bce6595371c384fc430d54b8d414e29a61167f19f96" {
		t.Errorf("idiomorph.min.js has the SHA-256 %s", got)
	}
}
