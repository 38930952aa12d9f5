package gitopsreal

import (
	"context"
	"net/http"
	"net/http/cgi"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// serveGitVariable makes the test binary serve the repositories in a directory.
	serveGitVariable = "WEIR_E2E_SERVE_GIT"
	gitAddress       = toolsIP + ":3000"
)

func startGit(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return start(ctx, "git", []string{serveGitVariable + "=" + filepath.Join(environment.Dir, "git")}, self)
}

// serveGit serves Git's smart HTTP protocol, which both tools require.
func serveGit(dir string) error {
	git, err := exec.LookPath("git")
	if err != nil {
		return err
	}
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"}}
	return (&http.Server{Addr: gitAddress, Handler: backend, ReadHeaderTimeout: time.Minute}).ListenAndServe()
}

// A repository is a Git repository and the namespace that it is deployed to.
type repository struct {
	*framework.Fixture
	dir string
	// notify tells the tool of a commit, as a webhook of the Git host would.
	notify func()
}

func newRepository(t *testing.T, namespace string) *repository {
	t.Helper()
	r := &repository{Fixture: environment.NewFixture(t, namespace), dir: filepath.Join(environment.Dir, "git", namespace), notify: func() {}}
	r.Timeout = 4 * time.Minute // The tools have intervals of a minute.
	r.Must(os.MkdirAll(r.dir, 0o700))
	r.git("init", "--initial-branch=main")
	return r
}

func (r *repository) git(args ...string) string {
	r.T.Helper()
	cmd := exec.CommandContext(r.T.Context(), "git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	cmd.Dir, cmd.Env = r.dir, []string{"GIT_CONFIG_NOSYSTEM=1"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.T.Fatalf("git %s: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (r *repository) write(name, text string) {
	r.T.Helper()
	path := filepath.Join(r.dir, name)
	r.Must(os.MkdirAll(filepath.Dir(path), 0o700))
	r.Must(os.WriteFile(path, []byte(text), 0o600))
}

func (r *repository) edit(name, from, to string) {
	r.T.Helper()
	r.write(name, replace(r.T, readFile(r.T, filepath.Join(r.dir, name)), from, to))
}

func (r *repository) commit() {
	r.T.Helper()
	r.git("add", "--all")
	r.git("commit", "--message=Change")
	r.notify()
}

func (r *repository) revert() {
	r.T.Helper()
	r.git("revert", "--no-edit", "HEAD")
	r.notify()
}

func (r *repository) head() string { return r.git("rev-parse", "HEAD") }

// rename replaces the names in a text of the manual with those of the test.
func (r *repository) rename(text string) string {
	return strings.NewReplacer("https://git.example.com", "http://"+gitAddress, "prod", r.Namespace, "web", framework.Name).Replace(text)
}

// block returns a code block of the manual, with the names of the test.
func (r *repository) block(page, begin string) string {
	r.T.Helper()
	text, err := framework.ManualBlock(page, begin)
	r.Must(err)
	return r.rename(text)
}
