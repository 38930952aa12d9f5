package gitopsreal

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/tools/clientcmd"
	clientapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

var (
	argoOnce sync.Once
	// argoAdmin is the session token of Argo CD's administrator.
	argoAdmin string
)

// needArgoCD installs Argo CD with its default settings and Weir's health checks and buttons, unless another test has.
func needArgoCD(t testing.TB) {
	t.Helper()
	logOnFailure(t, "argocd-application-controller", "argocd-repo-server", "argocd-server")
	argoOnce.Do(func() {
		dir, err := framework.Binary("argocd")
		framework.Must(t, err)
		manifests := slices.DeleteFunc(strings.Split(readFile(t, filepath.Join(dir, "install.yaml")), "\n---\n"), func(text string) bool {
			return decode(t, text).GetAPIVersion() == "apps/v1"
		})
		kubectl(t, "", "create", "namespace", "argocd")
		kubectl(t, strings.Join(manifests, "\n---\n"), "apply", "--server-side", "-n", "argocd", "-f", "-")
		environment.AwaitCRDs(t, time.Minute, "crd", "-l", "app.kubernetes.io/part-of=argocd")
		patch, err := framework.ManualBlock(recipes, "$ kubectl patch configmap argocd-cm")
		framework.Must(t, err)
		kubectl(t, "", strings.Fields(replace(t, patch, "charts/", root+"charts/"))[2:]...)
		installButtons(t)
		startArgoCD(t, dir)
		framework.Eventually(t, 3*time.Minute, "a session in Argo CD", func(ctx context.Context) error {
			password, _, err := environment.Kubectl(ctx, framework.Admin, "", "get", "secret", "-n", "argocd", "argocd-initial-admin-secret",
				"-o", "go-template={{.data.password | base64decode}}")
			if err != nil {
				return err
			}
			var session struct{ Token string }
			err = callArgoCD(ctx, "", http.MethodPost, "session", map[string]string{"username": "admin", "password": password}, &session)
			argoAdmin = session.Token
			return err
		})
	})
	if argoAdmin == "" {
		t.Fatal("Argo CD has not started")
	}
}

// startArgoCD runs the programs that the manifests would, each as its own ServiceAccount.
func startArgoCD(t testing.TB, dir string) {
	t.Helper()
	state := filepath.Join(environment.Dir, "argocd")
	framework.Must(t, os.MkdirAll(state, 0o700))
	framework.Must(t, start(t.Context(), "redis", nil, "redis-server", "--bind", "127.0.0.1", "--save", ""))
	repo := "--repo-server=" + toolsIP + ":8081"
	for name, flags := range map[string][]string{
		"argocd-repo-server":            {"--address=" + toolsIP},
		"argocd-application-controller": {repo},
		"argocd-server":                 {repo, "--port=8090", "--insecure"}, // It calls itself at localhost, and pods use 8080.
	} {
		config, err := clientcmd.LoadFromFile(filepath.Join(environment.Dir, "kubeconfigs", "admin.yaml"))
		framework.Must(t, err)
		current := config.Contexts[config.CurrentContext]
		current.Namespace = "argocd"
		config.AuthInfos[current.AuthInfo] = &clientapi.AuthInfo{Token: strings.TrimSpace(kubectl(t, "", "create", "token", "-n", "argocd", name))}
		kubeconfig := filepath.Join(state, name+".yaml")
		framework.Must(t, clientcmd.WriteToFile(*config, kubeconfig))
		env := []string{
			"KUBECONFIG=" + kubeconfig, "ARGOCD_FAKE_IN_CLUSTER=true", "PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + state, "TMPDIR=" + state,
			"ARGOCD_ASK_PASS_SOCK=" + filepath.Join(state, "ask"), "ARGOCD_GPG_ENABLED=false", "ARGOCD_PLUGINSOCKFILEPATH=" + state,
		}
		framework.Must(t, start(t.Context(), name, env, append([]string{filepath.Join(dir, "argocd"), name, "--redis=127.0.0.1:6379"}, flags...)...))
	}
}

// callArgoCD calls the API that Argo CD's web page uses. The token, the request and the response may be empty.
func callArgoCD(ctx context.Context, token, method, path string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+toolsIP+":8090/api/v1/"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := environment.Transport().RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if body, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, body)
	}
	return json.Unmarshal(body, &response)
}

// application returns the manual's Application.
func (r *repository) application() string {
	return r.forCluster(r.block(recipes, "apiVersion: argoproj.io"), "Application")
}

// deployWithArgoCD makes the first commit, and creates an Application.
func (r *repository) deployWithArgoCD(application string) {
	r.T.Helper()
	needArgoCD(r.T)
	r.commit()
	r.apply(application)
	r.notify = func() {
		kubectl(r.T, application, "annotate", "--overwrite", "-f", "-", "argocd.argoproj.io/refresh=normal")
	}
}

// awaitApplication waits until the Application is synced to the last commit, with a health and a phase of its last sync.
func (r *repository) awaitApplication(health string, phases ...string) {
	r.T.Helper()
	want := fmt.Sprint("Synced ", r.head(), " ", health)
	defer func() {
		if r.T.Failed() { // The Application's status lacks the health of its objects.
			nodes, err := r.resourceTree(r.T.Context())
			r.T.Logf("Argo CD shows %v (%v)", nodes, err)
		}
	}()
	r.awaitObject(r.application(), fmt.Sprint(want, phases), func(app *unstructured.Unstructured) bool {
		got := fmt.Sprint(field(app, "status.sync.status"), " ", field(app, "status.sync.revision"), " ", field(app, "status.health.status"))
		return got == want && slices.Contains(phases, field(app, "status.operationState.phase"))
	})
}

// expectFewHeals checks that Argo CD has healed the last commit at most limit times. It compares its cache with
// a dry run, so it can heal without drift while the cache is behind: once after a sync, and once at the end of
// a release, when Weir removes fields such as the pause.
func (r *repository) expectFewHeals(limit int64) {
	r.T.Helper()
	app := decode(r.T, r.application())
	r.Must(r.Admin.Get(r.T.Context(), client.ObjectKeyFromObject(app), app))
	last, _, _ := unstructured.NestedMap(app.Object, "status", "operationState", "operation", "sync")
	if heals, _, _ := unstructured.NestedInt64(last, "autoHealAttemptsCount"); heals > limit {
		r.T.Errorf("Argo CD has tried to heal the Application %d times, last for %v", heals, last["resources"])
	}
}

// node is an object in Argo CD's cache.
type node struct {
	Kind, ResourceVersion string
	Health                struct{ Status, Message string }
}

// resourceTree returns the objects of the Application.
func (r *repository) resourceTree(ctx context.Context) ([]node, error) {
	var tree struct{ Nodes []node }
	err := callArgoCD(ctx, argoAdmin, http.MethodGet, r.rename("applications/prod-web/resource-tree"), nil, &tree)
	return tree.Nodes, err
}

// awaitMessage waits until Argo CD shows a message for the Rollout that begins with a text.
func (r *repository) awaitMessage(begin string) {
	r.T.Helper()
	r.Eventually("the message "+begin, func(ctx context.Context) error {
		nodes, err := r.resourceTree(ctx)
		if err != nil {
			return err
		}
		shown := slices.ContainsFunc(nodes, func(n node) bool { return n.Kind == "Rollout" && strings.HasPrefix(n.Health.Message, begin) })
		return framework.Expect(shown, "Argo CD shows %v", nodes)
	})
}
