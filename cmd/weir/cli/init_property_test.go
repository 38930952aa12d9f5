package cli

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

// A scene is a namespace with the workload web. before is what init sees. after is what its output is applied to,
// once any other tool is removed as docs/start/migrating.md shows.
type scene struct {
	*rand.Rand
	before, after []string
}

func (s *scene) add(objects ...string) {
	s.before, s.after = append(s.before, objects...), append(s.after, objects...)
}

func (s *scene) pick(choices ...string) string { return choices[s.IntN(len(choices))] }

// rarely returns text one time in eight, or else "".
func (s *scene) rarely(text string) string {
	if s.IntN(8) > 0 {
		return ""
	}
	return text
}

// sceneRoute returns the route web of a kind. Only the first of its backends has a weight.
func sceneRoute(kind string, backends ...string) []string {
	list := func(format string) (text string) {
		for i, name := range backends {
			text += fmt.Sprintf(format, name, 100-100*i) + ", "
		}
		return text
	}
	switch kind {
	case "HTTPRoute":
		return []string{strings.NewReplacer("public", "web", `{group: "", kind: Service, name: front, port: 80, weight: 1}`, list(`{group: "", kind: Service, name: %s, port: 80, weight: %d}`)).Replace(discoverytest.Route)}
	case "VirtualService":
		text := shopObject("networking.istio.io/v1", kind, "web", "spec: {hosts: [web], http: [{route: ["+list("{destination: {host: %s}, weight: %d}")+"]}]}")
		return []string{text}
	case "Ingress":
		return []string{shopIngress("web", "web")}
	case "ALB":
		groups := strings.TrimSuffix(list(`{"serviceName":%q,"servicePort":80,"weight":%d}`), ", ")
		return []string{discoverytest.ALBClass, strings.NewReplacer("public", "web", `{"serviceName":"front","servicePort":80}`, groups).Replace(discoverytest.ALBIngress)}
	}
	return nil
}

func newScene(seed uint64) *scene {
	s := &scene{Rand: rand.New(rand.NewPCG(seed, 0))}
	s.add(shopNamespace, shopSource, shopClaim(s.pick("ReadWriteMany", "ReadWriteMany", "ReadOnlyMany", "ReadWriteOnce")))
	// Any 15 seeds in a row have each tool with each kind of route.
	tool, kind := []string{"", "Argo", "Flagger"}[seed%3], []string{"", "HTTPRoute", "VirtualService", "Ingress", "ALB"}[seed%5]
	if s.IntN(3) > 0 {
		s.add(chartIngress, discoverytest.ALBBinding)
	}
	if s.rarely("worker") != "" {
		s.add(append(endpoint("web", "worker-a", workerLabels), shopObject("apps/v1", "Deployment", "worker", "spec: {"+podsSpec(workerLabels, "")+"}"))...)
	}
	if s.rarely("policy") != "" {
		s.add(shopObject("networking.istio.io/v1", "DestinationRule", "web", "spec: {host: web, trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}}"))
	}
	pods, settings := podsSpec(webLabels, s.pick("", uploads)), s.rarely("externalTrafficPolicy: Local")
	deployment := shopObject("apps/v1", "Deployment", "web", "spec: {"+pods+", "+s.rarely("revisionHistoryLimit: 0")+"}")
	s.after = append(append(s.after, shopService("web", "app: web", settings)), sceneRoute(kind, "web")...)
	switch tool {
	case "Argo":
		s.addArgo(kind, pods, settings)
	case "Flagger":
		s.add(deployment)
		s.addFlagger(kind, settings)
	default:
		if s.add(deployment); s.rarely("taken") != "" {
			s.add(shopService("web-canary", "app: other", ""))
		}
		s.before = s.after
	}
	return s
}

func (s *scene) addArgo(kind, pods, settings string) {
	const selector, scale = "app: web, rollouts-pod-template-hash: a", "{setCanaryScale: {replicas: 1}}, "
	canary := s.pick("web-canary", "web-next")
	routing := map[string]string{
		"":               "traefik: {weightedTraefikServiceName: web}",
		"HTTPRoute":      "plugins: {argoproj-labs/gatewayAPI: {httpRoute: web}}",
		"VirtualService": "istio: {virtualService: {name: web}}",
		"Ingress":        "nginx: {stableIngress: web}",
		"ALB":            "alb: {ingress: web, servicePort: 80}",
	}[kind]
	steps := s.pick("", scale, scale) + "{setWeight: 25}, {pause: {duration: 1m}}"
	strategy := "canary: {stableService: web, canaryService: " + canary + ", trafficRouting: {" + routing + "}, steps: [" + steps + "]}"
	if kind == "" {
		strategy = s.pick(strategy, strategy, "blueGreen: {activeService: web, previewService: "+canary+"}", "canary: {steps: [{setWeight: 25}]}")
	}
	s.before = slices.Concat(s.before, sceneRoute(kind, "web", canary), endpoint("web", "web-a-abcde", webLabels), []string{
		shopService("web", selector, settings), shopService(canary, selector, ""),
		shopObject("argoproj.io/v1alpha1", "Rollout", "web, generation: 1", `status: {phase: Healthy, observedGeneration: "1"}, spec: {replicas: 4, `+pods+", strategy: {"+strategy+"}}"),
	})
}

func (s *scene) addFlagger(kind, settings string) {
	const primary = "app: web-primary, role: web"
	provider := map[string]string{"HTTPRoute": "'gatewayapi:v1'", "VirtualService": "istio", "Ingress": "nginx, ingressRef: {name: web}"}[kind]
	backends := []string{"web-primary", "web-canary"}
	if provider == "" {
		provider, backends = "kubernetes", []string{"web"}
	}
	s.before = slices.Concat(s.before, sceneRoute(kind, backends...), endpoint("web", "web-primary-5d8f-abcde", primary), []string{
		shopService("web", "app: web-primary", settings), shopService("web-primary", "app: web-primary", ""), shopService("web-canary", "app: web", ""),
		shopObject("apps/v1", "Deployment", "web-primary", "spec: {"+podsSpec(primary, "")+"}"),
		shopObject("flagger.app/v1beta1", "Canary", "web, uid: c", "status: {phase: Initialized}, spec: {targetRef: {kind: Deployment, name: web}, provider: "+provider+", analysis: {stepWeight: 50}}"),
	})
	if kind == "Ingress" {
		s.before = append(s.before, shopIngress(`web-canary, annotations: {nginx.ingress.kubernetes.io/canary: "true"}, ownerReferences: [{kind: Canary, name: web, uid: c, controller: true}]`, "web-canary"))
	}
}

// TestInitAgreesWithController checks that init names a problem exactly if the controller refuses what it prints,
// and that lint has nothing to say about the rest.
func TestInitAgreesWithController(t *testing.T) {
	seeds := uint64(120)
	if testing.Short() {
		seeds = 15
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
			s := newScene(seed)
			out, err := initSays(t, s.before)
			if err != nil {
				if !strings.Contains(err.Error(), "revisionHistoryLimit") { // No other scene keeps init from printing.
					t.Fatal(err)
				}
				return
			}
			all := slices.Concat(s.after, strings.Split(out, "\n---\n"))
			cause, isRefused := strings.CutPrefix(controllerSays(t, all), "refused: ")
			// Without the value alb, the controller takes the Ingress for one of another controller.
			if strings.HasPrefix(cause, "Ingress/") && slices.Contains(all, discoverytest.ALBClass) && !slices.Contains(all, discoverytest.ALBBinding) {
				cause = "set alb to true"
			}
			if strings.Contains(out, "no release starts until you correct this") != isRefused || !strings.Contains(out, strings.TrimSuffix(cause, ".")) {
				t.Fatalf("the controller says %q about:\n%s", cause, out)
			}
			if isRefused {
				return
			}
			if findings, err := runWithInput(t, "---\n"+strings.Join(all, "\n---\n"), "lint", "-f", "-", "-o", "json"); err != nil || strings.TrimSpace(findings) != "[]" {
				t.Errorf("lint says %s and %v about:\n%s", findings, err, out)
			}
		})
	}
}
