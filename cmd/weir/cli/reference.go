package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// kindOfType returns the kind that a resource type in kubectl's syntax stands for, such as "wro" or
// "deployments.v1.apps". It returns "" for kinds that the commands do not accept.
func kindOfType(text string) string {
	resource, group, qualified := strings.Cut(strings.ToLower(text), ".")
	for short, k := range map[string]schema.GroupVersionKind{
		"wro":    v1alpha1.GroupVersion.WithKind(v1alpha1.KindRollout),
		"wcr":    v1alpha1.GroupVersion.WithKind(v1alpha1.KindCassandraRollout),
		"deploy": appsv1.SchemeGroupVersion.WithKind(v1alpha1.KindDeployment),
		"sts":    appsv1.SchemeGroupVersion.WithKind(v1alpha1.KindStatefulSet),
	} {
		if slices.Contains([]string{short, strings.ToLower(k.Kind), explain.Resource(k.Kind)}, resource) &&
			(!qualified || group == k.Group || group == k.Version+"."+k.Group) {
			return k.Kind
		}
	}
	return ""
}

// isWorkloadKind reports whether kind is one that a Rollout manages.
func isWorkloadKind(kind string) bool {
	return kind == v1alpha1.KindDeployment || kind == v1alpha1.KindStatefulSet
}

// A reference is an object that an argument names.
type reference struct{ kind, name string }

// parseReference parses TYPE/NAME, or the NAME of a Rollout.
func parseReference(arg string) (reference, error) {
	r := reference{v1alpha1.KindRollout, arg}
	resource, name, found := strings.Cut(arg, "/")
	if found {
		r = reference{kindOfType(resource), name}
	}
	switch {
	case r.name == "" || strings.Contains(r.name, "/"):
		return r, fmt.Errorf("%q is neither NAME nor TYPE/NAME", arg)
	case r.kind == "":
		return r, fmt.Errorf("%q in %q is not one of the types rollout, wcr, deploy and sts (to choose a namespace, use -n)", resource, arg)
	}
	return r, nil
}

// joinType rewrites a leading TYPE NAME as TYPE/NAME if there are more than count arguments. Otherwise
// the first argument is a name, because a Rollout may be called "deploy".
func joinType(args []string, count int) []string {
	if len(args) <= count || kindOfType(args[0]) == "" {
		return args
	}
	return append([]string{args[0] + "/" + args[1]}, args[2:]...)
}

// named makes a command, which takes count arguments, accept and complete its first argument in all of
// kubectl's forms. The command itself receives NAME or wcr/NAME. It completes the given kinds, or both.
func (s *session) named(c *cobra.Command, count int, kinds ...string) *cobra.Command {
	validate, run := c.Args, c.RunE
	c.Args = func(cmd *cobra.Command, args []string) error {
		if args = joinType(args, count); len(args) > 0 {
			if _, err := parseReference(args[0]); err != nil {
				return usageError(cmd, err)
			}
		}
		return validate(cmd, args)
	}
	c.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if args = joinType(args, count); len(args) > 0 {
			if args[0], err = s.canonicalName(cmd.Context(), args[0]); err != nil {
				return err
			}
		}
		return run(cmd, args)
	}
	c.ValidArgsFunction = s.completion(s.completeArguments(count, kinds))
	return c
}

// canonicalName returns arg as NAME or wcr/NAME. A workload stands for its Rollout.
func (s *session) canonicalName(ctx context.Context, arg string) (string, error) {
	r, err := parseReference(arg)
	switch {
	case err != nil:
		return "", err
	case isWorkloadKind(r.kind):
		return s.rolloutOfWorkload(ctx, r)
	case r.kind == v1alpha1.KindCassandraRollout:
		return "wcr/" + r.name, nil
	case r.name != arg: // With a type, the Rollout must exist. Otherwise letgo would act on a workload of that name.
		_, err = s.rollout(ctx, r.name)
	}
	return r.name, err
}

// rolloutOfWorkload returns the name of the only Rollout that refers to w. A StatefulSet does not stand
// for its CassandraRollout, because the command would also affect the ring's other StatefulSets.
func (s *session) rolloutOfWorkload(ctx context.Context, w reference) (string, error) {
	var rollouts v1alpha1.RolloutList
	c, namespace, err := s.list(ctx, "rollouts", false, &rollouts)
	if err != nil {
		return "", err
	}
	var names []string
	for i := range rollouts.Items {
		if r := &rollouts.Items[i]; workloadReference(r) == w {
			names = append(names, r.Name)
		}
	}
	if len(names) == 1 {
		return names[0], nil
	}
	if len(names) > 1 {
		return "", fmt.Errorf("the Rollouts %s refer to %s %s: name one of them", strings.Join(names, " and "), w.kind, w.name)
	}
	var rings v1alpha1.CassandraRolloutList
	if w.kind == v1alpha1.KindStatefulSet && c.List(ctx, &rings, client.InNamespace(namespace)) == nil {
		for _, ring := range rings.Items {
			for _, datacenter := range ring.Status.Datacenters {
				if slices.ContainsFunc(datacenter.StatefulSets, func(set v1alpha1.StatefulSetStatus) bool { return set.Name == w.name }) {
					return "", fmt.Errorf("StatefulSet %s is part of a Cassandra ring: for the whole ring, write wcr/%s", w.name, ring.Name)
				}
			}
		}
	}
	return "", fmt.Errorf("no Rollout in namespace %q refers to %s %s: 'kubectl weir get -A -o wide' lists the workloads that have one", namespace, w.kind, w.name)
}

// workloadReference returns the workload of r.
func workloadReference(r *v1alpha1.Rollout) reference {
	return reference{inspect.Kind(r), r.Spec.WorkloadRef.Name}
}
