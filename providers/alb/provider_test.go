package alb

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

const (
	key = actionPrefix + "main"
	web = `{"serviceName":"web","servicePort":80,"weight":1}`
	arn = `{"targetGroupARN":"arn","weight":1}`
)

func forwardTo(groups ...string) string {
	return `{"type":"forward","forwardConfig":{"targetGroups":[` + strings.Join(groups, ",") + `]}}`
}

// setup is an Ingress whose default backend is the action "main", and the workload "web".
type setup struct {
	ingress        networkingv1.Ingress
	stable, canary corev1.Service
	target         providers.Target
}

func newSetup(action string) *setup {
	s := &setup{target: providers.Target{
		Owner: "web", Routes: []v1alpha1.RouteReference{{Kind: kind, Name: "shop"}}, Pairs: pairs{{Stable: "web", Canary: "web-canary"}},
	}}
	s.ingress.Name, s.stable.Name, s.canary.Name = "shop", "web", "web-canary"
	s.ingress.Annotations, s.stable.Annotations = map[string]string{classAnnotation: "alb", key: action}, map[string]string{}
	s.ingress.Spec.DefaultBackend = &networkingv1.IngressBackend{
		Service: &networkingv1.IngressServiceBackend{Name: "main", Port: networkingv1.ServiceBackendPort{Name: useAnnotation}},
	}
	return s
}

func (s *setup) provider() *Provider {
	c := fake.NewClientBuilder().WithObjects(&s.ingress, &s.stable, &s.canary).Build()
	return &Provider{Client: c, Live: c}
}

func (s *setup) split(weight int32) { s.ingress = *newRoute(&s.ingress, s.target).raised(weight, 1) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// groupsOf returns the target groups of the action "main", or why it is invalid.
func groupsOf(ingress *networkingv1.Ingress) (text string) {
	f, err := parse(ingress.Annotations[key])
	if err != nil {
		return err.Error()
	}
	for _, g := range f.groups {
		text += fmt.Sprintf(" %s:%s=%d", g.service, g.port, g.weight)
	}
	return strings.TrimSpace(text)
}

// FuzzAction checks that every action that is not refused stays valid, reaches the weight and comes back unchanged.
func FuzzAction(f *testing.F) {
	f.Add(forwardTo(web, arn, web), uint16(3333))
	f.Add(forwardTo(`{"serviceName":"web","servicePort":"http","weight":997,"x":1e99}`, arn), uint16(10000))
	f.Add("{\n \"Type\": \"forward\",\n \"ForwardConfig\": {\"TargetGroups\": [{\"ServiceName\": \"web\", \"ServicePort\": \"80\"}]}\n}\n", uint16(0))
	f.Add(forwardTo(`{"serviceName":"web","servicePort":80,"weight":3,"Weight":null}`), uint16(100))
	f.Fuzz(func(t *testing.T, action string, n uint16) {
		s, weight := newSetup(action), int32(n%10001)
		if s.target.PlannedWeights = []int32{weight}; newRoute(&s.ingress, s.target).problem(s.target, nil) != nil {
			return
		}
		s.split(weight)
		written, err := parse(s.ingress.Annotations[key])
		must(t, err)
		if got, _ := written.share(s.target.Pairs); got > weight || got <= weight-100 || newRoute(&s.ingress, s.target).actions[0].weight != weight {
			t.Errorf("%s does not have the weight %d", written, weight)
		}
		if diff := cmp.Diff(newSetup(action).ingress.Annotations, Restored(&s.ingress, "web").Annotations); diff != "" {
			t.Errorf("restored (-want +got):\n%s", diff)
		}
	})
}

func TestRefusals(t *testing.T) {
	onIngress := func(key, value string) func(*setup) { return func(s *setup) { s.ingress.Annotations[key] = value } }
	onService := func(key, value string) func(*setup) {
		return func(s *setup) { s.stable.Annotations[awsPrefix+key] = value }
	}
	for want, change := range map[string]func(*setup){
		"invalid JSON":                      onIngress(key, "{"),
		"Weight cannot be a JSON string":    onIngress(key, forwardTo(`{"serviceName":"web","servicePort":80,"weight":"1"}`)),
		"[1]: weight is missing":            onIngress(key, forwardTo(web, `{"targetGroupName":"old"}`)),
		"1000 is not between 0 and 999":     onIngress(key, forwardTo(web, `{"targetGroupName":"old","weight":1000}`)),
		"0% instead of 20%":                 onIngress(key, forwardTo(web, `{"targetGroupName":"old","weight":999}`)),
		"would have 6 target groups":        onIngress(key, forwardTo(web, arn, arn, arn, arn)),
		"that Weir did not add":             onIngress(key, forwardTo(web, `{"serviceName":"web-canary","servicePort":80,"weight":0}`)),
		"no action sends traffic":           onIngress(key, forwardTo(arn, `{"serviceName":"web","servicePort":80,"weight":0}`)),
		"names no IngressClass":             onIngress(classAnnotation, "nginx"),
		"target-control-port.web-canary.80": onIngress(awsPrefix+"target-control-port.web.80", "3000"),
		"remove or change this login":       onService("auth-type", "oidc"),
		"has sticky targets":                onService("target-group-attributes", "a=b, stickiness.enabled = true"),
		"actions.main]: is missing":         func(s *setup) { delete(s.ingress.Annotations, key) },
		"a step has matches or a mirror":    func(s *setup) { s.target.Planned = []*v1alpha1.Extras{{Mirror: &v1alpha1.Mirror{Weight: 5}}} },
		"actions.web: '" + forwardTo(`{"serviceName":"web","servicePort":"http"}`): func(s *setup) {
			s.ingress.Spec.DefaultBackend.Service = &networkingv1.IngressServiceBackend{Name: "web", Port: networkingv1.ServiceBackendPort{Name: "http"}}
		},
	} {
		s := newSetup(forwardTo(web))
		s.target.PlannedWeights = []int32{2000}
		change(s)
		p := s.provider()
		o, err := p.Observe(t.Context(), s.target, false)
		for _, err := range []error{err, p.Raise(t.Context(), s.target, 0, 1, nil)} {
			if !errors.As(err, new(*providers.UnsupportedError)) || !strings.Contains(err.Error(), want) || o.Split {
				t.Errorf("got %v and split %t, want a refusal with %q", err, o.Split, want)
			}
		}
		must(t, errors.Join(p.Lower(t.Context(), s.target, 0, 2), p.Restore(t.Context(), s.target, 3, nil)))
	}
}

// TestRollbackAfterChanges checks that no change during a release keeps the canary's weight, or is lost.
func TestRollbackAfterChanges(t *testing.T) {
	const drained = "web:80=100 web-canary:80=0"
	edit := func(old, edited string) func(*setup) {
		return func(s *setup) {
			s.ingress.Annotations[key] = strings.ReplaceAll(s.ingress.Annotations[key], old, edited)
		}
	}
	pending := func(text string) func(*setup) {
		return func(s *setup) { s.ingress.Annotations[pendingPrefix+"main"] = text }
	}
	for name, tc := range map[string]struct {
		change            func(*setup)
		lowered, restored string
	}{
		"weight by hand":   {edit(":20", ":70"), drained, "web:80=1"},
		"port by hand":     {edit(`Port":80`, `Port":81`), "web:81=100 web-canary:81=0", "web:81=100"},
		"typo by hand":     {edit("]", ""), drained, "web:80=1"},
		"only the canary":  {edit(`{"serviceName":"web","servicePort":80,"weight":80},`, ""), drained, "web:80=1"},
		"typo in Git":      {func(s *setup) { s.ingress.Annotations[key] = "{" }, drained, "invalid JSON: unexpected end of JSON input"},
		"new group in Git": {pending(forwardTo(web, arn)), "web:80=100 :<nil>=100 web-canary:80=0", "web:80=1 :<nil>=1"},
		"no room in Git":   {pending(forwardTo(web, web, web)), drained, "web:80=1 web:80=1 web:80=1"},
		"marks lost":       {func(s *setup) { s.ingress = newSetup(s.ingress.Annotations[key]).ingress }, drained, "web:80=100"},
		"backend removed":  {func(s *setup) { s.ingress.Spec.DefaultBackend, s.target.Pairs = nil, nil }, drained, "web:80=1"},
		"another class":    {func(s *setup) { s.ingress.Annotations[classAnnotation] = "nginx" }, drained, "web:80=1"},
		"new login":        {func(s *setup) { s.stable.Annotations[awsPrefix+"auth-type"] = "oidc" }, "web:80=1", "web:80=1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSetup(forwardTo(web))
			s.split(2000)
			tc.change(s)
			p := s.provider()
			if handles, err := p.Handles(t.Context(), s.target, "shop"); !handles {
				t.Errorf("the Ingress is not handled: %v", err)
			}
			check := func(want string, err error) {
				t.Helper()
				must(t, errors.Join(err, p.Live.Get(t.Context(), client.ObjectKey{Name: "shop"}, &s.ingress)))
				splits, err := p.Splits(t.Context(), "", "web")
				if got := groupsOf(&s.ingress); got != want || splits != strings.Contains(want, "canary") {
					t.Errorf("got %s (split %t, %v), want %s", got, splits, err, want)
				}
			}
			check(tc.lowered, p.Lower(t.Context(), s.target, 0, 2))
			if o, _ := p.Observe(t.Context(), s.target, true); o.Exposes() {
				t.Errorf("the rollback cannot end: %+v", o)
			}
			check(tc.restored, p.Restore(t.Context(), s.target, 3, nil))
			if len(s.ingress.Annotations) != 2 || len(s.ingress.Labels) != 0 {
				t.Errorf("marks are left: %v", s.ingress.ObjectMeta)
			}
		})
	}
}

// TestEndOfPromotion checks that only an action that stops AWS's updates holds up the end of a promotion.
func TestEndOfPromotion(t *testing.T) {
	for name, tc := range map[string]struct {
		change  func(*setup)
		refused bool
	}{
		"new login": {change: func(s *setup) {
			s.split(v1alpha1.FullWeight)
			s.stable.Annotations[awsPrefix+"auth-type"] = "oidc"
		}},
		"next Rollout": {change: func(s *setup) {
			s.ingress.Annotations[key] = forwardTo(web, strings.Replace(web, "web", "api", 1))
			s.ingress = *newRoute(&s.ingress, providers.Target{Owner: "api", Pairs: pairs{{Stable: "api", Canary: "api-canary"}}}).raised(0, 1)
		}},
		"invalid action": {change: func(s *setup) { s.ingress.Annotations[key] = "{" }, refused: true},
	} {
		s := newSetup(forwardTo(web))
		tc.change(s)
		p := s.provider()
		for _, s.target.Ending = range []bool{false, true} {
			if _, err := p.Observe(t.Context(), s.target, true); (err != nil) != (tc.refused || !s.target.Ending) {
				t.Errorf("%s, ending %t: got %v", name, s.target.Ending, err)
			}
		}
	}
}

func TestCanaryServiceComesFirst(t *testing.T) {
	for want, change := range map[string]func(*setup){
		`"web-canary" not found`: func(s *setup) { s.canary.Name = "other" },
		"need node ports":        func(s *setup) { s.stable.Spec.Ports = []corev1.ServicePort{{NodePort: 30000}} },
	} {
		s := newSetup(forwardTo(web))
		change(s)
		if err := s.provider().Raise(t.Context(), s.target, 0, 1, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUnreadableServiceBlocksOnlyRaise(t *testing.T) {
	s, denied := newSetup(forwardTo(web)), errors.New("denied")
	s.split(2000)
	c := interceptor.NewClient(s.provider().Client.(client.WithWatch), interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if key.Name == "web" {
				return denied
			}
			return c.Get(ctx, key, o)
		},
	})
	p := &Provider{Client: c, Live: c}
	must(t, p.Lower(t.Context(), s.target, 0, 2))
	if err := p.Raise(t.Context(), s.target, 5000, 3, nil); !errors.Is(err, denied) {
		t.Errorf("Raise: got %v, want %v", err, denied)
	}
	if o, err := p.Observe(t.Context(), s.target, true); err != nil || o.Weight != 0 {
		t.Errorf("got weight %d and %v, want 0", o.Weight, err)
	}
}

func TestLowerReturnsOwnershipLast(t *testing.T) {
	s := newSetup(forwardTo(web))
	s.split(2000)
	second := s.ingress.DeepCopy()
	second.Name, s.target.Routes = "admin", append(s.target.Routes, v1alpha1.RouteReference{Kind: kind, Name: "admin"})
	var writes []string
	c := fake.NewClientBuilder().WithObjects(&s.ingress, second).WithReturnManagedFields().WithInterceptorFuncs(interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
			if _, ok := o.(*networkingv1.Ingress); !ok {
				writes = append(writes, "managers")
				return nil
			}
			writes = append(writes, o.GetName())
			return c.Patch(ctx, o, patch, opts...)
		},
	}).Build()
	must(t, (&Provider{Client: c, Live: c}).Lower(t.Context(), s.target, 0, 2))
	if got, want := strings.Join(writes, " "), "shop admin managers managers"; got != want {
		t.Errorf("got the writes %q, want %q", got, want)
	}
}

func TestObserve(t *testing.T) {
	for targetType, nodePorts := range map[string]bool{"ip": false, "instance": true} {
		s := newSetup(strings.Replace(forwardTo(web, arn), "]", `],"TargetGroupStickinessConfig":{"Enabled":true}`, 1))
		s.ingress.Annotations[awsPrefix+"target-group-attributes"] = "stickiness.enabled=true"
		s.ingress.Annotations[awsPrefix+"target-type"], s.stable.Annotations[awsPrefix+"target-type"] = "ip", targetType
		o, err := s.provider().Observe(t.Context(), s.target, false)
		if err != nil || o.NodePorts != nodePorts || !o.Sticky || len(o.Warnings) != 1 || o.Unconfirmed == "" || o.LoadBalancer == "" {
			t.Errorf("with %s targets: %+v, %v", targetType, o, err)
		}
	}
}

func TestServes(t *testing.T) {
	var classes []networkingv1.IngressClass
	for name, controller := range map[string]string{"public": controller, "auto": autoModeController, "nginx": "k8s.io/ingress-nginx"} {
		isDefault := map[string]string{networkingv1.AnnotationIsDefaultIngressClass: fmt.Sprint(name == "public")}
		classes = append(classes, networkingv1.IngressClass{
			ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: isDefault}, Spec: networkingv1.IngressClassSpec{Controller: controller},
		})
	}
	for _, tc := range []struct {
		field, annotation string
		want              bool
	}{{"public", "", true}, {"auto", "", true}, {"", "", true}, {"nginx", "", false}, {"alb", "", false}, {"nginx", "alb", true}, {"public", "nginx", false}} {
		ingress := &networkingv1.Ingress{Spec: networkingv1.IngressSpec{IngressClassName: &tc.field}}
		if tc.annotation != "" {
			ingress.Annotations = map[string]string{classAnnotation: tc.annotation}
		}
		if got := Serves(ingress, classes); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}
