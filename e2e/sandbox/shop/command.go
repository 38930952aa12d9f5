package shop

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// ExitError asks the caller to exit with Code. Run returns it when CRASH_AFTER elapses.
type ExitError struct {
	// Code is the process exit code.
	Code int
}

// Error implements error.
func (e *ExitError) Error() string {
	return fmt.Sprintf("crashing as CRASH_AFTER asks, with exit code %d", e.Code)
}

// Command returns the `shop` command, which is configured only by environment variables.
// The consumer may be nil.
func Command(consumer Consumer) *cobra.Command {
	return &cobra.Command{
		Use:   "shop",
		Short: "Run the demo app (configured by its environment)",
		Long:  commandHelp,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := FromEnv(os.Getenv)
			if err != nil {
				return err
			}
			if cfg.Broker != "" && consumer == nil {
				return fmt.Errorf("KAFKA_BROKER is %q, but this program has no Kafka client: run sandbox-consumer", cfg.Broker)
			}
			cfg.Consumer = consumer
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			err = Run(ctx, cfg)
			if crash := new(ExitError); errors.As(err, &crash) {
				// Exit immediately with connections open, like a crashing container.
				_, _ = fmt.Fprintln(cmd.ErrOrStderr(), crash.Error())
				os.Exit(crash.Code)
			}
			return err
		},
	}
}

const commandHelp = `Run the demo app. It listens on $POD_IP:$PORT and is configured by its environment:

  VERSION       version it states in its answers (default "unknown")
  POD_NAME      pod name it states in its answers (default the host name)
  REVISION      revision it states in its answers (default none)
  POD_IP, PORT  address to listen on (default 127.0.0.1 and 8080)
  ERROR_RATE    share of requests answered with 500, 0 to 1 (default 0)
  ERRORS_ABOVE  requests a second up to which ERROR_RATE does not apply (default 0)
  MOVED_RATE    share of requests answered with 301, 0 to 1 (default 0)
  OUTAGE_FILE   a file that makes half of the requests fail while it exists; its
                content can name another share and a failure's latency, as in "1 2ms"
  LATENCY       time each answer takes: "20ms" (10 % either way), "20ms+/-5ms", or
                "20ms*/1.5" (lognormal: half take longer than 20ms, and two thirds
                20ms/1.5 to 20ms*1.5)
  EVEN          "true" spreads errors and latencies evenly over the requests instead of
                drawing them, for tests that must not depend on luck (default "false")
  START_DELAY   time from start until /healthz is ready (default 0s)
  READY         "false" keeps /healthz at 503 for ever (default "true")
  CRASH_AFTER   time from start until the process exits with EXIT_CODE (default never)
  EXIT_CODE     exit code of that crash (default 1)
  DRAIN         time it goes on serving after SIGTERM (default 6s)
  CALLS         calls that it makes after each answer, by host: "payments=3,stock=1"
                (default none); it then also has OpenTelemetry's HTTP metrics
  CALL_VIA      IP:PORT to connect to for all calls, such as that of the pod's proxy
  CALL_TIMEOUT  time after which it cancels a call (default 10s)
  CACHE_ITEMS   items of a cache that starts empty; the first request for each makes
                five times the calls (default 0)
  KAFKA_BROKER  host:port of a broker to consume from (default none); ERROR_RATE and
                LATENCY also apply to messages
  KAFKA_TOPIC   topic and consumer group; results go to the topic $KAFKA_TOPIC-results`

// Run serves until ctx is done, then drains for cfg.Drain with keep-alives disabled. If cfg.CrashAfter
// elapses, it returns an *ExitError without draining.
func Run(ctx context.Context, cfg Config) error {
	if cfg.CrashAfter != nil && *cfg.CrashAfter == 0 {
		return &ExitError{Code: cfg.ExitCode}
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(cfg.PodIP, cfg.Port))
	if err != nil {
		return fmt.Errorf("cannot listen: %w", err)
	}
	return serve(ctx, cfg, listener)
}

// serve is Run on a listener that is already open.
func serve(ctx context.Context, cfg Config, listener net.Listener) error {
	app := New(cfg)
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{Handler: app, Protocols: protocols, ReadHeaderTimeout: 10 * time.Second}
	defer server.Close() //nolint:errcheck // nothing is left to do with the error

	failed := make(chan error, 2)
	go func() { failed <- server.Serve(listener) }()
	defer app.consume(ctx, failed)()

	var crash <-chan time.Time
	if cfg.CrashAfter != nil {
		crash = time.After(*cfg.CrashAfter)
	}
	select {
	case err := <-failed:
		return fmt.Errorf("cannot serve: %w", err)
	case <-crash:
		return &ExitError{Code: cfg.ExitCode}
	case <-ctx.Done():
	}

	// Requests still arrive while the endpoint is being removed. Close each connection after its next
	// response, because closing idle connections immediately would race with incoming requests.
	app.drain()
	select {
	case err := <-failed:
		return fmt.Errorf("cannot serve: %w", err)
	case <-crash:
		return &ExitError{Code: cfg.ExitCode}
	case <-time.After(cfg.Drain):
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if err := server.Shutdown(last); err != nil {
		return fmt.Errorf("cannot finish the last requests: %w", err)
	}
	return nil
}
