package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// watchInterval is how often the view is drawn.
const watchInterval = time.Second

func (s *session) watchCommand() *cobra.Command {
	var untilEnd bool
	c := &cobra.Command{
		Use:   "watch NAME",
		Short: "Show a release live: weights, pods, verdict and reasons",
		Args:  exactArgs("NAME"),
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

func (s rolloutOperations) watch(ctx context.Context, untilEnd bool) error {
	return s.follow(ctx, untilEnd, func() (string, releaseState, error) {
		return liveView(ctx, s.api, client.ObjectKeyFromObject(s.object))
	})
}

// follow draws the result of render once a second, until ctx is done or, if untilEnd is true, the
// release ends. An error from render is shown above its view.
func (s *session) follow(ctx context.Context, untilEnd bool, render func() (string, releaseState, error)) error {
	screen := newScreen(s.out)
	var grace graceTimer
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		view, now, err := render()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil: // The error may be transient, so show it and continue.
			view = words.Line(err.Error()) + "\n" + view
		}
		if err := screen.draw(view); err != nil {
			return err
		}
		if untilEnd && err == nil && grace.isFinal(now, time.Now()) {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// liveView reads the Rollout and its pod counts, and returns the view to draw.
func liveView(ctx context.Context, c client.Client, key client.ObjectKey) (view string, now releaseState, err error) {
	if now, err = readState(ctx, c, key); err != nil {
		return "", now, err
	}
	r := now.rollout
	pods, err := kindOf(r).podCounts(ctx, c, r)
	if apierrors.IsForbidden(err) {
		// Users who cannot read workloads, such as approvers, see the counts from the status.
		pods = map[string]v1alpha1.RevisionStatus{r.Status.Stable.Revision: r.Status.Stable, r.Status.Canary.Revision: r.Status.Canary}
	} else if err != nil {
		return "", now, err
	}
	return drawView(r, pods, time.Now()), now, nil
}

func (deploymentKind) podCounts(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) (map[string]v1alpha1.RevisionStatus, error) {
	var sets appsv1.ReplicaSetList
	if err := c.List(ctx, &sets, client.InNamespace(r.Namespace), client.HasLabels{revisionLabel}); err != nil {
		return nil, fmt.Errorf("cannot list replica sets: %w", err)
	}
	counts := map[string]v1alpha1.RevisionStatus{}
	for i := range sets.Items {
		set := &sets.Items[i]
		counts[set.Labels[revisionLabel]] = v1alpha1.RevisionStatus{Replicas: set.Status.Replicas, AvailableReplicas: set.Status.AvailableReplicas}
	}
	return counts, nil
}

// drawView returns the text of the live view.
func drawView(r *v1alpha1.Rollout, pods map[string]v1alpha1.RevisionStatus, now time.Time) string {
	var b strings.Builder
	subject := explain.SubjectOf(r)
	state, message := subject.State, subject.Text(subject.Message)
	writef(&b, "%s/%s  %s", r.Namespace, r.Name, state)
	if n := r.Status.Release.Number; n > 0 && state != v1alpha1.ReasonStable && !subject.IsBeforeRelease() {
		writef(&b, "  release %d  step %s", n, orNone(r.Status.Release.Position))
	}
	writef(&b, "\n%s\n\n", message)
	revisionLine(&b, "stable", r.Status.Stable.Revision, pods, "")
	if r.Status.Release.Stage.UnderWay() {
		exposure := fmt.Sprintf(", weight %s, measured %s", orNone(r.Status.Exposure.Configured), orNone(r.Status.Exposure.Measured))
		e := explain.New(r, now)
		if e.ByPods {
			exposure = ""
			if measured := e.Exposure.Measured; measured != "" {
				exposure = ", measured " + measured
			}
		}
		revisionLine(&b, "canary", r.Status.Canary.Revision, pods, exposure)
		writef(&b, "%s allowed\n", bar(r.Status.Record.DesiredWeight))
		gateLines(&b, e.Gates)
	} else if subject.KeepsUpdatedPods {
		revisionLine(&b, "canary", r.Status.Canary.Revision, pods, "")
	}
	if subject.HasWaitingVersion() {
		writef(&b, "%-7s %-12s no pods until its release begins\n", "next", subject.Next.Revision)
	}
	for _, line := range explain.Evidence(r) {
		writef(&b, "  %s\n", line)
	}
	if wait := explain.WaitingFor(r, now); wait != "" {
		writef(&b, "waiting for %s\n", wait)
	}
	writef(&b, "%s\n", now.Format(time.TimeOnly))
	return b.String()
}

func revisionLine(b *strings.Builder, role, revision string, pods map[string]v1alpha1.RevisionStatus, more string) {
	if revision == "" {
		return
	}
	status := pods[revision]
	writef(b, "%-7s %-12s %d of %d pods available%s\n", role, revision, status.AvailableReplicas, status.Replicas, more)
}

// barWidth is the length of the weight's bar, in characters.
const barWidth = 40

// bar returns a progress bar for a weight in parts per 10,000.
func bar(weight int32) string {
	filled := int(weight) * barWidth / int(v1alpha1.FullWeight)
	return "[" + strings.Repeat("#", filled) + strings.Repeat("-", barWidth-filled) + "] " + v1alpha1.FormatWeight(weight)
}

// screen redraws views in place on a terminal, and appends them to any other output.
type screen struct {
	out      io.Writer
	terminal bool
	lines    int
	last     string
}

func newScreen(out io.Writer) *screen {
	file, ok := out.(*os.File)
	return &screen{out: out, terminal: ok && term.IsTerminal(int(file.Fd()))}
}

// draw shows a view. If the output is not a terminal, it skips a view in which only the last line, the
// clock, has changed.
func (s *screen) draw(view string) error {
	if !s.terminal {
		body := view[:strings.LastIndexByte(strings.TrimRight(view, "\n"), '\n')+1]
		if body == s.last {
			return nil
		}
		s.last = body
		_, err := fmt.Fprintln(s.out, view)
		return err
	}
	var up string
	if s.lines > 0 {
		up = fmt.Sprintf("\x1b[%dA\x1b[J", s.lines)
	}
	s.lines = strings.Count(view, "\n")
	_, err := fmt.Fprint(s.out, up, view)
	return err
}
