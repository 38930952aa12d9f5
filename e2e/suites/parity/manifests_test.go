package parity

import (
	"strings"
	"text/template"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework/parity"
)

const (
	// app is the value of the label app, which all of the team's objects have.
	app = "web"
	// gate is the approval of the first step.
	gate = "team"
	// restartMark is the annotation that kubectl rollout restart sets.
	restartMark = "kubectl.kubernetes.io/restartedAt"
)

// chart has a template for each kind. A pod answers with the numbers of its image, ConfigMap and Secret.
var chart = template.Must(template.New("").Funcs(template.FuncMap{"ticks": ticksLength}).Parse(`
{{define "secret"}}
apiVersion: v1
kind: Secret
stringData: {PASSWORD: "{{.Content}}"}
{{end}}

{{define "configmap"}}
apiVersion: v1
kind: ConfigMap
{{if .Hook}}metadata: {annotations: {helm.sh/hook: "pre-install,pre-upgrade"}}{{end}}
data: {CONTENT: "{{.Content}}"}
{{end}}

{{define "service"}}
apiVersion: v1
kind: Service
spec:
  selector: {app: web}
  ports: [{name: http, port: 80, targetPort: 8080}]
{{end}}

{{define "deployment"}}
apiVersion: apps/v1
kind: Deployment
{{template "change" .}}
spec:
  replicas: {{.Replicas}}
  {{if and .Replace (eq .Traffic "no-traffic")}}strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}{{end}}
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web, helm.sh/chart: web-{{.Chart}}}
      {{if or .Checksum .Init}}
      annotations:
        {{if .Checksum}}checksum/config: "{{.Content}}"{{end}}
        {{if .Init}}prometheus.io/scrape: "true"{{end}}
        {{if .Init}}prometheus.io/port: "8080"{{end}}
      {{end}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: web
        image: weir.dev/shop:v{{.Image}}
        env:
        - {name: CONTENT, valueFrom: {configMapKeyRef: {name: {{.ConfigMapName .Content}}, key: CONTENT}}}
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: web, key: PASSWORD}}}
        - {name: VERSION, value: "{{.Image}} $(CONTENT) $(PASSWORD)"}
        - {name: DRAIN, value: 3s}
        {{if .Init}}
        - {name: LATENCY, value: 60ms}
        - {name: OUTAGE_FILE, value: "{{.OutagePrefix}}{{.Image}}"}
        {{end}}
        {{if .Slow}}
        - {name: START_DELAY, value: 8s}
        startupProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1, failureThreshold: 300, timeoutSeconds: 30}
        {{end}}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 60, timeoutSeconds: 30}
{{end}}

{{define "budget"}}
apiVersion: policy/v1
kind: PodDisruptionBudget
spec: {selector: {matchLabels: {app: web}}, minAvailable: {{if .Spare}}1{{else}}75%{{end}}}
{{end}}

{{define "change"}}{{if .Chain}}metadata: {annotations: {weir.dev/change-ref: commit-{{.Change}}}}{{end}}{{end}}

{{define "api"}}
apiVersion: apps/v1
kind: Deployment
{{template "change" .}}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      automountServiceAccountToken: false
      containers:
      - name: api
        image: weir.dev/shop:v{{.Image}}
        env: [{name: VERSION, value: "{{.Image}} {{.Content}} 0"}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 60, timeoutSeconds: 30}
{{end}}

{{define "api-service"}}
apiVersion: v1
kind: Service
spec: {selector: {app: api}, ports: [{name: http, port: 80, targetPort: 8080}]}
{{end}}

{{define "api-route"}}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
spec:
  parentRefs: [{namespace: default, name: sandbox}]
  hostnames: [api.{{.Host}}]
  rules: [{backendRefs: [{name: api, port: 80}]}]
{{end}}

{{define "api-rollout"}}
apiVersion: weir.dev/v1alpha1
kind: Rollout
spec:
  workloadRef: {kind: Deployment, name: api}
  {{if .Calls}}
  traffic: {routeRefs: [{kind: HTTPRoute, name: api}]}
  steps: [{weight: 0, replicas: 1, gates: {hold: {{ticks 25}}}}]
  {{else}}
  steps: [{replicas: 1, gates: {hold: 3s}}]
  {{end}}
{{end}}

{{define "route"}}
{{if eq .Traffic "alb"}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  annotations:
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/actions.web: >-
      {"type": "forward", "forwardConfig": {"targetGroups": [{"serviceName": "{{.Service}}", "servicePort": 80}]}}
spec:
  ingressClassName: alb
  rules:
  - host: {{.Host}}
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {name: use-annotation}}}}]}
{{else}}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
spec:
  parentRefs: [{namespace: default, name: sandbox}]
  hostnames: [{{.Host}}]
  rules: [{backendRefs: [{name: {{.Service}}, port: 80}]}]
{{end}}
{{end}}

{{define "rollout"}}
apiVersion: weir.dev/v1alpha1
kind: Rollout
spec:
  workloadRef: {kind: Deployment, name: {{.Name}}}
  {{if .Service}}traffic: {serviceRefs: [{name: {{.Service}}}]}{{end}}
  {{if .Route}}traffic: {routeRefs: [{kind: {{if eq .Traffic "alb"}}Ingress{{else}}HTTPRoute{{end}}, name: {{.Route}}}]}{{end}}
  {{if .Versioned}}versionedConfigMaps: [web]{{end}}
  {{if .Chain}}releaseAfter: [{name: api}]{{end}}
  {{if .Queue}}onNewVersion: Queue{{end}}
  propagationDelay: {{.PropagationDelay}}
  capacity: {type: {{if .Replace}}Replace{{else}}Surge{{end}}, scaleDownDelay: 1s}
  steps:
  - {weight: 25, gates: { {{if .Calls}}hold: {{ticks 35}}, {{end}}approvals: [{name: team}]}}
  {{if not .Replace}}- {weight: 100, gates: {hold: 1s}}{{end}}
{{end}}
`))

// ticksLength returns how long n ticks take at present.
func ticksLength(n int) time.Duration { return (time.Duration(n) * tickLength()).Round(time.Second) }

// render returns the object of a manifest.
func (s *side) render(setup parity.Setup, m parity.Manifest, replicas int) (*unstructured.Unstructured, error) {
	var text strings.Builder
	values := struct {
		parity.Setup
		parity.Manifest
		Host             string
		OutagePrefix     string
		Replicas         int
		PropagationDelay time.Duration
	}{setup, m, s.host(), s.outagePrefix, replicas, s.delay}
	if err := chart.ExecuteTemplate(&text, string(m.Kind), values); err != nil {
		return nil, err
	}
	o := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text.String()), o); err != nil {
		return nil, err
	}
	o.SetNamespace(s.namespace)
	o.SetName(m.Name)
	o.SetLabels(map[string]string{"app": app})
	return o, nil
}
