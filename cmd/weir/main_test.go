package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestRoot(t *testing.T) {
	names := func(c *cobra.Command) []string {
		var out []string
		for _, sub := range c.Commands() {
			out = append(out, sub.Name())
		}
		return out
	}
	for _, want := range []string{"controller", "get", "why", "abort"} {
		if got := names(root("weir")); !slices.Contains(got, want) {
			t.Errorf("command %q is missing from %v", want, got)
		}
	}
	for program, want := range map[string]string{"/usr/bin/weir": "weir get", "/usr/bin/kubectl-weir": "kubectl weir get"} {
		get, _, err := root(program).Find([]string{"get"})
		if err != nil {
			t.Fatal(err)
		}
		if got := get.UseLine(); !strings.HasPrefix(got, want) {
			t.Errorf("called as %s, the help must show that name: got %q, want %q", program, got, want)
		}
	}
}

// TestExamples checks that every command has a group and an example, and accepts the arguments of each example.
func TestExamples(t *testing.T) {
	invocation, word := regexp.MustCompile(`\bweir ((?:"[^"]*"|[^|&>#\n])+)`), regexp.MustCompile(`"[^"]*"|\S+`)
	program := root("weir")
	for _, c := range append(program.Commands(), program) {
		shown := c.Hidden || c == program
		if !shown && c.GroupID == "" && c.Name() != "version" {
			t.Errorf("%s is in no group", c.Name())
		}
		for _, match := range invocation.FindAllStringSubmatch(strings.ReplaceAll(c.Example, "\\\n", ""), -1) {
			args := word.FindAllString(match[1], -1)
			for i := range args {
				args[i] = strings.Trim(args[i], `"'`)
			}
			if strings.Contains(c.Example, "xargs -n1 kubectl "+match[0]) {
				args = append(args, "rollout.weir.dev/web")
			}
			called, args, err := root("weir").Find(args)
			if err == nil {
				err = called.ParseFlags(args)
			}
			if err == nil {
				err = called.ValidateArgs(called.Flags().Args())
			}
			if err != nil {
				t.Errorf("%s: %v", match[0], err)
			}
			shown = shown || called.Name() == c.Name()
		}
		if !shown {
			t.Errorf("%s has no example", c.Name())
		}
	}
}
