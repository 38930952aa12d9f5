// Package datadogtest is a test double of Datadog's GET /api/v1/query for count metrics.
//
// It follows the API reference and recorded responses, and shares no code with Weir's client. Where
// those name no limit, it enforces the ones that Datadog's Cluster Agent observes.
package datadogtest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The keys that a Server accepts.
const (
	APIKey = "0123456789abcdef0123456789abcdef"
	AppKey = "fedcba9876543210fedcba9876543210fedcba98"
)

const maxURL, maxQueries, maxPoints = 7100, 35, 350

// Server is an organization in Datadog. Set its fields before the first request.
type Server struct {
	// Limit is the number of requests in each Period, which is aligned to the calendar.
	Limit  int
	Period time.Duration
	// Lag is how long a point takes to become visible.
	Lag time.Duration

	mutex    sync.Mutex
	series   map[string]*series
	requests []Request
}

// Request is a request that a Server has answered.
type Request struct {
	Time   time.Time
	Status int
}

type series struct {
	metric string
	tags   []string
	counts map[int64]float64
}

type object = map[string]any

// New returns a Server with 1,600 requests an hour, which the API reference once named as the default.
func New() *Server { return &Server{Limit: 1600, Period: time.Hour, series: map[string]*series{}} }

// Count adds to a metric. The time may be in the future.
func (s *Server) Count(metric string, at time.Time, count float64, tags ...string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	key := metric + " " + strings.Join(tags, ",")
	if s.series[key] == nil {
		s.series[key] = &series{metric, tags, map[int64]float64{}}
	}
	s.series[key].counts[at.Unix()] += count
}

// Requests returns all requests so far.
func (s *Server) Requests() []Request {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.requests)
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mutex.Lock()
	now := time.Now()
	status, body := s.respond(w.Header(), r, now)
	s.requests = append(s.requests, Request{now, status})
	s.mutex.Unlock()
	if body == nil {
		body = object{"status": "error", "code": status, "errors": []string{http.StatusText(status)}}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // The client may be gone.
}

func (s *Server) respond(header http.Header, r *http.Request, now time.Time) (int, object) {
	from, badFrom := strconv.ParseInt(r.FormValue("from"), 10, 64)
	to, badTo := strconv.ParseInt(r.FormValue("to"), 10, 64)
	text := r.FormValue("query")
	switch {
	case len(r.URL.RequestURI()) > maxURL:
		return http.StatusRequestURITooLong, nil
	case r.Method != http.MethodGet || r.URL.Path != "/api/v1/query":
		return http.StatusNotFound, nil
	case r.Header.Get("DD-API-KEY") != APIKey || r.Header.Get("DD-APPLICATION-KEY") != AppKey:
		return http.StatusForbidden, nil
	case !s.admit(header, now):
		return http.StatusTooManyRequests, nil
	case badFrom != nil || badTo != nil || from > to || text == "":
		return http.StatusBadRequest, nil
	}
	body := object{"status": "ok", "res_type": "time_series", "query": text, "from_date": 1000 * from, "to_date": 1000 * to, "series": []object{}}
	if queries, err := parse(text); err != nil { // One bad query fails all, with status 200.
		body["status"], body["error"] = "error", fmt.Sprintf("Error parsing query: \n %v in %s", err, text)
	} else {
		body["series"] = s.run(queries, from, to, now)
	}
	return http.StatusOK, body
}

// admit sets the headers of the rate limit, and reports whether a request is within it.
func (s *Server) admit(header http.Header, now time.Time) bool {
	start, left := now.Truncate(s.Period), s.Limit
	for _, r := range s.requests {
		if !r.Time.Before(start) {
			left--
		}
	}
	for name, value := range map[string]int{
		"Limit": s.Limit, "Period": int(s.Period.Seconds()), "Remaining": max(0, left-1), "Reset": int(start.Add(s.Period).Sub(now).Seconds()),
	} {
		header.Set("X-RateLimit-"+name, strconv.Itoa(value))
	}
	return left > 0
}

// run returns a series for each query that has data. The last point may be partial, and a series has
// null where only others have a point.
func (s *Server) run(queries []query, from, to int64, now time.Time) []object {
	visible, times := min(to, now.Add(-s.Lag).Unix()), map[int64]bool{}
	sums := make([]map[int64]float64, len(queries))
	for i := range queries {
		q := &queries[i]
		q.interval, sums[i] = max(q.interval, (to-from)/maxPoints+1), map[int64]float64{}
		for _, one := range s.series {
			if one.metric != q.metric || !q.matches(one.tags) {
				continue
			}
			for at, count := range one.counts {
				if start := at - at%q.interval; start >= from && at <= visible {
					sums[i][start] += count
					times[start] = true
				}
			}
		}
	}
	found := []object{}
	for i, q := range queries {
		if len(sums[i]) == 0 {
			continue
		}
		var points [][2]any
		for _, start := range slices.Sorted(maps.Keys(times)) {
			point := [2]any{1000 * start}
			if sum, ok := sums[i][start]; ok {
				point[1] = sum
			}
			points = append(points, point)
		}
		found = append(found, object{"query_index": i, "metric": q.metric, "interval": q.interval, "length": len(points), "pointlist": points})
	}
	return found
}
