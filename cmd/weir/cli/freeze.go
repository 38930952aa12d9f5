package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// maxFreezeReason is the length limit of a Freeze's spec.reason.
const maxFreezeReason = 256

// freezeOptions holds the flags of the freeze command.
type freezeOptions struct {
	flags                     *pflag.FlagSet
	from, until, reason, hold string
	length                    time.Duration
	namespaces, selectors     []string
	all, dryRun               bool
}

func (s *session) freezeCommand() *cobra.Command {
	var o freezeOptions
	c := &cobra.Command{
		Use:   "freeze NAME --until TIME|--for DURATION --reason WHY -A|-n NAMESPACES|-l SELECTOR",
		Short: "Keep releases from beginning for a time",
		Long: `Create a Freeze. New versions of Rollouts and CassandraRollouts wait until it ends.
Rollbacks, expedited releases and a Rollout's return to its previous version do not wait.

There is no default for the namespaces: use -A, -n or -l. Times need a zone.
To end a Freeze early, run 'kubectl delete freeze NAME'.`,
		Example: `  kubectl weir freeze incident-42 -n shop,pay --for 2h --hold AllProgress --reason "ask in #incident-42"

  # Write a manifest for Git
  kubectl weir freeze black-friday -A --from 2030-11-29T00:00-05:00 --until 2030-12-03T08:00Z \
      --reason "peak sales, ask #release-managers" --dry-run > freeze.yaml`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := o.freeze(args[0], time.Now())
			if err != nil {
				return usageError(cmd, err)
			}
			if o.dryRun {
				_, err := printObject(s.out, formatYAML, f)
				return err
			}
			return s.createFreeze(cmd.Context(), f)
		},
	}
	o.flags = c.Flags()
	// Replace kubectl's --namespace, which would keep only the last of several values.
	o.flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "namespace" {
			return "namespaces"
		}
		return pflag.NormalizedName(name)
	})
	o.flags.StringVar(&o.from, "from", "", "when the Freeze begins (default: now)")
	o.flags.StringVar(&o.until, "until", "", "when the Freeze ends, such as 2030-12-03T08:00Z")
	o.flags.DurationVar(&o.length, "for", 0, "how long the Freeze lasts from its beginning, such as 90m or 72h")
	o.flags.StringVar(&o.reason, "reason", "", "text to show with every release that waits; say whom to ask")
	o.flags.StringVar(&o.hold, "hold", string(v1alpha1.FreezeNewReleases), "NewReleases, or AllProgress to also stop releases under way, as a pause does")
	o.flags.BoolVarP(&o.all, "all-namespaces", "A", false, "freeze all namespaces")
	o.flags.StringArrayVarP(&o.namespaces, "namespaces", "n", nil, "namespaces to freeze, separated by commas; may be repeated")
	o.flags.StringArrayVarP(&o.selectors, "namespace-selector", "l", nil, "freeze the namespaces with these labels, such as tier=product")
	o.flags.BoolVar(&o.dryRun, "dry-run", false, "print the Freeze as YAML, and do not contact the cluster")
	return c
}

// freeze returns the Freeze that the flags describe.
func (o *freezeOptions) freeze(name string, now time.Time) (*v1alpha1.Freeze, error) {
	f := &v1alpha1.Freeze{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       v1alpha1.FreezeSpec{Hold: v1alpha1.FreezeScope(o.hold), Reason: strings.TrimSpace(words.Line(o.reason))},
	}
	f.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Freeze"))
	switch {
	case len(validation.IsDNS1123Subdomain(name)) > 0 || len(name) > validation.DNS1123LabelMaxLength:
		return nil, fmt.Errorf("%q is not a name for a Freeze: use up to 63 lowercase letters, digits and dashes", name)
	case f.Spec.Reason == "":
		return nil, errors.New("--reason is missing: say why releases wait, and whom to ask")
	case utf8.RuneCountInString(f.Spec.Reason) > maxFreezeReason:
		return nil, fmt.Errorf("--reason has more than %d characters: shorten it", maxFreezeReason)
	case f.Spec.Hold != v1alpha1.FreezeNewReleases && f.Spec.Hold != v1alpha1.FreezeAllProgress:
		return nil, fmt.Errorf("--hold %q is neither NewReleases nor AllProgress", o.hold)
	}
	err := o.setTimes(&f.Spec, now)
	if err == nil {
		f.Spec.NamespaceSelector, err = o.selector()
	}
	return f, err
}

// setTimes sets the start and the end of a Freeze.
func (o *freezeOptions) setTimes(spec *v1alpha1.FreezeSpec, now time.Time) (err error) {
	start := now.Truncate(time.Second)
	if o.flags.Changed("from") {
		if start, err = parseTime("--from", o.from); err != nil {
			return err
		}
		if now.Sub(start) > time.Minute {
			return fmt.Errorf("--from %s is in the past: correct it, or omit it to begin now", o.from)
		}
		spec.StartTime = &metav1.Time{Time: start}
	}
	end := start.Add(o.length.Truncate(time.Second))
	if o.flags.Changed("until") == o.flags.Changed("for") {
		return errors.New("say when the Freeze ends with either --until or --for")
	}
	if o.flags.Changed("until") {
		if end, err = parseTime("--until", o.until); err != nil {
			return err
		}
	}
	if !end.After(start) || !end.After(now) {
		return fmt.Errorf("the Freeze would end at %s, before it holds anything: correct --until or --for", class.Clock(end))
	}
	spec.EndTime = metav1.NewTime(end)
	return nil
}

// parseTime parses an RFC 3339 time whose seconds are optional.
func parseTime(flag, text string) (time.Time, error) {
	for _, layout := range []string{"2006-01-02T15:04Z07:00", time.RFC3339} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.Truncate(time.Second), nil
		}
	}
	return time.Time{}, fmt.Errorf("%s %q is not a time with a zone, such as 2030-12-03T08:00Z or 2030-12-03T09:00+01:00", flag, text)
}

// selector returns the selector of the Namespaces, or nil for all. An empty value is an error, because
// it usually comes from an unset variable.
func (o *freezeOptions) selector() (*metav1.LabelSelector, error) {
	scopes := len(o.selectors) + min(len(o.namespaces), 1)
	if o.all {
		scopes++
	}
	switch {
	case scopes != 1:
		return nil, errors.New("say which namespaces to freeze with exactly one of -A, -n and -l")
	case o.all:
		return nil, nil
	case len(o.selectors) > 0:
		return parseSelector(o.selectors[0])
	}
	names := strings.Split(strings.Join(o.namespaces, ","), ",")
	for _, name := range names {
		if len(validation.IsDNS1123Label(name)) > 0 {
			return nil, fmt.Errorf("-n %q is not the name of a namespace", name)
		}
	}
	slices.Sort(names)
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpIn, Values: slices.Compact(names)},
	}}, nil
}

// parseSelector parses a selector in kubectl's syntax. Unlike metav1.ParseToLabelSelector, it accepts !=
// and keeps every requirement on a repeated key.
func parseSelector(text string) (*metav1.LabelSelector, error) {
	requirements, err := labels.ParseToRequirements(text)
	if err != nil {
		return nil, fmt.Errorf("-l %q is not a label selector: %w", text, err)
	}
	if len(requirements) == 0 {
		return nil, errors.New("-l is empty: to freeze all namespaces, use -A")
	}
	operators := map[selection.Operator]metav1.LabelSelectorOperator{
		selection.Equals: metav1.LabelSelectorOpIn, selection.DoubleEquals: metav1.LabelSelectorOpIn, selection.In: metav1.LabelSelectorOpIn,
		selection.NotEquals: metav1.LabelSelectorOpNotIn, selection.NotIn: metav1.LabelSelectorOpNotIn,
		selection.Exists: metav1.LabelSelectorOpExists, selection.DoesNotExist: metav1.LabelSelectorOpDoesNotExist,
	}
	selector := &metav1.LabelSelector{}
	for _, r := range requirements {
		if operators[r.Operator()] == "" || slices.Contains(r.ValuesUnsorted(), "") {
			return nil, fmt.Errorf("-l %q: give label %s a value with =, !=, in or notin", text, r.Key())
		}
		selector.MatchExpressions = append(selector.MatchExpressions, metav1.LabelSelectorRequirement{Key: r.Key(), Operator: operators[r.Operator()], Values: r.ValuesUnsorted()})
	}
	return selector, nil
}

// createFreeze creates f and prints what it holds. It never replaces a Freeze, which could end that one early.
func (s *session) createFreeze(ctx context.Context, f *v1alpha1.Freeze) error {
	c, _, err := s.connect()
	if err != nil {
		return err
	}
	where, err := s.frozenNamespaces(ctx, c, f)
	if err != nil {
		return err
	}
	switch err := c.Create(ctx, f); {
	case apierrors.IsAlreadyExists(err):
		return fmt.Errorf("a Freeze named %s exists and was not changed: choose another name, or run 'kubectl edit freeze %[1]s'", f.Name)
	case err != nil:
		return inspect.CannotInCluster("create Freeze "+f.Name, err)
	}
	from, running := "now", "finish"
	if f.Spec.StartTime != nil {
		from = class.Clock(f.Spec.StartTime.Time)
	}
	if f.Spec.Hold == v1alpha1.FreezeAllProgress {
		running = "stop as if they were paused"
	}
	return s.printf("Freeze %s holds new releases in %s from %s until %s. Releases under way %s.\nTo end it early, run: kubectl delete freeze %[1]s\n",
		f.Name, where, from, class.Clock(f.Spec.EndTime.Time), running)
}

// frozenNamespaces describes the Namespaces that f selects. It returns an error if the selector looks mistyped.
func (s *session) frozenNamespaces(ctx context.Context, c client.Reader, f *v1alpha1.Freeze) (string, error) {
	selector := f.Spec.NamespaceSelector
	if selector == nil {
		return "all namespaces", nil
	}
	var list corev1.NamespaceList
	if err := c.List(ctx, &list); apierrors.IsForbidden(err) {
		return "the namespaces " + explain.SelectorText(selector), s.warn("you may not list namespaces, so their names and labels were not checked")
	} else if err != nil {
		return "", explain.Cannot("list namespaces", err)
	}
	var all, selected []string
	for i := range list.Items {
		n := &list.Items[i]
		if all = append(all, n.Name); class.Selects(f, n.Labels) {
			selected = append(selected, n.Name)
		}
	}
	const remedy = "so nothing was frozen: correct it, or apply the output of --dry-run"
	for _, r := range selector.MatchExpressions {
		for _, name := range r.Values {
			if r.Key == corev1.LabelMetadataName && !slices.Contains(all, name) {
				return "", fmt.Errorf("namespace %q does not exist, %s", name, remedy)
			}
		}
	}
	if len(selected) == 0 {
		return "", fmt.Errorf("no namespace matches %q, %s", explain.SelectorText(selector), remedy)
	}
	const shown = 10
	return fmt.Sprintf("%s (%s)", words.Count(int32(len(selected)), "namespace"), words.List(selected, shown)), nil
}
