package dashboard

import (
	"context"
	"errors"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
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
	r.Status.Release.Images = v1alpha1.Images{Stable: "web:1.4.2", Canary: "web:1.5.0"}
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
	if err := errors.Join(v1alpha1.AddToScheme(scheme), authorizationv1.AddToScheme(scheme), appsv1.AddToScheme(scheme), corev1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	v := &visitor{t: t}
	v.cluster = fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithIndex(&corev1.Event{}, "involvedObject.uid", involvedUID).WithInterceptorFuncs(interceptor.Funcs{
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
	d := newDashboard(Options{
		ClusterFlags: metrics.ClusterFlags, Prometheus: metrics.Prometheus, API: metrics.API, PrepareUndo: metrics.PrepareUndo, Cluster: "prod-eu", User: "alice", Namespace: "shop", Client: v.cluster,
		Explain: func(_ context.Context, s *explain.Subject, _ *v1alpha1.Rollout) (explain.Explanation, error) {
			return s.Explain(time.Now()), nil
		},
		Record: func(ctx context.Context, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
			a := &v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "decision"}, Spec: decision}
			return a, v.cluster.Create(ctx, a)
		},
	})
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

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for range 3000 { // The fake client drops events between a list and its watch, so allow for a second list.
		if ok() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("%s does not show", what)
}
