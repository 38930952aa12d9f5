package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/terminal"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/explain"
)

const (
	// watchInterval is how often a release is read, and leaseInterval how often the controller's Lease is.
	watchInterval, leaseInterval = time.Second, 5 * time.Second
	// staleAfter is the age, beyond its delay, at which a snapshot no longer counts as current.
	staleAfter = 10 * time.Second
	// snapshotTimeout bounds the reads for one snapshot.
	snapshotTimeout = 20 * time.Second
)

var errSilent = errors.New("the API server has not answered")

func (s *session) watchCommand() *cobra.Command {
	var untilEnd bool
	c := &cobra.Command{
		Use:   "watch NAME",
		Short: "Show a release live: steps, traffic, pods and evidence",
		Long: `Show a release live: steps, traffic, pods and evidence.

On a terminal, the view updates in place until you press Ctrl+C. In a pipe, it is
printed again whenever something changes.`,
		Example: `  kubectl weir watch web
  kubectl weir watch wcr/shop --until-end`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return t.watch(cmd.Context(), untilEnd)
		},
	}
	c.Flags().BoolVar(&untilEnd, "until-end", false, "exit when the release ends")
	return c
}

// A snapshot is what watch has read about a release at one time.
type snapshot struct {
	subject *explain.Subject
	state   releaseState
	// versions has only the counts of the status if podsErr is set.
	versions          []inspect.Version
	podsErr, classErr error
	// outage is a warning if the controller is down.
	outage string
	// clusterFlags is appended to the command that approves.
	clusterFlags string
	readAt       time.Time
	// err is why there is no newer snapshot.
	err error
}

// delay returns how much longer than watchInterval the next read waits, because many pods are costly to list.
func (s snapshot) delay() time.Duration {
	const podsPerSecond, maxDelay = 25, 9 * time.Second
	pods := 0
	for _, version := range s.versions {
		pods += len(version.Pods)
	}
	return min(time.Duration(pods/podsPerSecond)*time.Second, maxDelay)
}

func (s rolloutOperations) watch(ctx context.Context, untilEnd bool) error {
	return s.follow(ctx, s.api, untilEnd, s.snapshot)
}

func (s rolloutOperations) snapshot(ctx context.Context) snapshot {
	stored := &v1alpha1.Rollout{}
	if err := s.api.Get(ctx, client.ObjectKeyFromObject(s.object), stored); err != nil {
		return snapshot{err: explain.Cannot("read rollout "+s.object.Name, err)}
	}
	r := withClass(ctx, s.api, stored)
	shot := snapshot{subject: r.subject, classErr: r.classErr}
	shot.state, shot.err = stateOf(ctx, s.api, r.object)
	shot.versions, shot.podsErr = inspect.ReadVersions(ctx, s.api, r.object)
	return shot
}

func (s ringOperations) watch(ctx context.Context, untilEnd bool) error {
	clusters, err := s.connectRing(s.api, s.object)
	if err != nil {
		return err
	}
	return s.follow(ctx, s.api, untilEnd, func(ctx context.Context) snapshot {
		r := &v1alpha1.CassandraRollout{}
		if err := s.api.Get(ctx, client.ObjectKeyFromObject(s.object), r); err != nil {
			return snapshot{err: explain.Cannot("read CassandraRollout "+s.object.Name, err)}
		}
		state, err := cassandraState(ctx, clusters, r)
		return snapshot{subject: explain.SubjectOf(r), state: state, err: err}
	})
}

// sendSnapshots sends the results of read until ctx is done.
func sendSnapshots(ctx context.Context, c client.Reader, read func(context.Context) snapshot, to chan<- snapshot) {
	var (
		outage  string
		checked time.Time
	)
	for {
		reads, cancel := context.WithTimeout(ctx, snapshotTimeout)
		if time.Since(checked) >= leaseInterval {
			checked = time.Now()
			outage = readLease(reads, c).outage(checked)
		}
		began := time.Now().Round(0) // The monotonic clock stops while a laptop sleeps.
		shot := read(reads)
		cancel()
		shot.readAt, shot.outage = began, outage
		select {
		case <-ctx.Done():
			return
		case to <- shot:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(watchInterval + shot.delay()):
		}
	}
}

// follow shows the results of read until ctx is done or, if untilEnd is true, the release ends. It reads
// in the background, so that a silent API server cannot freeze the view.
func (s *session) follow(ctx context.Context, c client.Reader, untilEnd bool, read func(context.Context) snapshot) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var signals <-chan os.Signal
	show := (&changeLog{out: s.out}).print
	screen, palette := terminal.NewScreen(s.out), terminal.PaletteFor(s.out)
	if screen != nil {
		ctx, cancel = signal.NotifyContext(ctx, syscall.SIGQUIT) // Ctrl+\ must restore the terminal too.
		defer cancel()
		defer func() { err = errors.Join(err, screen.Close()) }()
		signals = screen.Signals()
		show = func(shot snapshot, now time.Time) error { return screen.Draw(shot.picture(palette, now)) }
	}
	shots := make(chan snapshot)
	go sendSnapshots(ctx, c, read, shots)
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	var grace graceTimer
	last := snapshot{readAt: time.Now()}
	for ended := false; !ended; {
		select {
		case <-ctx.Done():
		case <-ticker.C:
		case sig := <-signals:
			screen.Handle(sig)
		case shot := <-shots:
			if last.err = shot.err; shot.subject != nil {
				last = shot
			}
			ended = untilEnd && (apierrors.IsNotFound(shot.err) || shot.err == nil && grace.isFinal(shot.state, time.Now()))
		}
		if ctx.Err() != nil {
			return nil
		}
		shown := last
		shown.clusterFlags = s.clusterFlags()
		if shown.err == nil && time.Since(shown.readAt) > staleAfter+shown.delay() {
			shown.err = errSilent
		}
		if shown.subject == nil && shown.err == nil {
			continue
		}
		if err := show(shown, time.Now()); err != nil {
			return err
		}
	}
	return last.err
}

// A changeLog prints a snapshot as plain text if it differs from the previous one.
type changeLog struct {
	out   io.Writer
	last  snapshot
	state progress.Badge
}

func (l *changeLog) print(shot snapshot, now time.Time) error {
	var state progress.Badge
	if shot.err == nil {
		state = progress.State(shot.subject, now)
	}
	// Both texts are for the same time, so a countdown is no change. A release that becomes overdue is one.
	text := shot.text(now)
	if state == l.state && text == l.last.text(now) {
		return nil
	}
	l.last, l.state = shot, state
	_, err := fmt.Fprintf(l.out, "%s %s\n\n", now.Format(time.TimeOnly), text)
	return err
}

// asciiSymbols replaces the view's symbols for logs, whose encoding is unknown.
var asciiSymbols = strings.NewReplacer("█", "#", "░", "-", "─", "-", "·", "|", "✓", "+", "✕", "x", "●", "*", "○", "o", "↻", ">", "↔", "~", "…", "...")

// text returns the view for a log.
func (s snapshot) text(now time.Time) string {
	const maxPods = 10
	if s.err != nil {
		s.subject = nil // The log has the old data already.
	}
	v := view{snapshot: s, now: now, width: textWidth, detail: detail{pods: maxPods, proseLines: math.MaxInt, reasons: true}}
	v.draw()
	return asciiSymbols.Replace(strings.Join(v.lines, "\n"))
}
