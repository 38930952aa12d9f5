package split

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/policy"
)

// status returns the dialect's status of a route, amended by all providers.
func (p *Splitter) status(ctx context.Context, target providers.Target, r *route, live bool) Status {
	status := r.dialect.Status(ctx, r.object, live)
	for _, part := range p.parts {
		if part.Amend != nil {
			part.Amend(ctx, target, r.object, live, &status)
		}
	}
	return status
}

// summary accumulates the worst case over several routes.
type summary struct {
	providers.Observation
	routes, rules int
	// counters is keyed by controller name. unknown is true if the controller of any route is unknown.
	counters map[string]evidence.RequestCounters
	unknown  bool
}

// add includes a route and its status in the summary.
func (s *summary) add(r *route, status Status) {
	s.accept(status.Accepted, status.Message)
	if status.Rejected && !s.Rejected {
		s.Rejected, s.Message = true, status.Message
	}
	if names := slices.Sorted(maps.Keys(status.Unconfirmed)); len(names) > 0 && s.Unconfirmed == "" {
		s.Unconfirmed = r.String() + ": " + status.Unconfirmed[names[0]]
	}
	s.Warnings = append(s.Warnings, status.Warnings...)
	s.Unannounced = s.Unannounced || status.Unannounced
	s.LoadBalancer = cmp.Or(s.LoadBalancer, status.LoadBalancer)
	s.NodePorts = s.NodePorts || status.NodePorts
	s.Processed = status.Processed && (s.routes == 0 || s.Processed)
	s.addToken(r.token())
	s.routes++
	for _, v := range r.views {
		lowest, highest := v.exposure(r.hint())
		s.Weight = max(s.Weight, highest)
		if r.selected(v) && v.hasWeight() {
			s.lowest(lowest)
		}
	}
	rules := r.appliedRules()
	s.Extras, s.Stray, s.Loose = s.Extras || rules.some, s.Stray || rules.unexpected, s.Loose || rules.affinityMissing
	s.Whole = rules.allApplied && (s.routes == 1 || s.Whole)
	// A reverted route that still has the annotation counts as split, because the policy splits it again
	// on the next write.
	s.Split = s.Split || r.split() || r.hint() >= 0
	s.Unsplit = s.Unsplit || !r.split()
	s.AddForeignWrite(r.foreignWriter())
	s.counted(r, status.Carriers)
	s.Routes = append(s.Routes, r.String())
	s.Services = append(s.Services, r.services()...)
	slices.Sort(s.Services)
	s.Services = slices.Compact(s.Services)
}

// counted records the request series of a route's controllers. All routes must use the same series, or
// sums would miss requests.
func (s *summary) counted(r *route, carriers []string) {
	if carrier := r.dialect.Kind().Carrier; carrier != "" {
		carriers = []string{carrier}
	}
	s.unknown = s.unknown || len(carriers) == 0
	for _, c := range carriers {
		counters, ok := s.counters[policy.UpstreamController(c)]
		switch {
		case !ok:
			s.Uncounted = cmp.Or(s.Uncounted, fmt.Sprintf("%s is carried by %s, of which no series are known", r, c))
		case s.Requests != nil && !reflect.DeepEqual(*s.Requests, counters):
			s.Uncounted = cmp.Or(s.Uncounted, fmt.Sprintf("%s is carried by another mesh, or in another way, than the routes before it", r))
		default:
			s.Requests = &counters
		}
	}
}

func (s *summary) observation() providers.Observation {
	if s.unknown || s.Uncounted != "" {
		s.Requests = nil
	}
	s.Unsplit = s.Unsplit && s.Split
	return s.Observation
}

// missing adds a route that could not be read. It has no weight and is not accepted.
func (s *summary) missing(err error) {
	s.accept(false, err.Error())
	s.Processed = s.routes == 0 || s.Processed
	s.addToken(0)
	s.routes++
	s.lowest(0)
}

// accept records whether a route is accepted, and keeps the first failure message.
func (s *summary) accept(ok bool, message string) {
	s.Accepted = ok && (s.routes == 0 || s.Accepted)
	if !ok && s.Message == "" {
		s.Message = message
	}
}

// addToken includes a route's fencing token in the lowest and highest token.
func (s *summary) addToken(token int64) {
	if s.routes == 0 || token < s.Stamp {
		s.Stamp = token
	}
	s.HighestStamp = max(s.HighestStamp, token)
}

// lowest includes a rule's weight in LowestWeight.
func (s *summary) lowest(weight int32) {
	if s.rules == 0 || weight < s.LowestWeight {
		s.LowestWeight = weight
	}
	s.rules++
}
