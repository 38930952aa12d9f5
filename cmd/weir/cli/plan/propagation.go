package plan

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// addPropagation adds the longest time that the steps wait for a load balancer. Their clocks start afterward.
func (p *Plan) addPropagation(provider v1alpha1.TrafficProvider, delay time.Duration) {
	if delay == 0 {
		return
	}
	total := time.Duration(len(p.Steps)) * delay // for each step's pods
	switch provider {
	case v1alpha1.ProviderKubernetes:
	case v1alpha1.ProviderService:
		total *= 2 // and its selector
	default:
		total = 2*total + delay/4 // and its weight, and once for the canary's backend
	}
	p.Lasts.Duration += total
	p.Propagation = &metav1.Duration{Duration: total}
	p.Notes = append(p.Notes, fmt.Sprintf("With a propagationDelay of %s, the steps wait up to %s for the load balancer. The total includes that, but the table does not. The promotion waits too.",
		words.Span(delay), words.Span(total)))
}
