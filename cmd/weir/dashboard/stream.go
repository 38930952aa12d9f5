package dashboard

import (
	"bytes"
	"net/http"
	"time"
)

const (
	// renderInterval is how often an open page is checked for changes.
	renderInterval = time.Second
	// keepAliveInterval is the longest time between two messages, because proxies close idle streams.
	keepAliveInterval = 15 * time.Second
)

// stream sends the live part of a page, and sends it again when it has changed.
func (d *dashboard) stream(w http.ResponseWriter, r *http.Request, render func() ([]byte, error)) {
	w.Header().Set("Content-Type", "text/event-stream")
	out := http.NewResponseController(w)
	ticker := time.NewTicker(renderInterval)
	defer ticker.Stop()
	var shown []byte
	var lastSent time.Time
	for {
		text, err := render()
		if err != nil {
			return // The browser reconnects, and shows a warning until then.
		}
		var message []byte
		switch {
		case !bytes.Equal(text, shown):
			shown, message = text, event(text)
		case time.Since(lastSent) >= keepAliveInterval:
			message = []byte(": nothing new\n\n")
		}
		if message != nil {
			lastSent = time.Now()
			if _, err := w.Write(message); err != nil {
				return
			}
			if err := out.Flush(); err != nil {
				return
			}
		}
		select {
		case <-r.Context().Done():
			return
		case <-ticker.C:
		}
	}
}

// event encodes text as a server-sent event.
func event(text []byte) []byte {
	var b bytes.Buffer
	b.WriteString("event: page\n")
	for line := range bytes.Lines(text) {
		b.WriteString("data: ")
		b.Write(bytes.TrimRight(line, "\r\n"))
		b.WriteByte('\n')
	}
	b.WriteByte('\n')
	return b.Bytes()
}
