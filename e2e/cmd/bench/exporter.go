package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// exporterName is the name of the exporter's process, and the argument that makes this program one.
	exporterName    = "exporter"
	exporterAddress = "10.0.0.2:9100"
	// podRate is the requests per second that an app gets for each of its replicas.
	podRate = 50
	// A bad version fails faultyShare of its requests. Once evidentFailures are scraped, there is evidence.
	faultyShare, evidentFailures = 0.5, 20
	// The first pods have a history, of which each scrape delivers a portion.
	history, historyPortion = 65 * time.Minute, 17 * time.Minute
	// trafficInterval is how often the exporter follows the routes.
	trafficInterval = 500 * time.Millisecond
)

// exporter stands in for the requests and the metrics endpoints of all pods. It runs inside the sandbox, and
// divides each app's requests by its HTTPRoute and EndpointSlices. It knows nothing of Weir's status.
// Its exported fields are both its argument and its report.
type exporter struct {
	Interval time.Duration
	Replicas int
	// Callers and IsEndless configure serveStore.
	Callers   int
	IsEndless bool
	// Faults has the bad versions by namespace.
	Faults map[string]*fault
	// Behind is the number of pods that have not delivered all their history.
	Behind int

	mutex sync.Mutex
	pods  map[client.ObjectKey]*exportedPod
	// routed has the gateway's requests to each Service.
	routed map[client.ObjectKey]float64
}

// A fault makes a canary fail while it has at least Weight percent of the traffic.
type fault struct {
	Weight int32
	// Evidence is the time of the scrape that brought the failures to evidentFailures. End is when the canary
	// was first seen without traffic after its last request.
	Evidence, End time.Time
	failures      int64
	hadTraffic    bool
}

// scrapes returns the time from the evidence to the end of the canary's traffic.
func (f *fault) scrapes() float64 {
	return math.Round(100*f.End.Sub(f.Evidence).Seconds()/scrapeInterval.Seconds()) / 100
}

type exportedPod struct {
	counters
	// born is zero for the first pods.
	born time.Time
	// good and faulty are the expected requests since the last scrape.
	good, faulty float64
	// past is the time of the next sample of the history, or zero.
	past time.Time
}

// runExporter serves the metrics until ctx is done. settings is an exporter in JSON.
func runExporter(ctx context.Context, settings string) error {
	e := &exporter{pods: map[client.ObjectKey]*exportedPod{}, routed: map[client.ObjectKey]float64{}}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err := errors.Join(err, json.Unmarshal([]byte(settings), e)); err != nil {
		return err
	}
	cached, err := startCache(ctx, config)
	if err == nil {
		err = e.sendRequests(ctx, cached, 0)
	}
	if err != nil {
		return err
	}
	for key, p := range e.pods {
		if p.born = (time.Time{}); !strings.HasPrefix(key.Namespace, largePrefix) {
			p.past = time.Now().Add(-history)
			e.Behind++
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/api/", e.serveStore)
	mux.HandleFunc("/gateway", e.serveGateway)
	mux.HandleFunc("/metrics/{namespace}/{pod}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = w.Write(e.scrape(client.ObjectKey{Namespace: r.PathValue("namespace"), Name: r.PathValue("pod")}))
	})
	mux.HandleFunc("/report", func(w http.ResponseWriter, _ *http.Request) {
		e.mutex.Lock()
		defer e.mutex.Unlock()
		_ = json.NewEncoder(w).Encode(e)
	})
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	server := &http.Server{Addr: exporterAddress, Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() { cancel(server.ListenAndServe()) }()
	for last := time.Now(); do(ctx, pause(trafficInterval)) == nil; {
		period := time.Since(last)
		last = last.Add(period)
		if err := e.sendRequests(ctx, cached, period); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// sendRequests gives the pods the requests of a period.
func (e *exporter) sendRequests(ctx context.Context, cached client.Reader, period time.Duration) error {
	var routes gatewayv1.HTTPRouteList
	var endpoints discoveryv1.EndpointSliceList
	if err := errors.Join(cached.List(ctx, &routes), cached.List(ctx, &endpoints)); err != nil {
		return err
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	ready := e.readyPods(endpoints.Items)
	for i := range routes.Items {
		route := &routes.Items[i]
		backends, f := route.Spec.Rules[0].BackendRefs, e.Faults[route.Namespace]
		var sum int32
		for _, b := range backends {
			sum += ptr.Deref(b.Weight, 1)
		}
		for _, b := range backends {
			weight, pods := ptr.Deref(b.Weight, 1), ready[client.ObjectKey{Namespace: route.Namespace, Name: string(b.Name)}]
			for _, p := range pods {
				requests := period.Seconds() * float64(podRate*e.Replicas*int(weight)) / float64(int(sum)*len(pods))
				e.routed[client.ObjectKey{Namespace: route.Namespace, Name: string(b.Name)}] += requests
				if f != nil && b.Name != framework.Name && 100*weight >= f.Weight*sum {
					p.faulty += requests
				} else {
					p.good += requests
				}
			}
		}
		if f != nil {
			if f.hadTraffic {
				f.End = time.Now()
			}
			f.hadTraffic = exposes(route)
		}
	}
	return nil
}

// serveGateway serves the gateway's metrics.
func (e *exporter) serveGateway(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	e.mutex.Lock()
	defer e.mutex.Unlock()
	for key, requests := range e.routed {
		_, _ = fmt.Fprintf(w, "%s{namespace=%q,service=%q} %.0f\n", framework.GatewayRequests().Total, key.Namespace, key.Name, requests)
	}
}

// readyPods returns the ready pods of each Service.
func (e *exporter) readyPods(all []discoveryv1.EndpointSlice) map[client.ObjectKey][]*exportedPod {
	ready := map[client.ObjectKey][]*exportedPod{}
	for _, slice := range all {
		service := client.ObjectKey{Namespace: slice.Namespace, Name: slice.Labels[discoveryv1.LabelServiceName]}
		for _, endpoint := range slice.Endpoints {
			if ref := endpoint.TargetRef; ref != nil && ptr.Deref(endpoint.Conditions.Ready, true) {
				ready[service] = append(ready[service], e.pod(client.ObjectKey{Namespace: slice.Namespace, Name: ref.Name}))
			}
		}
	}
	return ready
}

func (e *exporter) pod(key client.ObjectKey) *exportedPod {
	if e.pods[key] == nil {
		e.pods[key] = &exportedPod{born: time.Now()}
	}
	return e.pods[key]
}

// scrape returns the metrics of a pod, or the next portion of its history.
func (e *exporter) scrape(key client.ObjectKey) []byte {
	now := time.Now()
	e.mutex.Lock()
	defer e.mutex.Unlock()
	p := e.pod(key)
	if !p.past.IsZero() {
		return e.nextPortion(p, now)
	}
	p.add(p.good, usualErrors)
	if f := e.Faults[key.Namespace]; f != nil {
		if f.failures += p.add(p.faulty, faultyShare); f.failures >= evidentFailures && f.Evidence.IsZero() {
			f.Evidence = now
		}
	}
	p.good, p.faulty = 0, 0
	return p.appendText(nil, "\n")
}

// nextPortion returns samples of a pod's history, with their timestamps.
func (e *exporter) nextPortion(p *exportedPod, now time.Time) []byte {
	const lineLength = 96
	text := make([]byte, 0, lineLength*len(seriesNames)*int(historyPortion/e.Interval))
	p.past = now.Add(-now.Sub(p.past).Round(e.Interval)) // Keep in step with the scrapes.
	for end := p.past.Add(historyPortion); p.past.Before(end) && !p.past.After(now); p.past = p.past.Add(e.Interval) {
		p.add(podRate*e.Interval.Seconds(), usualErrors)
		text = p.appendText(text, fmt.Sprintf(" %d\n", p.past.UnixMilli()))
	}
	if p.past.After(now) {
		p.past, p.good = time.Time{}, 0
		e.Behind--
	}
	return text
}
