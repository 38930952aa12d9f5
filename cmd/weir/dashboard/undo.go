package dashboard

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// undoView is the form that goes back to the previous version.
type undoView struct {
	// About names the release that the page shows.
	About choice
	*inspect.Undo
	Workload, Version, Warning string
}

// undoOf returns the form, or why the user cannot go back. Both are empty if there is nothing to undo, or if
// Weir would not release the version as the form says.
func (d *dashboard) undoOf(ctx context.Context, s *subject, stored *v1alpha1.Rollout) (view *undoView, refusal string) {
	if _, err := inspect.Undoable(stored); err != nil || !d.isLocal() || s.IsLetGo || explain.IsRefusal(s.State) {
		return nil, ""
	}
	kind, name := inspect.Kind(stored), stored.Spec.WorkloadRef.Name
	asked := authorizationv1.ResourceAttributes{Namespace: s.Namespace, Verb: "patch", Group: appsv1.GroupName, Resource: explain.Resource(kind), Name: name}
	if may, err := d.rights.may(ctx, asked); err != nil {
		return nil, err.Error()
	} else if !may {
		return nil, fmt.Sprintf("you may not undo the release: it needs verb patch on %s in group apps", asked.Resource)
	}
	undo, err := cached(ctx, d, s.query("undo", slowRefresh), func() (*inspect.Undo, error) { return d.PrepareUndo(ctx, stored) })
	if err != nil {
		return nil, err.Error()
	}
	if len(undo.Changes) == 0 {
		return nil, ""
	}
	return &undoView{
		About: choice{Kind: s.Kind, Namespace: s.Namespace, Name: s.Name, UID: string(s.UID), Release: s.Release.Number, Revision: s.Revision},
		Undo:  undo, Workload: kind + " " + name, Version: undo.VersionName(s.Subject), Warning: inspect.UndoWarning(stored),
	}, ""
}

// undo writes the previous template into the workload, as the command line does.
func (d *dashboard) undo(w http.ResponseWriter, r *http.Request) {
	const nothing = "Nothing was changed: "
	o := d.readForm(w, r, nothing)
	if o == nil {
		return
	}
	// The write takes two requests. Closing the window must not separate them.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), writeTimeout)
	defer cancel()
	s := d.subjectOf(o)
	status, prefix := http.StatusConflict, nothing
	undo, err := d.confirmedUndo(ctx, r.PostForm, s, o)
	if err == nil {
		err = undo.Apply(ctx)
		status, prefix = recordStatus(err), "" // The template may be written even though the response was lost.
	}
	d.reads.of(s.query("undo", 0)).expire()
	if err == nil {
		http.Redirect(w, r, s.path()+"?restored="+url.QueryEscape(undo.Revision), http.StatusSeeOther)
		return
	}
	p := d.pageOf(ctx, o)
	p.Status, p.Problem = status, words.Capitalize(prefix+err.Error())
	d.answer(w, p)
}

// confirmedUndo prepares an undo from live reads. It returns an error unless that is what the form showed.
func (d *dashboard) confirmedUndo(ctx context.Context, form url.Values, s *subject, o client.Object) (*inspect.Undo, error) {
	stored, ok := o.(*v1alpha1.Rollout)
	if !ok {
		return nil, errors.New("undo works only on Rollouts")
	}
	if err := checkShown(form, s.UID, s.Release.Number, s.Revision); err != nil {
		return nil, err
	}
	undo, err := d.PrepareUndo(ctx, stored)
	if err == nil && (undo.Revision != form.Get("to") || undo.Digest != form.Get("digest")) {
		return nil, fmt.Errorf("the template of %s %s has changed since your page showed it. Review it and decide again", inspect.Kind(stored), stored.Spec.WorkloadRef.Name)
	}
	return undo, err
}

// restored confirms an undo. The revision comes from the URL, so it is shown only if the history has it.
func restored(o client.Object, revision string) string {
	r, ok := o.(*v1alpha1.Rollout)
	if !ok || !slices.ContainsFunc(r.Status.History, func(h v1alpha1.HistoryEntry) bool { return h.Replaced == revision }) {
		return ""
	}
	return strings.TrimSpace("You restored the template of " + explain.SubjectOf(r).VersionName(revision) + ". " + inspect.UndoWarning(r))
}
