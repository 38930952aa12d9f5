// Package dashboard serves a web page about releases. On a user's machine, it reads and decides with
// that user's permissions. In a cluster, it is read-only.
package dashboard

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net"
	"net/http"
	"slices"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/dashboard/curves"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Options configures what the dashboard shows and how it reaches the cluster.
type Options struct {
	// Cluster and User are the names to display for the cluster and the current user.
	Cluster, User string
	// ClusterFlags is appended to commands that can be copied, so that they reach the same cluster.
	ClusterFlags string
	// Namespace is a comma-separated list of the namespaces to show. Empty means all.
	Namespace string
	// WeirNamespace is where the controller keeps its Lease.
	WeirNamespace string
	Client        client.WithWatch
	// Explain returns the explanation of a Rollout, including live cluster state.
	Explain func(context.Context, *explain.Subject, *v1alpha1.Rollout) (explain.Explanation, error)
	// Record creates an Approval in the user's name. If nil, the page is read-only.
	Record func(ctx context.Context, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error)
	// PrepareUndo returns what 'kubectl weir undo' would do, or why it refuses.
	PrepareUndo func(ctx context.Context, stored *v1alpha1.Rollout) (*inspect.Undo, error)
	// Prometheus is the server that the user specified. If nil, the cluster's MetricSource is queried
	// through the API server.
	Prometheus *curves.Prometheus
	API        *rest.Config
}

const (
	// readTimeout bounds the API reads for one page.
	readTimeout = 5 * time.Second
	// writeTimeout bounds the recording of a decision.
	writeTimeout = 20 * time.Second
	// shutdownTimeout is how long open requests have to finish at shutdown.
	shutdownTimeout = time.Second
)

// assets holds the templates, the style sheet, the script and an unmodified copy of idiomorph 0.8.0 (0BSD).
//
//go:embed assets
var assets embed.FS

// dashboard serves the page.
type dashboard struct {
	Options
	releases   releases
	classes    *kind
	freezes    *kind
	controller heartbeat
	rights     *rights
	reads      reads
	curves     *curves.Reader
	forecaster *plan.Forecaster
	pages      *template.Template
	now        func() time.Time
}

func newDashboard(o Options) *dashboard {
	known := &rights{client: o.Client, now: time.Now, known: map[authorizationv1.ResourceAttributes]answered{}}
	d := &dashboard{
		Options: o, now: time.Now, rights: known, reads: reads{results: lru.New(maxReads)}, forecaster: plan.NewForecaster(o.Client),
		releases: newReleases(o.Client, o.Namespace, o.Record == nil), classes: newClasses(o.Client),
		curves: curves.NewReader(curves.Options{Client: o.Client, Prometheus: o.Prometheus, API: o.API, May: known.may}),
	}
	if d.isLocal() { // The role of the in-cluster server does not include Freezes.
		d.freezes = newFreezes(o.Client)
	}
	d.pages = template.Must(template.New("").Funcs(template.FuncMap{
		"capital":  words.Capitalize,
		"flags":    func() string { return d.ClusterFlags },
		"when":     func(t explain.Time) string { return t.Relative(d.now()) },
		"decides":  d.isLocal,
		"relative": func(t time.Time) string { return explain.Relative(t, d.now()) },
	}).ParseFS(assets, "assets/*.html"))
	return d
}

// follow starts the watches, which run until ctx is done.
func (d *dashboard) follow(ctx context.Context) {
	go d.controller.follow(ctx, d.Client, d.WeirNamespace)
	d.caches().follow(ctx)
}

// caches returns the caches of all kinds.
func (d *dashboard) caches() releases {
	all := append(slices.Clone(d.releases), d.classes)
	if d.freezes != nil {
		all = append(all, d.freezes)
	}
	return all
}

// Serve serves the dashboard on listener until ctx is done. It calls ready with the URL once the page
// can be opened.
func Serve(ctx context.Context, listener net.Listener, o Options, ready func(url string) error) error {
	d := newDashboard(o)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d.follow(ctx)
	guard := newGuard(listener.Addr().String(), d.handler())
	server := &http.Server{
		Handler: guard, ReadHeaderTimeout: readTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx }, // Canceling ctx ends open requests.
	}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	if err := ready(guard.url()); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return fmt.Errorf("cannot serve the page: %w", err)
	case <-ctx.Done():
	}
	bye, stop := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer stop()
	if err := server.Shutdown(bye); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("cannot end the page: %w", err)
	}
	return nil
}

// handler returns the dashboard's HTTP routes.
func (d *dashboard) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /assets/{file}", http.FileServerFS(assets))
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { d.show(w, r, d.list) })
	mux.HandleFunc("GET /{resource}/{namespace}/{name}", func(w http.ResponseWriter, r *http.Request) { d.show(w, r, d.release) })
	if d.isLocal() {
		mux.HandleFunc("POST /decisions", d.decide)
		mux.HandleFunc("POST /undo", d.undo)
	}
	return mux
}

// page is the data for the HTML templates.
type page struct {
	Status  int
	Title   string
	Cluster string
	User    string
	Where   string
	// Path is the URL that the response to a form continues as. Empty means the list.
	Path string
	// Outage is a warning that the API server or the controller is down, or empty.
	Outage string
	// List or Release is the main content. An error page has neither.
	List    *listView
	Release *releaseView
	// Problem is the error message to show, if any.
	Problem string
	// Refusal is the error of a form. Updates of the page leave it in place.
	Refusal string
}

// newPage returns a page with the common fields set.
func (d *dashboard) newPage(title string) *page {
	where := "namespace " + d.Namespace
	if d.Namespace == "" {
		where = "all namespaces"
	}
	return &page{
		Status: http.StatusOK, Title: title, Cluster: d.Cluster, User: d.User, Where: where, Outage: cmp.Or(d.caches().outage(), d.controller.outage()),
	}
}

// problem returns an error page.
func (d *dashboard) problem(status int, text string) *page {
	p := d.newPage("Weir")
	p.Status, p.Problem = status, text
	return p
}

// show responds to a GET request. An open page repeats the request every second, so an unchanged page is
// not sent again.
func (d *dashboard) show(w http.ResponseWriter, r *http.Request, build func(*http.Request) *page) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	d.write(w, build(r.WithContext(ctx)), r.Header.Get("If-None-Match"))
}

// answer responds to a form that has failed. The page continues as p.Path, and keeps showing p.Problem.
func (d *dashboard) answer(w http.ResponseWriter, p *page) {
	p.Refusal, p.Problem = p.Problem, ""
	d.write(w, p, "")
}

// write sends a page, unless its ETag equals known.
func (d *dashboard) write(w http.ResponseWriter, p *page, known string) {
	var b bytes.Buffer
	if err := d.pages.ExecuteTemplate(&b, "page", p); err != nil {
		http.Error(w, "cannot show the page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	etag := fmt.Sprintf(`W/"%x"`, sha256.Sum256(b.Bytes())) // A proxy that compresses leaves a weak ETag as it is.
	w.Header().Set("ETag", etag)
	if etag == known && p.Status == http.StatusOK {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(p.Status)
	_, _ = b.WriteTo(w) // An error means that the client has disconnected.
}
