package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
)

// listing is a run of the get command.
type listing struct {
	*session
	output                            listFormat
	selector                          selectorFlag
	all, waiting, watching, noHeaders bool

	kind explain.Kind
	// references are the parsed arguments, and names the objects that they stand for. None means all.
	references []reference
	names      []string
	api        client.WithWatch
	// namespace is empty for all.
	namespace string
}

// selectorFlag is the value of the -l flag. The zero value selects everything.
type selectorFlag struct{ parsed labels.Selector }

// Set implements pflag.Value.
func (f *selectorFlag) Set(text string) (err error) {
	f.parsed, err = labels.Parse(text)
	return err
}

// String implements pflag.Value.
func (f *selectorFlag) String() string {
	if f.parsed == nil {
		return ""
	}
	return f.parsed.String()
}

// Type implements pflag.Value.
func (f *selectorFlag) Type() string { return "selector" }

// scopeText is like render.Scope, but also names the selector.
func (f *selectorFlag) scopeText(namespace string) string {
	if f.String() == "" {
		return render.Scope(namespace)
	}
	return fmt.Sprintf("with the labels %s %s", f, render.Scope(namespace))
}

func (s *session) getCommand() *cobra.Command {
	l := &listing{session: s}
	c := &cobra.Command{
		Use:        "get [TYPE] [NAME...]",
		SuggestFor: []string{"list", "ls"},
		Short:      "List Rollouts and their states ('get wcr' lists CassandraRollouts)",
		Example: `  # List the Rollouts of a team, and then each change
  kubectl weir get -A -l team=shop -w

  # List what waits, beginning with what needs a person
  kubectl weir get -A --waiting

  # Pause all Rollouts of a team
  kubectl weir get -l team=shop -o name | xargs -n1 kubectl weir pause`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := l.parse(args); err != nil {
				return usageError(cmd, err)
			}
			return nil
		},
		ValidArgsFunction: s.completion(s.completeList),
		RunE:              func(cmd *cobra.Command, _ []string) error { return l.run(cmd.Context()) },
	}
	c.Flags().VarP(&l.output, "output", "o", "json, yaml, wide or name")
	c.Flags().VarP(&l.selector, "selector", "l", "list only Rollouts with these labels, such as team=shop,tier!=batch")
	c.Flags().BoolVarP(&l.all, "all-namespaces", "A", false, "list Rollouts in all namespaces")
	c.Flags().BoolVarP(&l.watching, "watch", "w", false, "after the list, print each change")
	c.Flags().BoolVar(&l.noHeaders, "no-headers", false, "print only the rows of the table")
	c.Flags().BoolVar(&l.waiting, "waiting", false, "list only what waits: first for a person, then for a Freeze, window or pause, then in a queue")
	return c
}

// leadingKind returns the kind if the first argument of get is a type. On its own, the type of a workload
// is the name of a Rollout.
func leadingKind(args []string) string {
	if len(args) == 0 || len(args) == 1 && isWorkloadKind(kindOfType(args[0])) {
		return ""
	}
	return kindOfType(args[0])
}

// parse sets the kind and the references, and checks that the flags fit them.
func (l *listing) parse(args []string) error {
	kind, prefix := leadingKind(args), ""
	if kind != "" {
		if slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, "/") }) {
			return fmt.Errorf("%s stands for all %ss: write either TYPE NAME or TYPE/NAME", args[0], kind)
		}
		prefix, args = args[0]+"/", args[1:]
	}
	for _, arg := range args {
		r, err := parseReference(prefix + arg)
		if err != nil {
			return err
		}
		switch kind = cmp.Or(kind, r.kind); {
		case (kind == v1alpha1.KindCassandraRollout) != (r.kind == v1alpha1.KindCassandraRollout):
			return errors.New("name Rollouts or CassandraRollouts, not both: each has a table of its own")
		case l.selector.parsed != nil:
			return errors.New("use either names or -l")
		case l.all && isWorkloadKind(r.kind):
			return fmt.Errorf("%s %s needs a namespace: use -n instead of -A", r.kind, r.name)
		}
		l.references = append(l.references, r)
	}
	if l.waiting && l.watching {
		return errors.New("use either --waiting or --watch")
	}
	if kind != v1alpha1.KindCassandraRollout {
		kind = v1alpha1.KindRollout
	}
	l.kind, _ = explain.KindNamed(kind)
	return nil
}

func (l *listing) run(ctx context.Context) (err error) {
	if l.api, l.namespace, err = l.connect(); err != nil {
		return err
	}
	if l.all {
		l.namespace = ""
	}
	for _, r := range l.references {
		if isWorkloadKind(r.kind) {
			if r.name, err = l.rolloutOfWorkload(ctx, r); err != nil {
				return err
			}
		}
		l.names = append(l.names, r.name)
	}
	list, err := l.read(ctx)
	if err != nil {
		return err
	}
	subjects := subjectsOf(list)
	switch err := l.allFound(subjects); {
	case err != nil:
		return err
	case l.watching:
		return l.printChanges(ctx, list)
	case l.waiting:
		return l.printWaiting(ctx, list)
	}
	header, rows := l.layout().States(subjects, time.Now())
	return l.printResult(ctx, list, header, rows, "No "+l.plural())
}

// plural returns the name of the listed objects in messages.
func (l *listing) plural() string {
	if l.kind.Name == v1alpha1.KindCassandraRollout {
		return "CassandraRollouts"
	}
	return "rollouts"
}

func (l *listing) options() *client.ListOptions {
	return &client.ListOptions{Namespace: l.namespace, LabelSelector: l.selector.parsed}
}

// includes reports whether the arguments name s.
func (l *listing) includes(s *explain.Subject) bool {
	return len(l.names) == 0 || slices.Contains(l.names, s.Name)
}

// read returns the objects that the arguments and flags select.
func (l *listing) read(ctx context.Context) (explain.List, error) {
	list := l.kind.NewList()
	if err := l.api.List(ctx, list, l.options()); err != nil {
		return nil, explain.Cannot("list "+l.plural(), err)
	}
	list.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(l.kind.Name + "List"))
	var items []runtime.Object
	for _, s := range subjectsOf(list) {
		if l.includes(s) {
			items = append(items, s.Object)
		}
	}
	return list, meta.SetList(list, items)
}

// subjectsOf returns the items of list.
func subjectsOf(list explain.List) (subjects []*explain.Subject) {
	items, _ := meta.ExtractList(list) // It fails only for types without items.
	for _, item := range items {
		subjects = append(subjects, explain.SubjectOf(item))
	}
	return subjects
}

// printResult prints list, or its table. If the table has no rows, it prints a sentence that begins with none.
func (l *listing) printResult(ctx context.Context, list explain.List, header []string, rows [][]string, none string) error {
	switch done, err := printObject(l.out, l.output.format, list); {
	case done:
		return err
	case l.output.format == formatName:
		for _, s := range subjectsOf(list) {
			if err := l.printItem(s); err != nil {
				return err
			}
		}
		return nil
	case len(rows) == 0 && !l.noHeaders:
		return l.printf("%s %s.\n", none, l.selector.scopeText(l.namespace))
	}
	return l.printStates(ctx, l.api, header, rows)
}

// printItem prints one of a stream of names, JSON objects or YAML documents.
func (l *listing) printItem(s *explain.Subject) error {
	if l.output.format == formatName {
		return l.printf("%s.%s/%s\n", strings.ToLower(s.Kind), v1alpha1.GroupVersion.Group, s.Name) // As kubectl prints it.
	}
	if l.output.format == formatYAML {
		_ = l.printf("---\n") // A write error recurs in printObject.
	}
	s.Object.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(s.Kind))
	_, err := printObject(l.out, l.output.format, s.Object)
	return err
}

func (l *listing) layout() render.List {
	return render.List{Kind: l.kind.Name, Namespaces: l.all, Wide: l.output.format == formatWide}
}

// printWaiting prints the items of list that wait.
func (l *listing) printWaiting(ctx context.Context, list explain.List) error {
	waiters, err := inspect.ReadWaiters(ctx, l.api, subjectsOf(list), time.Now())
	if err != nil {
		_ = l.warn("cannot tell the positions in the queue: " + err.Error()) // Warnings are best effort.
	}
	var items []runtime.Object
	for _, w := range waiters {
		items = append(items, w.Object)
	}
	if err := meta.SetList(list, items); err != nil {
		return fmt.Errorf("cannot filter the list: %w", err)
	}
	header, rows := l.layout().Waiters(waiters, time.Now())
	return l.printResult(ctx, list, header, rows, "Nothing waits")
}

// list connects, and lists the objects of the current namespace or of all. It returns the namespace, which is
// empty for all.
func (s *session) list(ctx context.Context, what string, all bool, list client.ObjectList, options ...client.ListOption) (client.Client, string, error) {
	c, namespace, err := s.connect()
	if err != nil {
		return nil, "", err
	}
	if all {
		namespace = ""
	}
	if err := c.List(ctx, list, append(options, client.InNamespace(namespace))...); err != nil {
		return nil, "", explain.Cannot("list "+what, err)
	}
	return c, namespace, nil
}

// printStates prints the table of the get command. If the controller is down, it shows that in every
// WAITING FOR cell and prints a warning.
func (l *listing) printStates(ctx context.Context, c client.Reader, header []string, rows [][]string) error {
	t, outage := render.NewColumns(l.out, header, !l.noHeaders), inspect.ReadLease(ctx, c).Outage(time.Now())
	if outage == "" {
		return t.Print(rows)
	}
	for _, row := range rows {
		row[slices.Index(header, "WAITING FOR")] = "the controller, which may be down"
	}
	if err := t.Print(rows); err != nil {
		return err
	}
	return l.warn(outage)
}

// allFound returns an error that lists the names missing from items, if there are any.
func (l *listing) allFound(items []*explain.Subject) error {
	var missing []string
	for _, name := range l.names {
		found := slices.ContainsFunc(items, func(s *explain.Subject) bool { return s.Name == name })
		if !found && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	where := fmt.Sprintf("in namespace %q", l.namespace)
	if l.namespace == "" {
		where = "in any namespace"
	}
	if l.kind.Name == v1alpha1.KindCassandraRollout {
		return fmt.Errorf("CassandraRollout %q does not exist %s: 'kubectl weir get wcr -A' lists all", missing[0], where)
	}
	return fmt.Errorf("no rollout %s %s: 'kubectl weir get -A' lists all", strings.Join(missing, ", "), where)
}
