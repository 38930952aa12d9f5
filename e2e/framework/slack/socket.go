package slack

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/websocket"
)

const (
	// ackTime is how long Slack waits for an acknowledgment.
	ackTime = 3 * time.Second
	// pingInterval is the time between keepalive pings.
	pingInterval = 5 * time.Second
	// maxConnections is Slack's connection limit per app.
	maxConnections = 10
)

// ErrNotAcknowledged is the failure that a member sees if the app does not acknowledge a press.
var ErrNotAcknowledged = errors.New("Slack shows that this did not work")

// connection is a Socket Mode connection of the app.
type connection struct {
	mutex sync.Mutex // guards writes
	*websocket.Conn
	gone chan struct{}
}

func (c *connection) send(kind byte, message any) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.PayloadType = kind
	if kind == websocket.PingFrame {
		_, err := c.Write([]byte("ping"))
		return err
	}
	return websocket.JSON.Send(c.Conn, message)
}

// serveSocket serves one Socket Mode connection.
func (s *Slack) serveSocket(ws *websocket.Conn) {
	c := &connection{Conn: ws, gone: make(chan struct{})}
	defer close(c.gone)
	if err := c.send(websocket.TextFrame, map[string]any{"type": "hello", "num_connections": 1, "connection_info": map[string]any{"app_id": App}}); err != nil {
		return
	}
	s.mutex.Lock()
	if len(s.connections) >= maxConnections {
		s.mutex.Unlock()
		return
	}
	s.connections = append(s.connections, c)
	s.mutex.Unlock()
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	go func() {
		_ = c.send(websocket.PingFrame, nil)
		for range ticker.C {
			if c.send(websocket.PingFrame, nil) != nil {
				return
			}
		}
	}()
	for {
		var ack struct {
			EnvelopeID string `json:"envelope_id"`
		}
		if websocket.JSON.Receive(ws, &ack) != nil {
			break
		}
		s.mutex.Lock()
		if waiting := s.waiting[ack.EnvelopeID]; waiting != nil {
			close(waiting)
			delete(s.waiting, ack.EnvelopeID)
		}
		s.mutex.Unlock()
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for i, known := range s.connections {
		if known == c {
			s.connections = append(s.connections[:i], s.connections[i+1:]...)
			break
		}
	}
}

// Connected reports whether the app has a connection to receive button presses.
func (s *Slack) Connected() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.connections) > 0
}

// Member is a Slack user.
type Member struct{ ID, Team string }

// Press presses the button of a message whose label starts with label. It returns the error that the
// member would see.
func (s *Slack) Press(by Member, message, label string) error {
	return s.deliver(s.pressPayload(by, message, label))
}

// pressPayload returns the payload that Slack sends for a button press.
func (s *Slack) pressPayload(by Member, message, label string) (map[string]any, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for i := len(s.messages) - 1; i >= 0; i-- {
		m := s.messages[i]
		if !strings.Contains(m.Text, message) {
			continue
		}
		for _, b := range m.buttons {
			if !strings.HasPrefix(b.Text.Text, label) {
				continue
			}
			return s.blockActions(by, m, b.ActionID, b.Value), nil
		}
	}
	return nil, fmt.Errorf("no message with %q has a button %q", message, label)
}

func (s *Slack) blockActions(by Member, m Message, id, value string) map[string]any {
	trigger := rand.Text()
	if s.triggers == nil {
		s.triggers = map[string]time.Time{}
	}
	s.triggers[trigger] = time.Now()
	return map[string]any{
		"type": "block_actions", "api_app_id": App, "team": map[string]any{"id": Team}, "user": map[string]any{"id": by.ID, "team_id": by.Team},
		"container": map[string]any{"type": "message", "channel_id": m.Channel, "message_ts": m.TS}, "trigger_id": trigger,
		"actions": []any{map[string]any{"type": "button", "action_id": id, "block_id": "b", "value": value}},
	}
}

// Submit sends the dialog that was opened last, with a reason.
func (s *Slack) Submit(by Member, reason string) error {
	s.mutex.Lock()
	metadata := s.dialog
	s.mutex.Unlock()
	if metadata == "" {
		return errors.New("no dialog is open")
	}
	return s.deliver(map[string]any{
		"type": "view_submission", "api_app_id": App, "team": map[string]any{"id": Team}, "user": map[string]any{"id": by.ID, "team_id": by.Team},
		"view": map[string]any{"private_metadata": metadata, "state": map[string]any{"values": map[string]any{
			"reason": map[string]any{"reason": map[string]any{"type": "plain_text_input", "value": reason}},
		}}},
	}, nil)
}

// Forge sends a press with a value that no button has.
func (s *Slack) Forge(by Member, value string) error {
	s.mutex.Lock()
	payload := s.blockActions(by, Message{Channel: "C0000000", TS: "1.1"}, "weir-0", value)
	s.mutex.Unlock()
	return s.deliver(payload, nil)
}

// deliver sends a payload to one of the app's connections and waits for the acknowledgment.
func (s *Slack) deliver(payload map[string]any, err error) error {
	if err != nil {
		return err
	}
	envelope, acknowledged := rand.Text(), make(chan struct{})
	s.mutex.Lock()
	if s.waiting == nil {
		s.waiting = map[string]chan struct{}{}
	}
	s.waiting[envelope] = acknowledged
	var to *connection
	if n := len(s.connections); n > 0 {
		s.turn++
		to = s.connections[s.turn%n]
	}
	s.mutex.Unlock()
	if to == nil {
		return ErrNotAcknowledged
	}
	message := map[string]any{"type": "interactive", "envelope_id": envelope, "accepts_response_payload": true, "payload": payload}
	if to.send(websocket.TextFrame, message) != nil {
		return ErrNotAcknowledged
	}
	select {
	case <-acknowledged:
		return nil
	case <-to.gone:
		select { // If both channels are ready, the acknowledgment wins.
		case <-acknowledged:
			return nil
		default:
			return ErrNotAcknowledged
		}
	case <-time.After(ackTime):
		return ErrNotAcknowledged
	}
}

// Value returns the value of the message's button whose label starts with label.
func (s *Slack) Value(message, label string) string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for i := len(s.messages) - 1; i >= 0; i-- {
		for _, b := range s.messages[i].buttons {
			if strings.Contains(s.messages[i].Text, message) && strings.HasPrefix(b.Text.Text, label) {
				return b.Value
			}
		}
	}
	return ""
}
