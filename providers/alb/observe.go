package alb

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ownership"
)

// LoadBalancer is the value of providers.Observation.LoadBalancer for an Ingress of this provider.
const LoadBalancer = "AWS ALB"

// Observe implements providers.Router.
func (p *Provider) Observe(ctx context.Context, target providers.Target, live bool) (providers.Observation, error) {
	reader := client.Reader(p.Client)
	if live {
		reader = p.Live
	}
	o := providers.Observation{Accepted: true, Processed: true, Stamp: math.MaxInt64, LowestWeight: v1alpha1.FullWeight}
	known, _ := readServices(ctx, reader, target) // An error must not delay a rollback. Raise reads them again.
	var problems []error
	for _, ref := range target.Routes {
		r, err := read(ctx, reader, target, ref.Name)
		if isNotFound(err) {
			o.Accepted, o.Message, o.LowestWeight, problems = false, err.Error(), 0, append(problems, err)
			continue
		} else if err != nil {
			return providers.Observation{}, err
		}
		class, refusal := p.class(ctx, r)
		if r.addTo(&o, known); refusal == nil || r.marks.Token != 0 {
			o.LoadBalancer = LoadBalancer
			o.Unconfirmed = cmp.Or(o.Unconfirmed, kind+"/"+r.Name+": the AWS controller does not report which weights the load balancer has")
			o.Uncounted = "an AWS ALB reports its requests only to CloudWatch"
		}
		for _, pair := range r.pairs {
			o.NodePorts = o.NodePorts || r.mayUseNodePorts(class, known[pair.Stable])
		}
		problem := r.problem(target, known)
		if target.Ending {
			problem = r.backendProblem()
		}
		problems = append(problems, cmp.Or(refusal, problem))
	}
	o.LowestWeight, o.Unsplit, o.Services = min(o.LowestWeight, o.Weight), o.Unsplit && o.Split, unique(o.Services)
	return o, errors.Join(problems...)
}

// addTo adds the route to an observation.
func (r *route) addTo(o *providers.Observation, known services) {
	o.Routes, o.Services = append(o.Routes, kind+"/"+r.Name), append(o.Services, r.services()...)
	o.Stamp, o.HighestStamp = min(o.Stamp, r.marks.Token), max(o.HighestStamp, r.marks.Token)
	for _, a := range r.actions {
		o.Split, o.Unsplit = o.Split || a.isSplit, o.Unsplit || !a.isSplit
		o.Stray = o.Stray || r.canApplyPending(a, known) || r.dropsLogin(a, known) // Lower settles both, even in a pause.
		o.Weight, o.LowestWeight = max(o.Weight, a.weight), min(o.LowestWeight, a.weight)
		if !a.isSplit || a.weight != r.marks.Weight {
			o.AddForeignWrite(r.managerOf(a))
		}
		if a.base.sticky {
			o.Sticky = true
			o.Warnings = append(o.Warnings, fmt.Sprintf(
				"action %s of Ingress %s is sticky, so clients can stay with a version after its weight is 0: keep durationSeconds below spec.propagationDelay", a.name, r.Name))
		}
	}
}

// services returns the user's Services behind the route.
func (r *route) services() (names []string) {
	used, direct := backends(r.Ingress)
	for _, b := range direct {
		names = append(names, b.Name)
	}
	for _, name := range used {
		for _, g := range r.action(name).base.groups {
			names = append(names, g.service)
		}
	}
	all := append(allPairs(r.Ingress), r.pairs...)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || all.stableOf(name) != "" })
}

// managerOf returns a field manager of an action other than Weir, or "", and the time of its last write.
func (r *route) managerOf(a action) (string, time.Time) {
	for _, m := range r.ManagedFields {
		if !ownership.ByWeir(m) && m.FieldsV1 != nil && bytes.Contains(m.FieldsV1.GetRawBytes(), encode("f:"+actionPrefix+a.name)) {
			return m.Manager, cmp.Or(m.Time, &metav1.Time{}).Time
		}
	}
	return "", time.Time{}
}
