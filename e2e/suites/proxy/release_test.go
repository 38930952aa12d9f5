package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
	"github.com/weir-dev/weir/e2e/framework/slack"
)

// secret is what the token servers take.
const secret = "from-a-file"

// hostedStore serves the sandbox's Prometheus to those who have a token from OAuth2 or STS.
func hostedStore(t *testing.T) http.Handler {
	target, err := url.Parse(framework.PrometheusURL)
	framework.Must(t, err)
	prometheus := httputil.NewSingleHostReverseProxy(target)
	prometheus.Transport = environment.Transport()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case r.Header.Get("Authorization") == "Bearer issued", r.Header.Get("X-Amz-Security-Token") == "issued":
			prometheus.ServeHTTP(w, r)
		case r.URL.Path == "/token" && password == secret:
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"access_token": "issued"}`)
		case r.FormValue("WebIdentityToken") == secret:
			_, _ = io.WriteString(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
<AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>issued</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
}

// TestRelease rolls back a bad version by its metrics, and promotes a good one after a press in the chat.
func TestRelease(t *testing.T) {
	for name, config := range map[string]string{
		"oauth2": "oauth2: {client_id: weir, client_secret_file: /var/run/weir/credentials/secret, token_url: 'https://login.example.com/token'}",
		"amazon": "sigv4: {region: eu-west-1}",
	} {
		_, _, err := environment.Kubectl(t.Context(), framework.Admin, "", "create", "secret", "generic", name, "-n", chart.Namespace, "--from-literal=config.yaml="+config)
		framework.Must(t, err)
	}
	write(t, "volumes/weir/credentials/secret", secret+"\n")
	chat := &slack.Slack{}
	startNetwork(t, chat, hostedStore(t))
	s := startWeir(t, chat)
	f := s.NewFixture(t, "shop")
	f.Must(s.CreateAppChannel(t.Context()))
	checkSources(f)

	f.GrantApprove("sre-leads", "rollouts/leads")
	f.DeployUnderLoad(framework.ShopOptions{})
	last := framework.Weight(100)
	last.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "leads"}}}
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Analysis: f.ErrorAnalysis(), Steps: []v1alpha1.Step{framework.Weight(50), last},
		Notifications: server.Notify(server.AppChannel),
	})
	f.Push("v2", map[string]string{"ERROR_RATE": "0.2", "EVEN": "true"})
	if got := f.Await("the rollback", framework.RolledBack(1)).Status.Analysis.Verdict; got != v1alpha1.VerdictFail {
		t.Errorf("the verdict is %s, want Fail", got)
	}
	s.AwaitMessage(t, "olled back")
	f.Push("v3", nil)
	f.Await("the last step", framework.AtStep(1))
	s.Press(t, server.Alice, "waits for approval leads", "Approve leads")
	f.Await("the promotion", framework.Promoted(2))
}

// checkSources checks the Ready condition of other kinds of sources. The proxy allows only port 443.
func checkSources(f *framework.Fixture) {
	for name, tc := range map[string]struct{ spec, want string }{
		"amazon":    {`type: Prometheus, prometheus: {url: "https://metrics.example.com", httpConfigSecretRef: {name: amazon}}`, "True"},
		"http":      {`type: HTTP, http: {url: "https://metrics.example.com/check"}`, "True"},
		"inside":    {`type: Prometheus, prometheus: {url: "` + framework.PrometheusURL + `"}`, "True"},
		"exception": {`type: Prometheus, prometheus: {url: "https://corp.example.com"}`, "cannot resolve corp.example.com"},
		"port":      {`type: Prometheus, prometheus: {url: "https://metrics.example.com:8443"}`, "the proxy answers 403 to CONNECT metrics.example.com:8443"},
	} {
		f.MustKubectl(framework.Admin, fmt.Sprintf("apiVersion: weir.dev/v1alpha1\nkind: MetricSource\nmetadata: {name: %s}\nspec: {%s}", name, tc.spec), "create", "-f", "-")
		f.Eventually(fmt.Sprintf("MetricSource %s to say %q", name, tc.want), func(ctx context.Context) error {
			var source v1alpha1.MetricSource
			if err := f.Admin.Get(ctx, client.ObjectKey{Name: name}, &source); err != nil {
				return err
			}
			ready := meta.FindStatusCondition(source.Status.Conditions, v1alpha1.ConditionReady)
			return framework.Expect(ready != nil && strings.Contains(string(ready.Status)+" "+ready.Message, tc.want), "it says %v", ready)
		})
	}
}
