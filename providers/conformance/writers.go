package conformance

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// lastApplied is where kubectl apply keeps the manifest that it applied.
const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// Field managers of the writers.
const (
	applier    = "kubectl-client-side-apply"
	reconciler = "kustomize-controller"
	replacer   = "kubectl-replace"
)

// GitOps simulates three tools that each reapply a manifest about once a second. They use client-side
// apply, forced server-side apply, and replace.
type GitOps struct {
	client   client.Client
	lock     sync.Mutex
	manifest *unstructured.Unstructured
	written  map[string]int // by manager, in this round
}

// StartGitOps starts the tools on an existing object. They stop when the test ends.
func StartGitOps(t *testing.T, c client.Client, manifest *unstructured.Unstructured) *GitOps {
	t.Helper()
	g := &GitOps{client: c, manifest: manifest, written: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i, tool := range toolsOf(c) {
		running.Go(func() { g.keepWriting(ctx, t, time.Duration(i)*time.Second/3, tool) })
	}
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
	return g
}

// keepWriting reapplies the manifest repeatedly, starting after delay.
func (g *GitOps) keepWriting(ctx context.Context, t *testing.T, delay time.Duration, tool tool) {
	next := time.NewTimer(delay)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		}
		// Without jitter, no gap between the tools' writes would exceed a third of a second, and on a
		// slow API server all of Weir's writes would conflict.
		next.Reset(wait.Jitter(time.Second/2, 2))
		g.lock.Lock()
		// A write counts for the round in which it began, because it uses that round's manifest.
		manifest, written := g.manifest.DeepCopy(), g.written
		g.lock.Unlock()
		err := tool.write(ctx, manifest)
		switch {
		case ctx.Err() != nil, apierrors.IsConflict(err): // lost a race: next time
		case err != nil:
			t.Errorf("%s: %v", tool.manager, err)
		default:
			g.lock.Lock()
			written[tool.manager]++
			g.lock.Unlock()
		}
	}
}

// commit changes the manifest in Git.
func (g *GitOps) commit(change func(*unstructured.Unstructured)) *unstructured.Unstructured {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.manifest = g.manifest.DeepCopy()
	change(g.manifest)
	return g.manifest
}

// Round waits until each tool has written once more.
func (g *GitOps) Round(t *testing.T) {
	t.Helper()
	g.lock.Lock()
	g.written = map[string]int{}
	g.lock.Unlock()
	eventually(t, "each GitOps tool to write once", func(context.Context) error {
		g.lock.Lock()
		defer g.lock.Unlock()
		for _, tool := range toolsOf(g.client) {
			if g.written[tool.manager] == 0 {
				return fmt.Errorf("%s has not written", tool.manager)
			}
		}
		return nil
	})
}

// tool is one way to reapply a manifest to an existing object. write may modify its argument.
type tool struct {
	manager string
	write   func(context.Context, *unstructured.Unstructured) error
}

func toolsOf(c client.Client) []tool {
	u := user{c}
	return []tool{{applier, u.apply}, {reconciler, u.reconcile}, {replacer, u.replace}}
}

// user writes manifests as common deployment tools do.
type user struct{ client.Client }

// current reads the object that the manifest describes.
func (u user) current(ctx context.Context, manifest *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(manifest.GroupVersionKind())
	err := u.Get(ctx, client.ObjectKeyFromObject(manifest), live)
	return live, err
}

// apply merges the last applied, the desired and the live object, as kubectl does for custom resources.
func (u user) apply(ctx context.Context, manifest *unstructured.Unstructured) error {
	live, err := u.current(ctx, manifest)
	if err != nil {
		return err
	}
	text, err := manifest.MarshalJSON()
	if err != nil {
		return err
	}
	annotations := manifest.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[lastApplied] = string(text)
	manifest.SetAnnotations(annotations)
	modified, err := manifest.MarshalJSON()
	if err != nil {
		return err
	}
	present, err := live.MarshalJSON()
	if err != nil {
		return err
	}
	patch, err := jsonmergepatch.CreateThreeWayJSONMergePatch([]byte(live.GetAnnotations()[lastApplied]), modified, present)
	if err != nil || string(patch) == "{}" {
		return err
	}
	return u.Patch(ctx, live, client.RawPatch(types.MergePatchType, patch), client.FieldOwner(applier))
}

// reconcile uses forced server-side apply, as Flux and Argo CD do.
func (u user) reconcile(ctx context.Context, manifest *unstructured.Unstructured) error {
	return u.Apply(ctx, client.ApplyConfigurationFromUnstructured(manifest), client.ForceOwnership, client.FieldOwner(reconciler))
}

// replace overwrites the live object with the manifest.
func (u user) replace(ctx context.Context, manifest *unstructured.Unstructured) error {
	live, err := u.current(ctx, manifest)
	if err != nil {
		return err
	}
	manifest.SetResourceVersion(live.GetResourceVersion())
	return u.Update(ctx, manifest, client.FieldOwner(replacer))
}
