package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func (s *session) letGoCommand() *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "letgo NAME",
		Short: "Take a workload away from Weir, even if the controller is down",
		Long: `Take a workload away from Weir, even if the controller is down.

The workload then does a normal rolling update to its current template, even one that
is untested or was rolled back. Its pods get the current content of versioned ConfigMaps.
Each step is printed as a kubectl command.

If the Rollout no longer exists, give the name of the workload, without a type.`,
		Example: `  kubectl weir letgo web
  kubectl weir letgo web --dry-run  # prints the commands and runs none`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.stopManaging(cmd.Context(), args[0], dryRun)
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "print the commands without running them")
	return c
}

// stopManaging makes Weir stop managing the workload of the named Rollout. If there is no such Rollout, name is
// taken as a workload. It works without the controller.
func (s *session) stopManaging(ctx context.Context, name string, dryRun bool) error {
	if _, ring := cassandraName(name); ring {
		return fmt.Errorf("%s is a CassandraRollout, and letgo works only on Rollouts: without Weir, a node of every rack would restart at once", name)
	}
	if !dryRun {
		if err := s.confirmLetGo(ctx, name); err != nil {
			return err
		}
	}
	c, namespace, err := s.connect()
	if err != nil {
		return err
	}
	var r v1alpha1.Rollout
	switch err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &r); {
	case err == nil:
		name = r.Spec.WorkloadRef.Name
	case !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err): // Weir may be uninstalled.
		return fmt.Errorf("cannot read rollout %s: %w", name, err)
	}
	t := rolloutOperations{s, c, inspect.WithClass(ctx, c, &r)}
	kind, letGo, key := v1alpha1.KindDeployment, t.letGoDeployment, client.ObjectKey{Namespace: namespace, Name: name}
	if set := new(appsv1.StatefulSet); r.Spec.IsStatefulSet() ||
		r.Name == "" && c.Get(ctx, key, set) == nil && isOfRollout(set) && apierrors.IsNotFound(c.Get(ctx, key, &appsv1.Deployment{})) {
		kind, letGo = v1alpha1.KindStatefulSet, t.letGoStatefulSet
	}
	if err := letGo(ctx, key, dryRun); err != nil || dryRun || r.Name == "" {
		return err
	}
	return s.printf("To return the %s to Weir, run: kubectl label %s %s-\n", kind, kubectlName(kind, key), v1alpha1.RolloutLabel)
}

func (s rolloutOperations) letGoDeployment(ctx context.Context, key client.ObjectKey, dryRun bool) error {
	deployment := &appsv1.Deployment{}
	if err := s.api.Get(ctx, key, deployment); err != nil {
		return fmt.Errorf("cannot read Deployment %s in namespace %s: %w", key.Name, key.Namespace, err)
	}
	var services corev1.ServiceList
	if err := s.api.List(ctx, &services, client.InNamespace(key.Namespace)); err != nil {
		return fmt.Errorf("cannot list the Services: %w", err)
	}
	if deployment.Spec.Paused {
		if err := s.warnOfRollout(v1alpha1.KindDeployment, key.Name); err != nil {
			return err
		}
	}
	content, err := s.planContent(ctx, v1alpha1.KindDeployment, deployment, &deployment.Spec.Template)
	if err != nil {
		return err
	}
	owner := cmp.Or(s.Rollout.Name, formerRollout(deployment, services.Items))
	if err := s.runSteps(ctx, stopManagingSteps(deployment, services.Items, content), dryRun); err != nil {
		return err
	}
	if err := s.deleteCanaryIngresses(ctx, s.api, s.Rollout, dryRun); err != nil {
		return err
	}
	if err := s.restoreALBIngresses(ctx, key.Namespace, owner, dryRun); err != nil || dryRun {
		return err
	}
	return s.printRemainingCleanup(s.Rollout, deployment, services.Items)
}

// warnOfRollout prints that the held template of a workload is about to roll out.
func (s rolloutOperations) warnOfRollout(kind, name string) error {
	back := ""
	if r := s.Rollout; r.Name != "" { // Only the Rollout records the stable revision.
		back = " To go back first, run: kubectl weir abort " + explain.Reference(r) + " --revert"
		if r.Status.Workload.ManagedBy != "" {
			back = " " + explain.RevertHint(r)
		}
		if r.Status.Workload.ManagedBy.SyncsFromGit() {
			back += " Stop its syncs until Git has the version that you want. " + inspect.BreakGlass
		}
	}
	return s.printf("%s %s will roll out its current template, tested or not.%s\n", kind, name, back)
}

// runSteps prints each step and, unless dryRun is true, applies it.
func (s rolloutOperations) runSteps(ctx context.Context, steps []patchStep, dryRun bool) error {
	for _, step := range steps {
		if err := s.printf("$ kubectl %s\n", step.command); err != nil {
			return err
		}
		if dryRun {
			continue
		}
		if err := s.api.Patch(ctx, step.object, mergePatch{step.patch}, client.FieldOwner(ownership.CommandLine)); err != nil {
			return fmt.Errorf("this step failed, and the remaining steps were skipped: %w", err)
		}
	}
	return nil
}

// patchStep is a patch of one object and the equivalent kubectl command.
type patchStep struct {
	command string
	object  client.Object
	patch   any
}

// mergePatch is a client.Patch that sends its content as a JSON merge patch.
type mergePatch struct{ content any }

func (mergePatch) Type() types.PatchType                { return types.MergePatchType }
func (p mergePatch) Data(client.Object) ([]byte, error) { return json.Marshal(p.content) }

// metadataPatch returns a merge patch that sets one label or annotation.
func metadataPatch(field, name string, value any) map[string]any {
	return map[string]any{"metadata": map[string]any{field: map[string]any{name: value}}}
}

// kubectlName returns the kubectl arguments that name a workload.
func kubectlName(kind string, key client.ObjectKey) string {
	return words.Reference(key.Namespace, strings.ToLower(kind)+"/"+key.Name)
}

// labelOff returns the step that makes Weir and its policies ignore a workload.
func labelOff(kind string, w client.Object) patchStep {
	return labelStep(kubectlName(kind, client.ObjectKeyFromObject(w)), w, v1alpha1.RolloutLabel, v1alpha1.RolloutOff)
}

// fieldManagerFlag makes a write of kubectl last under Flux, which undoes those of kubectl's own field managers.
const fieldManagerFlag = " --field-manager=" + ownership.CommandLine

// labelStep returns the step that sets a label. name has the kubectl arguments that name the object.
func labelStep(name string, object client.Object, label, value string) patchStep {
	return patchStep{fmt.Sprintf("label %s %s=%s --overwrite%s", name, label, value, fieldManagerFlag), object, metadataPatch("labels", label, value)}
}

// stopManagingSteps returns the patches, ordered so that a running controller undoes none of them.
func stopManagingSteps(d *appsv1.Deployment, services []corev1.Service, content []patchStep) []patchStep {
	deployment := kubectlName(v1alpha1.KindDeployment, client.ObjectKeyFromObject(d))
	steps := []patchStep{labelOff(v1alpha1.KindDeployment, d)}
	for i := range services {
		service := &services[i]
		if !isPinned(service, d) {
			continue
		}
		name := words.Reference(service.Namespace, "service/"+service.Name)
		steps = append(steps, labelStep(name, service, v1alpha1.PinLabel, v1alpha1.PinOff), patchStep{
			fmt.Sprintf(`patch %s -p '{"spec":{"selector":{%q:null}}}'`, name, revisionLabel),
			service, map[string]any{"spec": map[string]any{"selector": map[string]any{revisionLabel: nil}}},
		})
	}
	if _, ok := d.Annotations[v1alpha1.HandoverAnnotation]; ok {
		steps = append(steps, patchStep{
			fmt.Sprintf("annotate %s %s-", deployment, v1alpha1.HandoverAnnotation), d, metadataPatch("annotations", v1alpha1.HandoverAnnotation, nil),
		})
	}
	steps = append(steps, content...)
	if d.Spec.Paused {
		steps = append(steps, patchStep{"rollout resume " + deployment, d, map[string]any{"spec": map[string]any{"paused": nil}}})
	}
	return steps
}

// isPinned reports whether a user's Service is pinned to one revision of d.
func isPinned(service *corev1.Service, d *appsv1.Deployment) bool {
	pin, pinned := service.Labels[v1alpha1.PinLabel]
	_, made := service.Labels[v1alpha1.ManagedLabel]
	return pinned && pin != v1alpha1.PinOff && !made && objects.Selects(service, d.Spec.Template.Labels, revisionLabel)
}

// printRemainingCleanup prints the cleanup that remains for the controller or the user.
func (s *session) printRemainingCleanup(r *v1alpha1.Rollout, d *appsv1.Deployment, services []corev1.Service) error {
	for i := range services {
		if _, ok := services[i].Annotations[v1alpha1.HeldAnnotation]; ok && objects.Selects(&services[i], d.Spec.Template.Labels, revisionLabel) {
			if err := s.printf("Service %s may still have the stable version's ports or selector: apply your manifest again.\n", services[i].Name); err != nil {
				return err
			}
		}
	}
	if weight := cmp.Or(explain.Weight(r), "its share"); r.Status.Release.Stage.UnderWay() && r.Status.Traffic.Provider != v1alpha1.ProviderIngress {
		for _, route := range r.Status.Traffic.Routes {
			if err := s.printf("If the controller is down, %s still sends the canary %s. Run this, then set the weights yourself: kubectl label %s %s=off --overwrite%s\n",
				route, weight, words.Reference(r.Namespace, strings.ToLower(route)), v1alpha1.SplitAnnotation, fieldManagerFlag); err != nil {
				return err
			}
		}
	}
	return nil
}

// deleteCanaryIngresses ends the split of a Rollout's Ingresses.
func (s *session) deleteCanaryIngresses(ctx context.Context, c client.Client, r *v1alpha1.Rollout, dryRun bool) error {
	if r.Status.Traffic.Provider != v1alpha1.ProviderIngress {
		return nil
	}
	var list networkingv1.IngressList
	if err := c.List(ctx, &list, client.InNamespace(r.Namespace), client.MatchingLabels{v1alpha1.ManagedLabel: r.Name}); err != nil {
		return fmt.Errorf("cannot list the canary Ingresses: %w", err)
	}
	for i := range list.Items {
		canary := &list.Items[i]
		if err := s.printf("$ kubectl delete %s\n", words.Reference(r.Namespace, "ingress/"+canary.Name)); err != nil {
			return err
		}
		if dryRun {
			continue
		}
		if err := c.Delete(ctx, canary); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot delete Ingress %s: %w", canary.Name, err)
		}
	}
	return nil
}
