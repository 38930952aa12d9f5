package shop

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A Consumer calls handle for each message of a queue, possibly concurrently. When ctx is done, it
// finishes the messages that it has and returns nil. Package kafka has one, so that importers of this
// package need no Kafka client.
type Consumer func(ctx context.Context, cfg Config, handle func() (ok bool)) error

// newProcessing returns the histogram of messages, named as in Spring for Apache Kafka.
func newProcessing() *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "spring_kafka_listener_seconds",
		Help: "Time to process a message, by result.",
	}, []string{"result"})
}

// handle processes a message with the latency and the error rate of a request.
func (a *App) handle() (ok bool) {
	start := time.Now()
	outcome, share := a.draws.next()
	ok = outcome >= a.errorRate(start)
	time.Sleep(a.delay(share))
	result := "failure"
	if ok {
		result = "success"
	}
	a.processing.WithLabelValues(result).Observe(time.Since(start).Seconds())
	return ok
}

// consume starts the Consumer, if there is a broker, and sends its error to failed. The returned
// function stops the Consumer and waits for it.
func (a *App) consume(ctx context.Context, failed chan<- error) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if a.cfg.Broker == "" {
			return
		}
		if err := a.cfg.Consumer(ctx, a.cfg, a.handle); err != nil {
			failed <- err
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
