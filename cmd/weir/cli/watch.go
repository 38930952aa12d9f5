package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
)

// staleAfter is the age, beyond its delay, at which a snapshot no longer counts as current.
const staleAfter = 10 * time.Second

var errSilent = errors.New("the API server has not answered")

func (s *session) watchCommand() *cobra.Command {
	var untilEnd bool
	c := &cobra.Command{
		Use:   "watch NAME",
		Short: "Show a release live: steps, traffic, pods and evidence",
		Long: `Show a release live: steps, traffic, pods and evidence.

On a terminal, the view updates in place until you press Ctrl+C. In a pipe, it is
printed again whenever something changes.

The exit code is 0 even after a rollback. To let a rollback fail a pipeline, use
'kubectl weir status --wait'.`,
		Example: `  kubectl weir watch web
  kubectl weir watch wcr/shop --until-end`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, clusters, err := s.resolveAll(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			forecaster := plan.NewForecaster(t.api)
			return s.follow(cmd.Context(), t.api, untilEnd, func(ctx context.Context) inspect.Snapshot {
				shot := inspect.ReadSnapshot(ctx, clusters, t.Subject)
				if shot.Err == nil {
					shot.Plan = forecaster.Steps(ctx, shot.Subject)
				}
				return shot
			})
		},
	}
	c.Flags().BoolVar(&untilEnd, "until-end", false, "exit when the release of the newest version ends")
	return c
}

// follow shows the results of read until ctx is done or, if untilEnd is true, the release ends. It reads
// in the background, so that a silent API server cannot freeze the view.
func (s *session) follow(ctx context.Context, c client.Reader, untilEnd bool, read func(context.Context) inspect.Snapshot) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var signals <-chan os.Signal
	show := render.ChangeLog(s.out, s.clusterFlags())
	screen, palette := terminal.NewScreen(s.out), terminal.PaletteFor(s.out)
	if screen != nil {
		ctx, cancel = signal.NotifyContext(ctx, syscall.SIGQUIT) // Ctrl+\ must restore the terminal too.
		defer cancel()
		defer func() { err = errors.Join(err, screen.Close()) }()
		signals = screen.Signals()
		show = func(shot inspect.Snapshot, now time.Time) error {
			return screen.Draw(render.Picture(shot, s.clusterFlags(), palette, now))
		}
	}
	shots := make(chan inspect.Snapshot)
	go inspect.SendSnapshots(ctx, c, read, shots)
	ticker := time.Tick(inspect.Interval)
	var grace inspect.GraceTimer
	last := inspect.Snapshot{ReadAt: time.Now()}
	for ended := false; !ended; {
		select {
		case <-ctx.Done():
		case <-ticker:
		case sig := <-signals:
			screen.Handle(sig)
		case shot := <-shots:
			if last.Err = shot.Err; shot.Subject != nil {
				last = shot
			}
			ended = untilEnd && (apierrors.IsNotFound(shot.Err) || shot.Err == nil && grace.IsFinal(shot.State, time.Now()))
		}
		if ctx.Err() != nil {
			return nil
		}
		shown := last
		if shown.Err == nil && time.Since(shown.ReadAt) > staleAfter+shown.Delay() {
			shown.Err = errSilent
		}
		if shown.Subject == nil && shown.Err == nil {
			continue
		}
		if err := show(shown, time.Now()); err != nil {
			return err
		}
	}
	return last.Err
}
