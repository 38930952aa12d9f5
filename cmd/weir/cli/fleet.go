package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/queue"
)

// fleet is the output of the fleet command.
type fleet struct {
	// Namespace is set if only its Rollouts are counted.
	Namespace string       `json:"namespace,omitempty"`
	Classes   []fleetClass `json:"classes"`
	// Freezes are those that have not ended.
	Freezes  []fleetFreeze `json:"freezes"`
	Warnings []string      `json:"warnings,omitempty"`
}

// fleetClass counts the Rollouts of a class. Each has exactly one state.
type fleetClass struct {
	// Name is empty for the Rollouts without a class.
	Name       string `json:"name"`
	Rollouts   int    `json:"rollouts"`
	Stable     int    `json:"stable"`
	InProgress int    `json:"inProgress"`
	Queued     int    `json:"queued"`
	Frozen     int    `json:"frozen"`
	RolledBack int    `json:"rolledBack"`
	Other      int    `json:"other"`
	// Slots is set if the class has a limit and all namespaces are counted.
	Slots *fleetSlots `json:"slots,omitempty"`
	Notes []string    `json:"notes,omitempty"`
}

type fleetSlots struct {
	Limit     int  `json:"limit"`
	Used      int  `json:"used"`
	Throttled bool `json:"throttled"`
}

type fleetFreeze struct {
	Name   string `json:"name"`
	Active bool   `json:"active"`
	v1alpha1.FreezeSpec
}

func (s *session) fleetCommand() *cobra.Command {
	var (
		out format
		all bool
	)
	c := &cobra.Command{
		Use:   "fleet",
		Short: "Count the Rollouts of each class by state, and list the Freezes",
		Long: `Count the Rollouts of each class by state, and list the Freezes that have not ended.

It counts all namespaces, unless you set -n or may not list them all. IN PROGRESS shows the
class's limit after a slash. WAITING counts frozen and queued versions whose release has not
begun. OTHER counts the rest, such as Rollouts with an invalid spec.`,
		Example: `  # Count the Rollouts of all namespaces
  kubectl weir fleet`,
		Args: exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			f, err := s.readFleet(cmd.Context(), all)
			if err != nil {
				return err
			}
			if done, err := printObject(s.out, out, f); done {
				return err
			}
			return errors.Join(s.printFleet(f), s.warn(f.Warnings...))
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "fail unless all namespaces can be counted")
	return c
}

// readFleet reads as much of the fleet as the user may. If all is true, that must be all Rollouts.
func (s *session) readFleet(ctx context.Context, all bool) (*fleet, error) {
	c, namespace, err := s.connect()
	if err != nil {
		return nil, err
	}
	f := &fleet{Classes: []fleetClass{}, Freezes: []fleetFreeze{}}
	if !all {
		f.Namespace = s.overrides.Context.Namespace
	}
	var (
		rollouts v1alpha1.RolloutList
		classes  v1alpha1.RolloutClassList
		freezes  v1alpha1.FreezeList
	)
	err = c.List(ctx, &rollouts, client.InNamespace(f.Namespace))
	if apierrors.IsForbidden(err) && !all && f.Namespace == "" {
		f.Namespace, err = namespace, c.List(ctx, &rollouts, client.InNamespace(namespace))
		f.Warnings = append(f.Warnings, fmt.Sprintf("you may not list Rollouts in all namespaces, so only namespace %q is counted", namespace))
	}
	if err != nil {
		return nil, explain.Cannot("list rollouts", err)
	}
	classErr := listOptional(ctx, c, "RolloutClasses", &classes)
	for _, err := range []error{classErr, listOptional(ctx, c, "Freezes", &freezes)} {
		if apierrors.IsForbidden(err) {
			f.Warnings = append(f.Warnings, err.Error())
		} else if err != nil {
			return nil, err
		}
	}
	if classErr == nil {
		nameMissingClasses(ctx, c, rollouts.Items, classes.Items)
	}
	now, groups := time.Now(), byClass(rollouts.Items)
	if outage := readLease(ctx, c).outage(now); outage != "" {
		f.Warnings = append(f.Warnings, outage)
	}
	for i := range classes.Items {
		if name := classes.Items[i].Name; f.Namespace == "" && groups[name] == nil {
			groups[name] = []*v1alpha1.Rollout{}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		row := countStates(name, groups[name])
		if found := class.Find(classes.Items, name); found != nil {
			row.addPolicy(found, groups[name], f.Namespace == "", now)
		} else if name != "" && classErr == nil {
			row.Notes = append(row.Notes, "the class does not exist")
		}
		f.Classes = append(f.Classes, row)
	}
	for i := range freezes.Items {
		if freeze := &freezes.Items[i]; now.Before(freeze.Spec.EndTime.Time) {
			f.Freezes = append(f.Freezes, fleetFreeze{Name: freeze.Name, Active: class.IsActive(freeze, now), FreezeSpec: freeze.Spec})
		}
	}
	return f, nil
}

// nameMissingClasses fills in the class of the Rollouts whose spec or Namespace names one that does not exist.
// The controller records only a class that it has found.
func nameMissingClasses(ctx context.Context, c client.Reader, rollouts []v1alpha1.Rollout, classes []v1alpha1.RolloutClass) {
	labels := map[string]map[string]string{}
	for i := range rollouts {
		r := &rollouts[i]
		if state, _ := explain.State(r); state != v1alpha1.ReasonInvalidSpec || r.Status.Class.Name != "" {
			continue
		}
		if labels[r.Namespace] == nil {
			labels[r.Namespace], _ = namespaceLabels(ctx, c, r.Namespace)
		}
		if name := class.Of(r, labels[r.Namespace], classes).Name; class.Find(classes, name) == nil {
			r.Status.Class.Name = name
		}
	}
}

// countStates counts the Rollouts of a class.
func countStates(name string, rollouts []*v1alpha1.Rollout) fleetClass {
	row := fleetClass{Name: name, Rollouts: len(rollouts)}
	frozen := map[string]int{}
	for _, r := range rollouts {
		state, _ := explain.State(r)
		if state == v1alpha1.ReasonFrozen || r.Status.Next.Reason == v1alpha1.ReasonFrozen {
			frozen[r.Status.WaitingFor]++
		}
		switch {
		case r.Status.Release.Stage.UnderWay() && state != v1alpha1.ReasonQueued:
			row.InProgress++
		case r.Status.Next.Reason == v1alpha1.ReasonQueued, state == v1alpha1.ReasonQueued:
			row.Queued++
		case r.Status.Next.Reason == v1alpha1.ReasonFrozen:
			row.Frozen++
		case state == v1alpha1.ReasonStable:
			row.Stable++
		case r.Status.Release.Stage == v1alpha1.StageAborted:
			row.RolledBack++
		default:
			row.Other++
		}
	}
	for _, what := range slices.Sorted(maps.Keys(frozen)) {
		row.Notes = append(row.Notes, fmt.Sprintf("%d waiting for %s", frozen[what], what))
	}
	return row
}

// addPolicy describes the rules of a class. The slots are known only if rollouts is complete.
func (row *fleetClass) addPolicy(c *v1alpha1.RolloutClass, rollouts []*v1alpha1.Rollout, complete bool, now time.Time) {
	var notes []string
	if ready := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Status == metav1.ConditionFalse {
		notes = append(notes, "not ready: "+ready.Reason)
	}
	if limit := c.Spec.Policy.MaxConcurrentReleases; limit > 0 && complete {
		u := queue.Summarize(rollouts, limit, now).Usage
		row.Slots = &fleetSlots{Limit: u.Slots, Used: u.Used, Throttled: u.Throttled}
		if u.Throttled {
			notes = append(notes, progress.ThrottledText(u))
		}
		if n := row.InProgress - u.Used; n > 0 {
			notes = append(notes, fmt.Sprintf("%d outside the limit", n))
		}
	}
	if windows := c.Spec.Policy.Windows; len(windows) > 0 {
		notes = append(notes, explain.Windows(windows, now))
	}
	row.Notes = append(notes, row.Notes...)
}

// maxNotes limits the notes in a row of the table. Each namespace may have a Freeze of its own.
const maxNotes = 4

func (s *session) printFleet(f *fleet) error {
	var rows [][]string
	for _, c := range f.Classes {
		inProgress, notes := strconv.Itoa(c.InProgress), strings.Join(c.Notes[:min(len(c.Notes), maxNotes)], "; ")
		if c.Slots != nil {
			inProgress += "/" + strconv.Itoa(c.Slots.Limit)
		}
		if len(c.Notes) > maxNotes {
			notes += "; see -o yaml for more"
		}
		rows = append(rows, []string{
			cmp.Or(c.Name, "<none>"), strconv.Itoa(c.Rollouts), strconv.Itoa(c.Stable), inProgress,
			strconv.Itoa(c.Queued + c.Frozen), strconv.Itoa(c.RolledBack), strconv.Itoa(c.Other), notes,
		})
	}
	var err error
	if len(rows) == 0 {
		err = s.printf("No rollouts %s.\n", scopeText(f.Namespace))
	} else {
		err = table(s.out, []string{"CLASS", "ROLLOUTS", "STABLE", "IN PROGRESS", "WAITING", "ROLLED BACK", "OTHER", "NOTE"}, rows)
	}
	if err != nil || len(f.Freezes) == 0 {
		return err
	}
	rows = nil
	for _, freeze := range f.Freezes {
		from := "now"
		if !freeze.Active {
			from = class.Clock(freeze.StartTime.Time)
		}
		rows = append(rows, []string{freeze.Name, string(freeze.Hold), from, class.Clock(freeze.EndTime.Time), progress.SelectorText(freeze.NamespaceSelector), freeze.Reason})
	}
	return errors.Join(s.printf("\n"), table(s.out, []string{"FREEZE", "HOLD", "FROM", "UNTIL", "NAMESPACES", "REASON"}, rows))
}
