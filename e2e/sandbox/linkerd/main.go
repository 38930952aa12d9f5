// Command sandbox-linkerd is Linkerd's destination controller, which streams a Service's traffic split
// and endpoints to proxies.
//
// This is the upstream code from April 2020. Later versions derive the same weights from a
// ServiceProfile's dstOverrides. Unlike them, this version reads Endpoints instead of EndpointSlices,
// and also reads TrafficSplits.
package main

import (
	"os"

	"github.com/linkerd/linkerd2/controller/cmd/destination"
)

func main() { destination.Main(os.Args[1:]) }
