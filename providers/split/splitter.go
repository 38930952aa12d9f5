package split

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ownership"
)

// maxConflicts limits the consecutive conflicts of one write. Each retry plans again from a live read.
const maxConflicts = 10

// A call may write a route writesPerRule times per rule, or minWrites times if that is more. Exceeding
// the limit means that its writes are being undone.
const minWrites, writesPerRule = 32, 4

// Part is one provider's contribution to a Splitter.
type Part struct {
	// Dialects of the provider's kinds of route.
	Dialects []Dialect
	// Attached, if not nil, is called for routes of every kind.
	Attached Attached
	// Amend corrects the status of a route of any kind with what the provider knows. It may be nil.
	Amend func(ctx context.Context, target providers.Target, route *unstructured.Unstructured, live bool, status *Status)
	// Counters maps a controller name, as in the status of routes, to its request series.
	Counters map[string]evidence.RequestCounters
}

// Attached returns an *UnsupportedError if the canary Service would be treated differently from the
// user's, for example because a policy applies to only one of them. routes come from live reads.
type Attached func(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) error

// Splitter reads and writes routes of the kinds of one provider or of several.
type Splitter struct {
	cached   client.Client
	live     client.Reader
	dialects []Dialect
	parts    []Part
	counters map[string]evidence.RequestCounters
	// written stores the last written version of routes.
	written *lru.Cache
}

// New returns a Splitter for the given providers. It uses c for writes and cached reads, and live for
// reads that must be current.
func New(c client.Client, live client.Reader, parts ...Part) *Splitter {
	p := &Splitter{cached: c, live: live, parts: parts, counters: map[string]evidence.RequestCounters{}, written: lru.New(maxWritten)}
	for _, part := range parts {
		p.dialects = append(p.dialects, part.Dialects...)
		maps.Copy(p.counters, part.Counters)
	}
	return p
}

// Kinds returns the kinds that the Splitter reads. Watch them as unstructured objects in the served
// version to share its cache. It uses unstructured objects to preserve unknown fields.
func (p *Splitter) Kinds() []Kind {
	out := make([]Kind, 0, len(p.dialects))
	for _, d := range p.dialects {
		out = append(out, d.Kind())
	}
	return out
}

// dialect returns the dialect for kind, or nil.
func (p *Splitter) dialect(kind string) Dialect {
	for _, d := range p.dialects {
		if d.Kind().Kind == kind {
			return d
		}
	}
	return nil
}

// Observe implements providers.Router. It checks policies on the Services only on live reads, which
// precede every increase, and not while a release ends.
func (p *Splitter) Observe(ctx context.Context, target providers.Target, live bool) (providers.Observation, error) {
	read := p.readCached
	if live {
		read = p.readOnce
	}
	s := summary{counters: p.counters}
	var problems []error
	var routes []*unstructured.Unstructured
	for _, ref := range target.Routes {
		r, err := read(ctx, target, ref)
		if err == nil {
			routes = append(routes, r.object)
			s.add(r, p.status(ctx, target, r, live))
			warnings, refusal := r.observePlan(ctx, target, live)
			s.Warnings = append(s.Warnings, warnings...)
			if err = r.unsupported(0); err == nil {
				err = refusal
			}
		} else {
			s.missing(err)
		}
		if err != nil && !isRouteProblem(err) {
			return providers.Observation{}, err
		}
		problems = append(problems, err)
	}
	if live && !target.Ending {
		warnings, err := p.attachedOnce(ctx, target, routes)
		s.Warnings = append(s.Warnings, warnings...)
		if err != nil && !isRouteProblem(err) {
			return providers.Observation{}, err
		}
		problems = append(problems, err)
	}
	return s.observation(), errors.Join(problems...)
}

// isRouteProblem reports whether err describes a missing or unsupported route, rather than a failed read.
func isRouteProblem(err error) bool {
	return errors.As(err, new(*providers.NotFoundError)) || errors.As(err, new(*providers.UnsupportedError))
}

// Lower implements providers.Router.
func (p *Splitter) Lower(ctx context.Context, target providers.Target, weight int32, token int64) error {
	var problems []error
	var written []*writing
	for _, ref := range target.Routes {
		r, err := p.read(ctx, p.live, target, ref)
		if err == nil {
			w := &writing{route: r, managed: r.object.GetManagedFields()}
			written = append(written, w)
			err = p.writeRules(ctx, target, w, token, nil, func(r *route) ([]jsonpatch.Operation, error) {
				return r.decrease(weight, atMost(weight), token), nil
			})
		}
		problems = append(problems, err)
	}
	for _, w := range written { // Return ownership last, so that it delays no decrease.
		problems = append(problems, p.giveBack(ctx, w))
	}
	return errors.Join(problems...)
}

// Raise implements providers.Router. It writes nothing unless every route supports the weight.
func (p *Splitter) Raise(ctx context.Context, target providers.Target, weight int32, token int64, confirm providers.Confirm) error {
	var problems []error
	var objects []*unstructured.Unstructured
	routes := make([]*route, len(target.Routes))
	for i, ref := range target.Routes {
		r, err := p.readOnce(ctx, target, ref)
		if err == nil {
			routes[i], objects = r, append(objects, r.object)
			_, refusal := r.checkPlan(ctx, target, r.routingRules.ID() != "" || r.session.Keeps())
			err = cmp.Or(r.unsupported(weight), r.checkPolicies(target.Policies, r.copiesRules()), refusal)
		}
		problems = append(problems, err)
	}
	_, err := p.attachedOnce(ctx, target, objects)
	problems = append(problems, err)
	if err := errors.Join(problems...); err != nil {
		return err
	}
	for i, r := range routes {
		wrote, err := p.rewrite(ctx, target, r, token, confirm, func(r *route) ([]jsonpatch.Operation, error) {
			limit := r.beforeIncrease(weight)
			if r.exceeding(limit) == nil && len(r.removeUnexpected()) == 0 {
				return nil, nil
			}
			return r.decrease(weight, limit, token), nil
		})
		if err != nil {
			return err
		}
		if wrote {
			routes[i] = nil
		}
	}
	for i, ref := range target.Routes {
		begun := false
		increase := func(r *route) ([]jsonpatch.Operation, error) {
			if r.patched {
				begun = r.split()
			} else if begun && !r.split() {
				// Another writer has put the rules back. Starting over here would hide that from
				// the caller, for as long as that writer is faster.
				return nil, nil
			}
			if err := cmp.Or(r.unsupported(weight), r.checkPolicies(target.Policies, r.copiesRules())); err != nil { // The route may have changed since the first read.
				return nil, err
			}
			return r.increase(weight, token), nil
		}
		var err error
		if routes[i] == nil {
			err = p.write(ctx, target, ref, token, confirm, increase)
		} else { // Reuse the first read. The write conflicts if it is stale.
			_, err = p.rewrite(ctx, target, routes[i], token, confirm, increase)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Restore implements providers.Router.
func (p *Splitter) Restore(ctx context.Context, target providers.Target, token int64, confirm providers.Confirm) error {
	var problems []error
	for _, ref := range target.Routes {
		err := p.write(ctx, target, ref, token, confirm, func(r *route) ([]jsonpatch.Operation, error) {
			return r.restore(token), nil
		})
		if !errors.As(err, new(*providers.NotFoundError)) {
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}

// Splits reports whether any route in namespace is split for owner, which may no longer exist. It reads live. It
// accepts any value of the split label, because a route labeled off may still have a canary backend.
func (p *Splitter) Splits(ctx context.Context, namespace, owner string) (bool, error) {
	routes, err := p.splitRoutes(ctx, namespace, owner)
	return len(routes) > 0, err
}

// RestoreAbandoned restores every route that is split for an owner that is gone.
func (p *Splitter) RestoreAbandoned(ctx context.Context, namespace, owner string, confirm providers.Confirm) error {
	routes, err := p.splitRoutes(ctx, namespace, owner)
	for _, r := range routes {
		target := providers.Target{Namespace: namespace, Owner: owner, Routes: []v1alpha1.RouteReference{r.ref}}
		err = errors.Join(err, p.Restore(ctx, target, r.token(), confirm))
	}
	return err
}

// LaggingRoute names a route to a matching Service whose current version the data plane has not processed, or
// returns "". It reads live, and includes routes without any mark of Weir's.
func (p *Splitter) LaggingRoute(ctx context.Context, namespace string, matches func(service string) bool) (string, error) {
	routes, err := p.listRoutes(ctx, namespace, "")
	for _, r := range routes {
		if slices.ContainsFunc(r.services(), matches) && !r.dialect.Status(ctx, r.object, true).Processed {
			return r.String(), nil
		}
	}
	return "", err
}

func (p *Splitter) splitRoutes(ctx context.Context, namespace, owner string) ([]*route, error) {
	routes, err := p.listRoutes(ctx, namespace, owner, client.HasLabels{splitLabel})
	return slices.DeleteFunc(routes, func(r *route) bool { return !r.isSplitForOwner() }), err
}

// listRoutes reads the routes of all kinds live, and parses them for owner.
func (p *Splitter) listRoutes(ctx context.Context, namespace, owner string, opts ...client.ListOption) ([]*route, error) {
	var routes []*route
	for _, d := range p.dialects {
		list := &unstructured.UnstructuredList{}
		err := p.inServed(d, func(kind schema.GroupVersionKind) error {
			list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
			return p.live.List(ctx, list, append(opts, client.InNamespace(namespace))...)
		})
		switch {
		case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
			continue // A cluster without the kind has none.
		case err != nil:
			return routes, fmt.Errorf("cannot list routes of kind %s: %w", d.Kind().Kind, err)
		}
		for i := range list.Items {
			ref := v1alpha1.RouteReference{Kind: d.Kind().Kind, Name: list.Items[i].GetName()}
			routes = append(routes, newRoute(d, &list.Items[i], ref, providers.Target{Namespace: namespace, Owner: owner}))
		}
	}
	return routes, nil
}

// isSplitForOwner reports whether the route is split. Normally the annotation decides, because the
// policy splits reverted rules again on the next write. If the policy is off for the route, the rules
// decide, because the operator who edits them may not know about the annotation.
func (r *route) isSplitForOwner() bool {
	if r.object.GetLabels()[splitLabel] == splitOff {
		return r.split()
	}
	return slices.ContainsFunc(r.splits, func(s split) bool { return s.Owner == r.owner })
}

// read fetches a route and parses it for the target's owner.
func (p *Splitter) read(ctx context.Context, reader client.Reader, target providers.Target, ref v1alpha1.RouteReference) (*route, error) {
	d := p.dialect(ref.Kind)
	if d == nil {
		return nil, unknownKind(ref, "is not a kind that Weir splits", "use "+p.kinds())
	}
	u := &unstructured.Unstructured{}
	err := p.inServed(d, func(kind schema.GroupVersionKind) error {
		u.SetGroupVersionKind(kind)
		return reader.Get(ctx, client.ObjectKey{Namespace: target.Namespace, Name: ref.Name}, u)
	})
	switch {
	case apierrors.IsNotFound(err):
		return nil, &providers.NotFoundError{Kind: ref.Kind, Name: ref.Name, Hint: d.Kind().NotFound}
	case meta.IsNoMatchError(err):
		return nil, unknownKind(ref, "is not a kind that this cluster knows in version "+strings.Join(d.Kind().versions(), " or "), d.Kind().Install)
	case err != nil:
		return nil, fmt.Errorf("cannot read %s %q: %w", ref.Kind, ref.Name, err)
	}
	return newRoute(d, u, ref, target), nil
}

// kinds lists the supported kinds for messages.
func (p *Splitter) kinds() string {
	var kinds []string
	for _, d := range p.dialects {
		kinds = append(kinds, d.Kind().Kind)
	}
	return strings.Join(kinds, " or ")
}

func unknownKind(ref v1alpha1.RouteReference, problem, remedy string) error {
	return &providers.UnsupportedError{Object: ref.Kind + "/" + ref.Name, Field: "kind", Problem: problem, Remedy: remedy}
}

// write reads a route, applies plan, and returns field ownership to the previous managers.
func (p *Splitter) write(ctx context.Context, target providers.Target, ref v1alpha1.RouteReference, token int64, confirm providers.Confirm, plan func(*route) ([]jsonpatch.Operation, error)) error {
	r, err := p.readOnce(ctx, target, ref)
	if err != nil {
		return err
	}
	_, err = p.rewrite(ctx, target, r, token, confirm, plan)
	return err
}

// rewrite is like write for a route that was already read live. It reports whether the route changed.
func (p *Splitter) rewrite(ctx context.Context, target providers.Target, r *route, token int64, confirm providers.Confirm, plan func(*route) ([]jsonpatch.Operation, error)) (bool, error) {
	w := &writing{route: r, managed: r.object.GetManagedFields()}
	err := p.writeRules(ctx, target, w, token, confirm, plan)
	if returned := p.giveBack(ctx, w); returned != nil {
		err = errors.Join(err, returned)
	}
	return w.route != r, err
}

// giveBack returns ownership of the route's rules to their previous managers.
func (p *Splitter) giveBack(ctx context.Context, w *writing) error {
	return ownership.GiveBack(ctx, p.live, p.cached, w.managed, w.object) //nolint:wrapcheck // it says what could not be done
}

// writing holds the latest version of a route, and its managedFields from before Weir took ownership.
type writing struct {
	*route
	managed []metav1.ManagedFieldsEntry
}

// refresh replaces the route after another writer has changed it.
func (w *writing) refresh(r *route) {
	w.route = r
	if !ownership.Taken(r.object) {
		w.managed = r.object.GetManagedFields()
	}
}

// writeRules patches a route, one rule at a time, until plan returns nothing. It checks the fencing token and
// calls confirm before each patch. After a conflict it rereads the route, so plan must decide from its argument.
func (p *Splitter) writeRules(ctx context.Context, target providers.Target, w *writing, token int64, confirm providers.Confirm, plan func(*route) ([]jsonpatch.Operation, error)) error {
	conflicts := 0
	for n := 0; n < max(minWrites, writesPerRule*len(w.views))+maxConflicts; n++ {
		if w.token() > token {
			return fmt.Errorf("cannot write %s: %w: %d, not %d", w, providers.ErrFenced, w.token(), token)
		}
		ops, err := plan(w.route)
		if err != nil || len(ops) == 0 {
			return err
		}
		if confirm != nil {
			if err := confirm(ctx); err != nil {
				return err
			}
		}
		clear(target.Reads)
		next, err := p.patch(ctx, w.route, ops)
		if err == nil {
			w.route, conflicts = newRoute(w.dialect, next, w.ref, target), 0
			w.patched = true
			continue
		}
		if conflicts++; conflicts == maxConflicts || !mayBeConflict(err) {
			return fmt.Errorf("cannot write %s: %w", w, err)
		}
		r, err := p.reread(ctx, target, w.route, err)
		if err != nil {
			return err
		}
		w.refresh(r)
	}
	return fmt.Errorf("cannot write %s: every write is undone at once: does an admission policy take Weir for someone else", w)
}

// reread reads the route again after a failed write. If the route is unchanged and cause is not a
// conflict, it returns cause.
func (p *Splitter) reread(ctx context.Context, target providers.Target, failed *route, cause error) (*route, error) {
	r, err := p.read(ctx, p.live, target, failed.ref)
	if err != nil {
		return nil, err
	}
	if !apierrors.IsConflict(cause) && r.object.GetResourceVersion() == failed.object.GetResourceVersion() {
		return nil, fmt.Errorf("cannot write %s: %w", r, cause)
	}
	return r, nil
}

// mayBeConflict reports whether err may be a lost compare-and-swap. The API server answers a failed test
// or a missing path with 422, the same as an invalid object.
func mayBeConflict(err error) bool {
	var status apierrors.APIStatus
	return apierrors.IsConflict(err) || errors.As(err, &status) && status.Status().Code == http.StatusUnprocessableEntity
}

// patch sends ops and returns the updated object.
func (p *Splitter) patch(ctx context.Context, r *route, ops []jsonpatch.Operation) (*unstructured.Unstructured, error) {
	body, err := json.Marshal(ops)
	if err != nil {
		return nil, fmt.Errorf("cannot render the patch: %w", err)
	}
	next := &unstructured.Unstructured{}
	next.SetGroupVersionKind(r.object.GroupVersionKind())
	next.SetNamespace(r.object.GetNamespace())
	next.SetName(r.object.GetName())
	err = p.cached.Patch(ctx, next, client.RawPatch(types.JSONPatchType, body), client.FieldOwner(ownership.Controller), validation(ops))
	if apierrors.IsServiceUnavailable(err) {
		// For a few seconds after starting, an API server rejects writes that match a policy. A rollback
		// must not wait for that, so retry as the manager that the policies skip.
		err = p.cached.Patch(ctx, next, client.RawPatch(types.JSONPatchType, body), client.FieldOwner(ownership.Direct), validation(ops))
	}
	if unknown := r.unknownField(err); unknown != nil {
		return nil, unknown
	}
	if err != nil {
		return nil, fmt.Errorf("cannot change %s %q: %w", r.ref.Kind, next.GetName(), err)
	}
	p.written.Add(identityOf(next), next)
	return next, nil
}
