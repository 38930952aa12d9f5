package dashboard

import (
	"crypto/rand"
	"crypto/subtle"
	"html/template"
	"net"
	"net/http"
	"strings"
)

// policy is the Content-Security-Policy. It allows only the page's own files and no inline code.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// guard admits only requests that have the key and use the printed address. Other users may share the
// machine, and any website can direct a browser to this address.
type guard struct {
	// host is the expected host:port. key is the secret in the printed URL.
	host, key string
	next      http.Handler
}

func newGuard(host string, next http.Handler) *guard {
	return &guard{host: host, key: rand.Text(), next: http.NewCrossOriginProtection().Handler(next)}
}

// url returns the URL for the user to open.
func (g *guard) url() string { return "http://" + g.host + "/?key=" + g.key }

// cookie returns the name of the key's cookie. The name includes the port, because cookies are shared
// across ports.
func (g *guard) cookie() string {
	_, port, _ := net.SplitHostPort(g.host) // The address of a listener has one.
	return "weir-" + port
}

// secure sets the security headers and disables caching.
func secure(w http.ResponseWriter) {
	for name, value := range map[string]string{
		"Content-Security-Policy": policy, "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer",
		"Cache-Control": "no-store", "Cross-Origin-Resource-Policy": "same-origin",
	} {
		w.Header().Set(name, value)
	}
}

// ServeHTTP rejects requests with the wrong host or without the key.
func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secure(w)
	if r.Host != g.host {
		http.Error(w, "This page is available only at http://"+g.host+".", http.StatusMisdirectedRequest)
		return
	}
	if key := r.URL.Query().Get("key"); key != "" && r.Method == http.MethodGet && g.isKey(key) {
		g.welcome(w, r)
		return
	}
	if cookie, err := r.Cookie(g.cookie()); err != nil || !g.isKey(cookie.Value) {
		http.Error(w, "Open the full URL that 'kubectl weir dashboard' printed. It contains the key to this page.", http.StatusForbidden)
		return
	}
	g.next.ServeHTTP(w, r)
}

func (g *guard) isKey(key string) bool {
	return subtle.ConstantTimeCompare([]byte(key), []byte(g.key)) == 1
}

// welcome stores the key in a cookie and reloads the page without the key in the URL. It does not
// redirect, because a browser would omit the cookie if another site started the navigation.
func (g *guard) welcome(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // loopback has no TLS
		Name: g.cookie(), Value: g.key, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	path := template.HTMLEscapeString("/" + strings.TrimLeft(r.URL.EscapedPath(), "/"))
	_, _ = w.Write([]byte(`<!doctype html><html lang="en"><title>Weir</title><link rel="icon" href="/assets/icon.svg"><meta http-equiv="refresh" content="0; url=` + path +
		`"><p><a href="` + path + `">Open the page</a></p></html>`)) // An error means that the client has disconnected.
}
