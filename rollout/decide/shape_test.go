package decide

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// predicate matches the names of functions that must have no side effects.
var predicate = regexp.MustCompile(`^(is|has|may|keeps|needs|takes|exposes|exceeds|carries|grows|decreases|shrinks|missed)([A-Z]|$)`)

// TestShape checks that the package has no call cycles, and that predicates and case conditions have no
// side effects.
func TestShape(t *testing.T) {
	calls := callsWithin(t)
	writers := map[string]bool{"edit": true, "do": true, "await": true, "awaitAs": true, "wake": true, "event": true}
	for changed := true; changed; {
		changed = false
		for name, called := range calls {
			if !writers[name] && slices.ContainsFunc(called, func(c string) bool { return writers[c] }) {
				writers[name], changed = true, true
			}
		}
	}
	for name := range calls {
		if predicate.MatchString(name) && writers[name] {
			t.Errorf("%s is named like a predicate but has side effects: call it ensure... or await...", name)
		}
		if reaches(calls, name, name) {
			t.Errorf("%s is recursive: let the stage return and the loop in runStages continue", name)
		}
	}
	inspectSource(t, func(path string, n ast.Node) {
		if clause, ok := n.(*ast.CaseClause); ok {
			for _, condition := range clause.List {
				for _, name := range calledBy(condition) {
					if writers[name] {
						t.Errorf("%s: a case condition calls %s, which has side effects", path, name)
					}
				}
			}
		}
	})
	if len(writers) < 20 {
		t.Errorf("only %d functions write: are the calls found?", len(writers))
	}
}

// TestStrategySeam checks that the stages, the steps and the guard do not refer to ReplicaSets or to
// the Deployment's pause.
func TestStrategySeam(t *testing.T) {
	exempt := regexp.MustCompile(`^(replicaset.*|statefulset.*|strategy|types|deprecated)\.go$`)
	banned := regexp.MustCompile(`^(replicaSets|Sets?|Owner.*|Vetoed|Attached|replacingSets|ActsPaused|isHeld|` +
		`Effect(.*(Canary|Set|Surge|HandOver)|ScaleStable|BeginUpdate|Pause|Unpause|RevertTemplate|Adopt|Restart|DeleteDuplicate|DeleteTwin|Unlock|Unveto))$`)
	inspectSource(t, func(path string, n ast.Node) {
		if exempt.MatchString(path) {
			return
		}
		if id, ok := n.(*ast.Ident); ok && banned.MatchString(id.Name) {
			t.Errorf("%s refers to %s: use the strategy", path, id.Name)
		}
		if s, ok := n.(*ast.SelectorExpr); ok && s.Sel.Name == "Paused" && lastName(s.X) != "Spec" {
			t.Errorf("%s reads Target.Paused: use workload.held", path)
		}
	})
}

// inspectSource visits every syntax node of the package's non-test files.
func inspectSource(t *testing.T, visit func(path string, n ast.Node)) {
	t.Helper()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(path, n)
		}
	}
}

// lastName returns the last identifier of an expression such as a.b.c, or "".
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// callsWithin maps the name of each function of the package to the names that it calls.
func callsWithin(t *testing.T) map[string][]string {
	t.Helper()
	calls := map[string][]string{}
	inspectSource(t, func(_ string, n ast.Node) {
		if f, ok := n.(*ast.FuncDecl); ok {
			calls[f.Name.Name] = append(calls[f.Name.Name], calledBy(f)...)
		}
	})
	return calls
}

// calledBy returns the names of the functions, and of the methods of the parts of a decision, that f calls.
func calledBy(f ast.Node) []string {
	var called []string
	ast.Inspect(f, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		switch target := call.Fun.(type) {
		case *ast.Ident:
			called = append(called, target.Name)
		case *ast.SelectorExpr:
			if on := lastName(target.X); slices.Contains([]string{"c", "d", "m", "o", "out", "rs", "ss", "strategy"}, on) {
				called = append(called, target.Sel.Name)
			}
		}
		return true
	})
	return called
}

// reaches reports whether one function calls another, directly or indirectly.
func reaches(calls map[string][]string, from, to string) bool {
	seen, next := map[string]bool{}, []string{from}
	for len(next) > 0 {
		called := calls[next[0]]
		next = next[1:]
		for _, name := range called {
			if name == to {
				return true
			}
			if !seen[name] {
				seen[name], next = true, append(next, name)
			}
		}
	}
	return false
}

// TestImports checks that the package uses no clock, network or logger.
func TestImports(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f", `{{join .Imports "\n"}}`, ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	golden, err := os.ReadFile("testdata/imports.golden")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.TrimSpace(string(golden)), strings.TrimSpace(string(out))); diff != "" {
		t.Errorf("imports of the core (-allowed +found):\n%s", diff)
	}
	files, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if strings.HasSuffix(f.Name(), "_test.go") || !strings.HasSuffix(f.Name(), ".go") {
			continue
		}
		text, err := os.ReadFile(f.Name())
		if err != nil {
			t.Fatal(err)
		}
		for _, banned := range []string{"time.Now(", "time.Since(", "time.Until(", "metav1.Now("} {
			if strings.Contains(string(text), banned) {
				t.Errorf("%s calls %s)", f.Name(), banned)
			}
		}
	}
}
