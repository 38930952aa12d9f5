package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// maxForm is the maximum size of a form in bytes. A reason has at most 1,024 characters.
const maxForm = 16 << 10

// readForm parses a form and reads the object that it names. If that fails, it responds with a message that
// begins with nothing, and returns nil.
func (d *dashboard) readForm(w http.ResponseWriter, r *http.Request, nothing string) client.Object {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if err := r.ParseForm(); err != nil {
		d.answer(w, d.problem(http.StatusBadRequest, nothing+"the form cannot be read: "+err.Error()))
		return nil
	}
	k := d.releases.of(explain.Resource(r.PostForm.Get("kind")), r.PostForm.Get("namespace"))
	if k == nil {
		d.answer(w, d.problem(http.StatusBadRequest, fmt.Sprintf("%sthere is no kind %q.", nothing, r.PostForm.Get("kind"))))
		return nil
	}
	// Use a live read, because the cache may be stale.
	o, err := k.read(r.Context(), types.NamespacedName{Namespace: r.PostForm.Get("namespace"), Name: r.PostForm.Get("name")})
	if err != nil {
		d.answer(w, d.problem(statusOf(err), nothing+err.Error()))
		return nil
	}
	return o
}

// decide records the decision of a form as an Approval, as the command line does.
func (d *dashboard) decide(w http.ResponseWriter, r *http.Request) {
	o := d.readForm(w, r, "Nothing was recorded: ")
	if o == nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), writeTimeout)
	defer cancel()
	s := d.subjectOf(o)
	decision, err := decisionOf(r.PostForm, s)
	status := http.StatusConflict
	if err == nil {
		var approval *v1alpha1.Approval
		if approval, err = d.Record(ctx, o.GetNamespace(), decision); err == nil {
			http.Redirect(w, r, s.path()+"?approval="+url.QueryEscape(approval.Name), http.StatusSeeOther)
			return
		}
		status = recordStatus(err)
	}
	p := d.pageOf(ctx, o)
	p.Status, p.Problem = status, "Nothing was recorded: "+err.Error()
	if status == http.StatusBadGateway { // The Approval may exist even though the response was lost.
		p.Problem = err.Error()
	}
	d.answer(w, p)
}

// recordStatus returns the HTTP status for a failure to record a decision.
func recordStatus(err error) int {
	switch {
	case apierrors.IsForbidden(err):
		return http.StatusForbidden
	case apierrors.IsInvalid(err):
		return http.StatusUnprocessableEntity
	}
	return http.StatusBadGateway
}

// checkShown returns an error unless the form names the given release.
func checkShown(form url.Values, uid types.UID, release int64, revision string) error {
	shown, err := strconv.ParseInt(form.Get("release"), 10, 64)
	if err != nil {
		return fmt.Errorf("%q is not the number of a release", form.Get("release"))
	}
	if form.Get("uid") != string(uid) || shown != release || form.Get("revision") != revision {
		return fmt.Errorf("your page showed release %d (revision %s), but the latest is release %d (revision %s). Review it and decide again",
			shown, form.Get("revision"), release, revision)
	}
	return nil
}

// decisionOf parses a decision form. It returns an error if the form is for another release.
func decisionOf(form url.Values, s *subject) (v1alpha1.ApprovalSpec, error) {
	action, gate := v1alpha1.ApprovalAction(form.Get("action")), form.Get("gate")
	release, revision := s.Target(action)
	if err := checkShown(form, s.UID, release, revision); err != nil {
		return v1alpha1.ApprovalSpec{}, err
	}
	if occasion := s.Occasion(gate); occasion != 0 && form.Get("occasion") != strconv.FormatInt(occasion, 10) {
		return v1alpha1.ApprovalSpec{}, fmt.Errorf("your page showed an earlier approval request of gate %s. Read the new one and decide again", gate)
	}
	if err := s.Applicable(action, gate); err != nil {
		return v1alpha1.ApprovalSpec{}, err
	}
	return v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.TargetOf(s.Kind, s.Object), Release: release, Revision: revision,
		Action: action, Gate: gate, Reason: strings.TrimSpace(form.Get("reason")),
	}, nil
}
