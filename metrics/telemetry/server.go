package telemetry

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// Server holds the metrics of `weir server`.
type Server struct {
	messages, answers *prometheus.CounterVec
}

// NewServer creates and registers the server's metrics.
func NewServer(registerer prometheus.Registerer) (*Server, error) {
	s := &Server{
		messages: counters("notifications_total", "Messages to Channels, by what became of them.", "channel", "result"),
		answers:  counters("answers_total", "Presses of buttons and answers of systems, by what became of them.", "result"),
	}
	return s, register(registerer, s.messages, s.answers)
}

// Message counts a message to a Channel.
func (s *Server) Message(channel, result string) { s.messages.WithLabelValues(channel, result).Inc() }

// Answer counts a response to an approval request.
func (s *Server) Answer(result string) { s.answers.WithLabelValues(result).Inc() }

func register(registerer prometheus.Registerer, collectors ...prometheus.Collector) error {
	for _, c := range collectors {
		if err := registerer.Register(c); err != nil {
			return fmt.Errorf("cannot register a metric: %w", err)
		}
	}
	return nil
}
