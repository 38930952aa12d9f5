// Package dashboard is a web page about releases, for whoever runs it on their own machine.
// It sees and decides what its user may, and nothing else.
//
//	dashboard.go  the server: who may reach it, and where what is
//	guard.go      what is refused before anything is looked at
//	wall.go       the same page for a cluster: for everybody who can reach it, and without buttons
//	releases.go   what the cluster has, followed by watches
//	heartbeat.go  whether the controller is running
//	subject.go    what the page says of a release, and its buttons
//	rights.go     what the user may decide
//	list.go       the page of all releases
//	release.go    the page of one release
//	metrics.go    the plots on it, of what package curves reads and package picture draws
//	decide.go     what becomes of a button that is pressed
//	stream.go     what keeps an open page up to date
package dashboard

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/dashboard/curves"
	"github.com/weir-dev/weir/rollout/explain"
)

// Options say what the page is about, and how it reaches the cluster.
type Options struct {
	// Cluster is how its user calls it, and User how it calls them.
	Cluster, User string
	// Namespace that is shown, or several, separated by commas; empty for all.
	Namespace string
	// WeirNamespace is where the controller keeps its Lease.
	WeirNamespace string
	Client        client.WithWatch
	// Explain says where a Rollout stands, with what is seen in the cluster now.
	Explain func(context.Context, *v1alpha1.Rollout) (explain.Explanation, error)
	// Record writes a decision in the name of the user; nil for a page that only shows.
	Record func(ctx context.Context, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error)
	// Prometheus that the user has named, nil for that of the cluster, which is asked through the
	// API server.
	Prometheus *curves.Prometheus
	API        *rest.Config
}

const (
	// readTimeout bounds what the API server is asked for a page.
	readTimeout = 5 * time.Second
	// writeTimeout bounds the recording of a decision.
	writeTimeout = 20 * time.Second
	// goodbye is how long open requests have when the page ends.
	goodbye = time.Second
)

// assets are templates, one style sheet and one script, and idiomorph 0.8.0 as its makers have
// released it (0BSD).
//
//go:embed assets
var assets embed.FS

// dashboard serves the page.
type dashboard struct {
	Options
	releases   releases
	controller heartbeat
	rights     *rights
	curves     *curves.Reader
	pages      *template.Template
	now        func() time.Time
}

func newDashboard(o Options) (*dashboard, error) {
	pages, err := template.New("").Funcs(template.FuncMap{"capital": capital, "decides": func() bool { return o.Record != nil }}).ParseFS(assets, "assets/*.html")
	if err != nil {
		return nil, fmt.Errorf("cannot read the templates: %w", err)
	}
	known := &rights{client: o.Client, now: time.Now}
	return &dashboard{
		Options: o, pages: pages, now: time.Now, releases: newReleases(o.Client, o.Namespace, o.Record == nil), rights: known,
		curves: curves.NewReader(curves.Options{Client: o.Client, Prometheus: o.Prometheus, API: o.API, May: known.may}),
	}, nil
}

// follow keeps what the page knows up to date until the context ends.
func (d *dashboard) follow(ctx context.Context) {
	go d.controller.follow(ctx, d.Client, d.WeirNamespace)
	d.releases.follow(ctx)
}

// capital makes a sentence of words that follow a name elsewhere.
func capital(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// Serve shows the page at a listener's address until the context ends. When it can be opened,
// ready gets its URL.
func Serve(ctx context.Context, listener net.Listener, o Options, ready func(url string) error) error {
	d, err := newDashboard(o)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d.follow(ctx)
	guard := newGuard(listener.Addr().String(), d.handler())
	server := &http.Server{
		Handler: guard, ReadHeaderTimeout: readTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx }, // Open streams end with it.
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
	bye, stop := context.WithTimeout(context.WithoutCancel(ctx), goodbye)
	defer stop()
	if err := server.Shutdown(bye); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("cannot end the page: %w", err)
	}
	return nil
}

// handler knows where what is.
func (d *dashboard) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /assets/{file}", http.FileServerFS(assets))
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { d.show(w, r, d.list) })
	mux.HandleFunc("GET /{resource}/{namespace}/{name}", func(w http.ResponseWriter, r *http.Request) { d.show(w, r, d.release) })
	if d.Record != nil {
		mux.HandleFunc("POST /decisions", d.decide)
	}
	return mux
}

// page is what a template shows.
type page struct {
	// Template of its main part.
	Template string
	Status   int
	Title    string
	Cluster  string
	User     string
	Where    string
	// Outage says since when the API server or the controller has been down, if one is.
	Outage string
	// List and Release are what the template is about.
	List    *listView
	Release *releaseView
	// Problem is why there is nothing to show, or nothing was done.
	Problem string
}

// newPage has what all pages have.
func (d *dashboard) newPage(name, title string) *page {
	where := "namespace " + d.Namespace
	if d.Namespace == "" {
		where = "all namespaces"
	}
	return &page{
		Template: name, Status: http.StatusOK, Title: title, Cluster: d.Cluster, User: d.User, Where: where, Outage: cmp.Or(d.releases.outage(), d.controller.outage()),
	}
}

// problem is a page that says why there is no other.
func (d *dashboard) problem(status int, text string) *page {
	p := d.newPage("problem", "Weir")
	p.Status, p.Problem = status, text
	return p
}

// show answers with a page, or with a stream that keeps one up to date.
func (d *dashboard) show(w http.ResponseWriter, r *http.Request, look func(*http.Request) *page) {
	now := func() *page { // An API server that does not answer keeps nobody waiting for long.
		ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
		defer cancel()
		return look(r.WithContext(ctx))
	}
	if r.Header.Get("Accept") == "text/event-stream" {
		d.stream(w, r, func() ([]byte, error) { return d.render("live", now()) })
		return
	}
	d.answer(w, now())
}

// answer writes a whole page.
func (d *dashboard) answer(w http.ResponseWriter, p *page) {
	text, err := d.render("page", p)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(p.Status)
	_, _ = io.Copy(w, bytes.NewReader(text)) // Who has gone needs no answer.
}

// render makes the HTML of a page, or of its live part.
func (d *dashboard) render(name string, p *page) ([]byte, error) {
	var b bytes.Buffer
	if err := d.pages.ExecuteTemplate(&b, name, p); err != nil {
		return nil, fmt.Errorf("cannot show the page: %w", err)
	}
	return b.Bytes(), nil
}
