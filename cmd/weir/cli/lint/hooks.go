package lint

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// longWait is how long a tool may keep the next commit waiting without a warning.
const longWait = time.Minute

var (
	waitCommand = regexp.MustCompile(`\bstatus ([a-z0-9.-]+) .*--wait\b`)
	waitTimeout = regexp.MustCompile(`--timeout[= ](\w+)`)
)

// A hook is an object that has a phase or a wave of its own.
type hook struct {
	metav1.PartialObjectMetadata
	// awaits names the Rollout for which it runs 'weir status --wait', if any.
	awaits  string
	timeout time.Duration
}

func (h *hook) String() string { return h.Kind + " " + h.Name }

// hooksByFolder returns the hooks among objects, by the folders of their files.
func hooksByFolder(objects []Object) map[string][]*hook {
	hooks := map[string][]*hook{}
	for _, o := range objects {
		h := &hook{}
		isOrdered := bytes.Contains(o.text, []byte(`/hook"`)) || bytes.Contains(o.text, []byte(`/sync-wave"`))
		if !isOrdered || o.Group == "argoproj.io" || o.Decode(&h.PartialObjectMetadata) != nil {
			continue
		}
		if job := new(batchv1.Job); o.Kind == "Job" && o.Decode(job) == nil {
			h.readWait(job)
		}
		dir := filepath.Dir(o.File)
		hooks[dir] = append(hooks[dir], h)
	}
	return hooks
}

func (h *hook) readWait(job *batchv1.Job) {
	for _, c := range job.Spec.Template.Spec.Containers {
		command := strings.Join(slices.Concat(c.Command, c.Args), " ")
		if match := waitCommand.FindStringSubmatch(command); match != nil {
			h.awaits, h.timeout = match[1], time.Hour // The command's default.
			if match := waitTimeout.FindStringSubmatch(command); match != nil {
				h.timeout = v1alpha1.Duration(match[1]).Or(h.timeout)
			}
		}
	}
}

// findHooks sets the hooks of r, which stands for rollout.
func (r *syncedRollout) findHooks(rollout *v1alpha1.Rollout, hooks []*hook) {
	for _, h := range hooks {
		if !mayEqual(h.Namespace, r.namespace) {
			continue
		}
		if r.failHook == nil && strings.Contains(h.Annotations["argocd.argoproj.io/hook"], "SyncFail") {
			r.failHook = h
		}
		if template.AppliedEarlierBy(rollout, h) != "" {
			if r.laterHook = h; h.awaits == r.name {
				r.waitingHook = h
			}
		}
	}
}
