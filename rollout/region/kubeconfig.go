package region

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"
)

// kubeconfigKey is the key of the kubeconfig in its Secret.
const kubeconfigKey = "kubeconfig"

// restConfig reads the current context of a kubeconfig. A kubeconfig can run programs and read
// files, such as Weir's own token, so only fields that do neither are copied from it.
func restConfig(kubeconfig []byte) (*rest.Config, error) {
	if len(kubeconfig) == 0 {
		return nil, fmt.Errorf("the key %s is missing or empty: store the kubeconfig under that key", kubeconfigKey)
	}
	file, err := clientcmd.Load(kubeconfig)
	if err != nil { // The parser's message may quote a credential.
		return nil, errors.New("the kubeconfig cannot be parsed: check it with kubectl config view")
	}
	current := file.Contexts[file.CurrentContext]
	if current == nil || file.Clusters[current.Cluster] == nil || file.AuthInfos[current.AuthInfo] == nil {
		return nil, fmt.Errorf("current-context %q does not name a context with a cluster and a user: set it with kubectl config use-context", file.CurrentContext)
	}
	cluster, user := file.Clusters[current.Cluster], file.AuthInfos[current.AuthInfo]
	const useToken, embed = "use the token of a ServiceAccount", "embed the file with kubectl config view --flatten"
	server, err := url.Parse(cluster.Server)
	for _, rule := range []struct {
		broken       bool
		what, remedy string
	}{
		{user.Exec != nil, "uses exec", useToken},
		{user.AuthProvider != nil, "uses auth-provider", useToken},
		{user.Impersonate != "", "impersonates a user", useToken},
		{user.TokenFile != "", "uses tokenFile", "put the token in the field token"},
		{user.ClientCertificate+user.ClientKey != "", "names a file in client-certificate or client-key", embed},
		{cluster.CertificateAuthority != "", "names a file in certificate-authority", embed},
		{cluster.ProxyURL != "", "uses proxy-url", "name a server that Weir can reach directly"},
		{cluster.InsecureSkipTLSVerify, "uses insecure-skip-tls-verify", "set certificate-authority-data instead"},
		{err != nil || server.Scheme != "https" || server.Host == "" || server.User != nil, "has an invalid server", "write it as https://HOST:PORT"},
		{user.Token == "" && len(user.ClientKeyData) == 0, "has no token and no client certificate", useToken},
	} {
		if rule.broken {
			return nil, fmt.Errorf("the kubeconfig %s: %s", rule.what, rule.remedy)
		}
	}
	return &rest.Config{
		Host: cluster.Server, BearerToken: user.Token, UserAgent: "weir", Timeout: timeout, QPS: -1,
		Proxy: http.ProxyURL(nil), // Ignore the proxy environment variables.
		TLSClientConfig: rest.TLSClientConfig{
			ServerName: cluster.TLSServerName, CAData: cluster.CertificateAuthorityData,
			CertData: user.ClientCertificateData, KeyData: user.ClientKeyData,
		},
	}, nil
}

// expiration returns the earliest expiry of the credentials, or nil if none is known.
func expiration(config *rest.Config) *metav1.Time {
	var times []time.Time
	if certificates, err := cert.ParseCertsPEM(config.CertData); err == nil {
		times = append(times, certificates[0].NotAfter)
	}
	if parts := strings.Split(config.BearerToken, "."); len(parts) == 3 { // A JSON Web Token. Only the API server needs to verify it.
		var claims struct{ Exp float64 }
		if text, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && json.Unmarshal(text, &claims) == nil && claims.Exp > 0 {
			times = append(times, time.Unix(int64(claims.Exp), 0))
		}
	}
	if len(times) == 0 {
		return nil
	}
	return &metav1.Time{Time: slices.MinFunc(times, time.Time.Compare)}
}
