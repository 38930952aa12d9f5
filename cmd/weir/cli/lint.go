package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/cmd/weir/cli/lint"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/words"
)

func (s *session) lintCommand() *cobra.Command {
	var (
		files []string
		out   format
	)
	c := &cobra.Command{
		Use:   "lint -f FILE|DIR|-",
		Short: "Check Weir manifests without a cluster",
		Example: `  # Check a folder
  kubectl weir lint -f manifests/

  # Check what Kustomize renders
  kubectl kustomize . | kubectl weir lint -f -`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return usageError(cmd, fmt.Errorf("unexpected argument %q: pass files with -f", args[0]))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(files) == 0 {
				return usageError(cmd, errors.New("-f is missing: name a file, a folder, or - for standard input"))
			}
			objects, findings, checked, err := lintAll(cmd.Context(), files, cmd.InOrStdin())
			if err != nil {
				return err
			}
			if out == formatHuman {
				for _, note := range lint.WithoutAnalysis(cmd.Context(), objects) {
					_ = render.Printf(s.errOut, "%s\n", note) // A note does not change the result.
				}
			}
			return s.printFindings(findings, checked, out)
		},
	}
	c.Flags().StringArrayVarP(&files, "filename", "f", nil, "a file, a folder with .yaml, .yml and .json files, or - for standard input; may be repeated")
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	return c
}

func (s *session) printFindings(findings []lint.Finding, checked int, out format) error {
	wrong := 0
	for _, f := range findings {
		if !f.Warning {
			wrong++
		}
	}
	done, err := printObject(s.out, out, findings)
	if !done {
		err = s.printFindingsText(findings, checked, wrong)
	}
	if err != nil {
		return err
	}
	if checked == 0 && wrong == 0 {
		return errors.New("no object of weir.dev was found: does -f name the right files?")
	}
	if wrong > 0 {
		return &ExitCodeError{Code: ExitFailed, Err: errors.New(words.Count(int32(wrong), "finding"))}
	}
	return nil
}

// printFindingsText prints findings as text. wrong is the number of findings that are not warnings.
func (s *session) printFindingsText(findings []lint.Finding, checked, wrong int) error {
	for _, f := range findings {
		if err := s.printf("%s\n", f); err != nil {
			return err
		}
	}
	text := words.Count(int32(checked), "object") + " of Weir checked, " + words.Count(int32(wrong), "finding")
	if warnings := len(findings) - wrong; warnings > 0 {
		text += ", " + words.Count(int32(warnings), "warning")
	}
	return s.printf("%s\n", text)
}

// chartLinter returns the Linter for the chart's CRDs, whose rules take long to compile.
var chartLinter = sync.OnceValues(func() (*lint.Linter, error) {
	crds, err := fs.Sub(charts.FS, charts.CRDDir)
	if err != nil {
		return nil, fmt.Errorf("cannot open the CRDs: %w", err)
	}
	warnings, err := charts.FS.ReadFile(charts.WarningsFile)
	if err != nil {
		return nil, fmt.Errorf("cannot open the warnings: %w", err)
	}
	return lint.New(crds, warnings)
})

// lintAll reads the objects of all files, and checks them.
func lintAll(ctx context.Context, paths []string, stdin io.Reader) (objects []lint.Object, findings []lint.Finding, checked int, err error) {
	linter, err := chartLinter()
	if err != nil {
		return nil, nil, 0, err
	}
	names, err := manifests(paths)
	if err != nil {
		return nil, nil, 0, err
	}
	var input lint.Input
	for _, name := range names {
		if ctx.Err() != nil || input.Exceeded() != nil {
			break
		}
		if err := readFile(&input, name, stdin); err != nil { // Continue with the other files.
			findings = append(findings, lint.Finding{File: name, Message: err.Error()})
		}
	}
	if input.Exceeded() != nil {
		return nil, findings, 0, nil
	}
	others, checked := linter.Check(ctx, input.Objects)
	if ctx.Err() != nil {
		return nil, nil, 0, fmt.Errorf("the check has not finished: %w", context.Cause(ctx))
	}
	return input.Objects, append(findings, others...), checked, nil
}

// readFile adds the objects in a file to input. The name "-" means standard input.
func readFile(input *lint.Input, name string, stdin io.Reader) error {
	if name == "-" {
		return input.Add(name, stdin)
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	err = input.Add(name, file)
	if err != nil && filepath.Base(filepath.Dir(name)) == "templates" {
		err = fmt.Errorf("%w; it looks like a template of a Helm chart: pipe 'helm template ...' into 'kubectl weir lint -f -'", err)
	}
	return errors.Join(err, file.Close())
}

// manifests expands paths into file names, searching directories recursively for manifests.
func manifests(paths []string) ([]string, error) {
	var names []string
	for _, path := range paths {
		if path == "-" {
			names = append(names, path)
			continue
		}
		err := filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error {
			isManifest := slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name)))
			if err == nil && !entry.IsDir() && (name == path || isManifest) {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("cannot find manifests at -f %s: %w", path, err)
		}
	}
	return names, nil
}
