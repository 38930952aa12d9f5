package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
)

// stateRemoved is shown for an object that was deleted, or no longer matches the selector.
const stateRemoved = "Removed"

// changePrinter prints the objects of a listing as they change.
type changePrinter struct {
	*listing
	table *render.Columns
	// seen holds the latest version of each object.
	seen map[types.UID]*explain.Subject
	// outage is the warning about the controller that is in effect, if any.
	outage string
}

// printChanges prints list, and then every change until ctx is done. Unlike kubectl, it outlasts an outage
// of the API server, and reports it.
func (l *listing) printChanges(ctx context.Context, list explain.List) error {
	p := &changePrinter{listing: l, seen: map[types.UID]*explain.Subject{}}
	header, _ := l.layout().States(nil, time.Now())
	p.table = render.NewColumns(l.out, header, !l.noHeaders)
	p.table.Reserve("STATUS", len(v1alpha1.ReasonWaitingForApproval))
	p.table.Reserve("VERDICT", len(v1alpha1.VerdictInconclusive))
	for {
		if err := p.printList(list); err != nil {
			return err
		}
		if err := p.printEvents(ctx, list.GetResourceVersion()); err != nil {
			return err
		}
		var err error
		if list, err = p.relist(ctx); list == nil {
			return err
		}
	}
}

// relist reads the list as soon as the API server answers. It returns nil if ctx is done first.
func (p *changePrinter) relist(ctx context.Context) (explain.List, error) {
	for failed := false; ; failed = true {
		select {
		case <-ctx.Done():
			return nil, nil
		case <-time.After(inspect.Interval):
		}
		switch list, err := p.read(ctx); {
		case ctx.Err() != nil:
		case err == nil:
			if failed {
				_ = render.Printf(p.errOut, "The list is up to date again.\n") // Warnings are best effort.
			}
			return list, nil
		case failed: // An API server that is starting may deny requests until it has read the roles.
		case inspect.IsDenied(err):
			return nil, err
		default:
			_ = p.warn(fmt.Sprintf("the list is not up to date: %v; trying again", err))
		}
	}
}

// printList prints how list differs from what was seen.
func (p *changePrinter) printList(list explain.List) error {
	subjects, gone := subjectsOf(list), maps.Clone(p.seen)
	for _, s := range subjects {
		delete(gone, s.UID)
	}
	if len(gone) > 0 {
		byTitle := func(a, b *explain.Subject) int { return strings.Compare(a.Title, b.Title) }
		if err := p.print(true, slices.SortedFunc(maps.Values(gone), byTitle)...); err != nil {
			return err
		}
	}
	return p.print(false, subjects...)
}

// printEvents prints the changes after a resource version until the watch ends. It returns an error only
// if another watch would not help.
func (p *changePrinter) printEvents(ctx context.Context, version string) error {
	options := p.options()
	options.Raw = &metav1.ListOptions{ResourceVersion: version}
	events, err := p.api.Watch(ctx, p.kind.NewList(), options)
	if inspect.IsDenied(err) {
		return explain.Cannot("watch "+p.plural(), err)
	} else if err != nil {
		return nil
	}
	defer events.Stop()
	check := time.After(0)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-check:
			p.checkController(ctx)
			check = time.After(inspect.LeaseInterval)
		case event := <-events.ResultChan():
			s := explain.SubjectOf(event.Object)
			if s == nil { // The channel is closed, or the event is an error.
				return nil
			}
			if !p.includes(s) {
				continue
			}
			if err := p.print(event.Type == watch.Deleted, s); err != nil {
				return err
			}
		}
	}
}

// checkController warns once about each outage of the controller, during which no row changes.
func (p *changePrinter) checkController(ctx context.Context) {
	outage := inspect.ReadLease(ctx, p.api).Outage(time.Now())
	if outage != "" && p.outage == "" {
		_ = p.warn(outage) // Warnings are best effort.
	}
	p.outage = outage
}

// print prints the subjects that are new, have changed or were removed. A table skips changes that its
// columns do not show.
func (p *changePrinter) print(removed bool, subjects ...*explain.Subject) error {
	now := time.Now()
	header, rows := p.layout().States(subjects, now)
	var changed [][]string
	for i, s := range subjects {
		before := p.seen[s.UID]
		p.seen[s.UID] = s
		if removed {
			delete(p.seen, s.UID)
			rows[i][slices.Index(header, "STATUS")] = stateRemoved
		} else if before != nil {
			_, old := p.layout().States([]*explain.Subject{before}, now)
			if before.ResourceVersion == s.ResourceVersion || p.output.isTable() && slices.Equal(old[0], rows[i]) {
				continue
			}
		}
		if p.output.isTable() {
			changed = append(changed, rows[i])
		} else if err := p.printItem(s); err != nil {
			return err
		}
	}
	if !p.output.isTable() {
		return nil
	}
	return p.table.Print(changed)
}
