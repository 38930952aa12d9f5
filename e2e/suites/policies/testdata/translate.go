// Translate reads Envoy Gateway's resources as YAML, and prints the proxy routes that it makes of them as JSON.
package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"os"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/envoyproxy/gateway/api/v1alpha1"
	"github.com/envoyproxy/gateway/internal/gatewayapi"
	"github.com/envoyproxy/gateway/internal/gatewayapi/resource"
	"github.com/envoyproxy/gateway/internal/ir"
	"github.com/envoyproxy/gateway/internal/logging"
)

func main() {
	input, err := io.ReadAll(os.Stdin)
	must(err)
	resources := resource.NewResources()
	must(yaml.Unmarshal(input, resources))
	translator := gatewayapi.Translator{
		GatewayClassName:        gatewayv1.ObjectName(resources.GatewayClass.Name),
		GatewayControllerName:   v1alpha1.GatewayControllerName,
		Logger:                  logging.DefaultLogger(os.Stderr, v1alpha1.LogLevelError),
		EndpointRoutingDisabled: true,
	}
	result, err := translator.Translate(context.Background(), resources)
	must(err)
	var routes []*ir.HTTPRoute
	for _, proxy := range result.XdsIR {
		for _, listener := range proxy.HTTP {
			routes = append(routes, listener.Routes...)
		}
	}
	must(json.NewEncoder(os.Stdout).Encode(routes))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
