package alb

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func services(_, name string) (*corev1.Service, bool) {
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}}
	switch name {
	case "web":
		s.Spec.Ports[0].NodePort = 30000
	case "canary":
		s.Annotations = map[string]string{Prefix + "target-type": "ip"}
	}
	return s, name != "missing"
}

func TestBuild(t *testing.T) {
	forward := func(groups ...string) string {
		return `{"type": "forward", "forwardConfig": {"targetGroups": [{` + strings.Join(groups, "}, {") + `}]}}`
	}
	const web = `"serviceName": "web", "servicePort": 80, "weight": 999`
	for name, tc := range map[string]struct{ action, want string }{
		"Split":           {forward(web, `"serviceName": "canary", "servicePort": "http", "weight": 0`), "web:80=999 canary:80=0"},
		"OldSpelling":     {forward(`"ServiceName": "web", "ServicePort": "80"`), "web:80=1"},
		"NoAction":        {"", "status 503"},
		"FixedResponse":   {`{"type": "fixed-response", "fixedResponseConfig": {"statusCode": "403"}}`, "status 403"},
		"OnlyOneMissing":  {forward(`"serviceName": "missing", "servicePort": 80`), "status 503"},
		"SecondMissing":   {forward(web, `"serviceName": "missing", "servicePort": 80, "weight": 0`), "there is no Service missing"},
		"NoWeight":        {forward(web, `"serviceName": "canary", "servicePort": 80`), "needs a weight"},
		"LargeWeight":     {forward(`"serviceName": "web", "servicePort": 80, "weight": 1000`), "invalid weight 1000"},
		"QuotedWeight":    {forward(`"serviceName": "web", "servicePort": 80, "weight": "1"`), "cannot parse"},
		"NoPort":          {forward(`"serviceName": "web"`), "no servicePort"},
		"WrongPort":       {forward(`"serviceName": "web", "servicePort": 81`), "no port 81"},
		"NoNodePort":      {forward(`"serviceName": "plain", "servicePort": 80`), "need a node port"},
		"ServiceAndARN":   {forward(web + `, "targetGroupARN": "arn"`), "either serviceName"},
		"TooMany":         {forward(web, web, web, web, web, web), "6 target groups"},
		"NoForwardConfig": {`{"type": "forward"}`, "either forwardConfig"},
		"UnknownType":     {`{"type": "Forward"}`, "unknown type"},
	} {
		t.Run(name, func(t *testing.T) {
			ing := &networkingv1.Ingress{Spec: networkingv1.IngressSpec{DefaultBackend: &networkingv1.IngressBackend{
				Service: &networkingv1.IngressServiceBackend{Name: "split", Port: networkingv1.ServiceBackendPort{Name: UseAnnotation}},
			}}}
			if tc.action != "" {
				ing.Annotations = map[string]string{Prefix + "actions.split": tc.action}
			}
			rules, err := Build(services, ing)
			got := fmt.Sprint(err)
			for _, r := range rules {
				got = fmt.Sprint("status ", r.Status)
				for _, g := range r.TargetGroups {
					got += fmt.Sprintf(" %s:%d=%d", g.Service.Name, g.Port.Port, g.Weight)
				}
			}
			if !strings.Contains(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestGroups(t *testing.T) {
	classes := []*networkingv1.IngressClass{{ObjectMeta: metav1.ObjectMeta{Name: "other"}}, {
		ObjectMeta: metav1.ObjectMeta{Name: "public", Annotations: map[string]string{networkingv1.AnnotationIsDefaultIngressClass: "true"}},
		Spec:       networkingv1.IngressClassSpec{Controller: Controller},
	}}
	for _, tc := range []struct {
		class, annotation string
		want              int
	}{{"public", "", 1}, {"", "", 1}, {"other", "", 0}, {"alb", "", 0}, {"other", "alb", 1}, {"public", "public", 0}} {
		ing := &networkingv1.Ingress{}
		if tc.class != "" {
			ing.Spec.IngressClassName = &tc.class
		}
		if tc.annotation != "" {
			ing.Annotations = map[string]string{"kubernetes.io/ingress.class": tc.annotation}
		}
		if got := len(Groups([]*networkingv1.Ingress{ing}, classes)); got != tc.want {
			t.Errorf("%+v: got %d groups", tc, got)
		}
	}
}
