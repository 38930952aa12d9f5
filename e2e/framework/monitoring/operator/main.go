// Command operator prints the configuration that the Prometheus Operator generates for the
// ServiceMonitors and PodMonitors on standard input. If that also has a Prometheus, only the monitors that
// it selects count. It is a separate module, because the Operator does not compile with the Prometheus
// version used elsewhere.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/prometheus-operator/prometheus-operator/pkg/assets"
	"github.com/prometheus-operator/prometheus-operator/pkg/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"
)

func main() {
	if err := run(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// monitors holds the monitors by namespace/name, as the Operator expects.
type monitors struct {
	services map[string]*monitoringv1.ServiceMonitor
	pods     map[string]*monitoringv1.PodMonitor
	// server selects among them.
	server *monitoringv1.Prometheus
}

func run(in io.Reader, out io.Writer) error {
	found, err := read(in)
	if err != nil {
		return err
	}
	server := found.server
	if server == nil {
		server = &monitoringv1.Prometheus{ObjectMeta: metav1.ObjectMeta{Namespace: "monitoring", Name: "k8s"}}
	} else if err := found.keepSelected(context.Background()); err != nil {
		return fmt.Errorf("cannot select the monitors: %w", err)
	}
	// Match kube-prometheus-stack, but discover by EndpointSlices, because the cluster may have no Endpoints.
	server.Spec.ServiceDiscoveryRole = ptr.To(monitoringv1.EndpointSliceRole)
	generator, err := prometheus.NewConfigGenerator(nil, server, prometheus.WithEndpointSliceSupport())
	if err != nil {
		return fmt.Errorf("cannot prepare the configuration: %w", err)
	}
	config, err := generator.GenerateServerConfiguration(
		server, found.services, found.pods, nil, nil, assets.NewTestStoreBuilder(), nil, nil, nil, nil)
	if err != nil {
		return fmt.Errorf("cannot write the configuration: %w", err)
	}
	_, err = out.Write(config)
	return err
}

// read decodes monitors from a stream of YAML documents.
func read(in io.Reader) (monitors, error) {
	found := monitors{services: map[string]*monitoringv1.ServiceMonitor{}, pods: map[string]*monitoringv1.PodMonitor{}}
	decoder := utilyaml.NewYAMLOrJSONDecoder(in, 4096)
	for {
		var kind metav1.TypeMeta
		var raw map[string]any
		err := decoder.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return found, fmt.Errorf("cannot read the monitors: %w", err)
		}
		document, err := yaml.Marshal(raw)
		if err != nil {
			return found, fmt.Errorf("cannot read the monitors: %w", err)
		}
		if err := yaml.Unmarshal(document, &kind); err != nil {
			return found, fmt.Errorf("cannot read the kind of a monitor: %w", err)
		}
		if err := found.add(kind.Kind, document); err != nil {
			return found, err
		}
	}
}

func (m *monitors) add(kind string, document []byte) error {
	var object metav1.Object
	switch kind {
	case monitoringv1.ServiceMonitorsKind:
		object = &monitoringv1.ServiceMonitor{}
	case monitoringv1.PodMonitorsKind:
		object = &monitoringv1.PodMonitor{}
	case monitoringv1.PrometheusesKind:
		m.server = &monitoringv1.Prometheus{}
		object = m.server
	default:
		return fmt.Errorf("kind %q: give only ServiceMonitors, PodMonitors and a Prometheus", kind)
	}
	if err := yaml.UnmarshalStrict(document, object); err != nil {
		return fmt.Errorf("cannot read a %s: %w", kind, err)
	}
	key := object.GetNamespace() + "/" + object.GetName()
	switch object := object.(type) {
	case *monitoringv1.ServiceMonitor:
		m.services[key] = object
	case *monitoringv1.PodMonitor:
		m.pods[key] = object
	}
	return nil
}
