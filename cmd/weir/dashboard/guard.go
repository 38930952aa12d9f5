package dashboard

import (
	"crypto/rand"
	"crypto/subtle"
	"html/template"
	"net"
	"net/http"
	"strings"
)

// policy lets the page load its own files, and nothing run that is written into it.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// guard lets in whoever has the key, at the address that was printed. Other people may use
// the machine, and any website may send a browser here.
type guard struct {
	// host is the address with its port, and key what proves that somebody has the URL.
	host, key string
	next      http.Handler
}

func newGuard(host string, next http.Handler) *guard {
	return &guard{host: host, key: rand.Text(), next: http.NewCrossOriginProtection().Handler(next)}
}

// url is what the user opens.
func (g *guard) url() string { return "http://" + g.host + "/?key=" + g.key }

// cookie is the name of the one that holds the key. Cookies do not know ports.
func (g *guard) cookie() string {
	_, port, err := net.SplitHostPort(g.host)
	if err != nil {
		return "weir"
	}
	return "weir-" + port
}

// secure tells browsers what the page may do, and that nothing of it is to be kept.
func secure(w http.ResponseWriter) {
	for name, value := range map[string]string{
		"Content-Security-Policy": policy, "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer",
		"Cache-Control": "no-store", "Cross-Origin-Resource-Policy": "same-origin",
	} {
		w.Header().Set(name, value)
	}
}

// ServeHTTP refuses what does not come from the page's own user.
func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secure(w)
	if r.Host != g.host {
		http.Error(w, "This page is available only at http://"+g.host+".", http.StatusMisdirectedRequest)
		return
	}
	if key := r.URL.Query().Get("key"); key != "" && r.Method == http.MethodGet && g.fits(key) {
		g.welcome(w, r)
		return
	}
	if cookie, err := r.Cookie(g.cookie()); err != nil || !g.fits(cookie.Value) {
		http.Error(w, "Open the full URL that 'kubectl weir dashboard' printed. It contains the key to this page.", http.StatusForbidden)
		return
	}
	g.next.ServeHTTP(w, r)
}

func (g *guard) fits(key string) bool {
	return subtle.ConstantTimeCompare([]byte(key), []byte(g.key)) == 1
}

// welcome keeps the key in a cookie, and leads to the page without it. It is no redirect: after
// one that another site has led to, a browser would not send the cookie.
func (g *guard) welcome(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // loopback has no TLS
		Name: g.cookie(), Value: g.key, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	path := template.HTMLEscapeString("/" + strings.TrimLeft(r.URL.EscapedPath(), "/"))
	_, _ = w.Write([]byte(`<!doctype html><html lang="en"><title>Weir</title><link rel="icon" href="/assets/icon.svg"><meta http-equiv="refresh" content="0; url=` + path +
		`"><p><a href="` + path + `">Open the page</a></p></html>`)) // Who has gone needs no answer.
}
