// Grpcserver is a gRPC server with go-grpc-middleware's Prometheus provider at its default settings.
// It serves shop.Shop/Buy and health checks at port 8080, and metrics at port 9090.
package main

import (
	"cmp"
	"context"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	grpcprom "github.com/grpc-ecosystem/go-grpc-middleware/providers/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

func main() {
	share, err := strconv.ParseFloat(cmp.Or(os.Getenv("SHARE"), "1"), 64)
	if err != nil {
		log.Fatalf("SHARE must be a number from 0 to 1: %v", err)
	}
	s := shop{fault: os.Getenv("FAULT"), share: share}

	metrics := grpcprom.NewServerMetrics()
	prometheus.MustRegister(metrics)
	server := grpc.NewServer(grpc.UnaryInterceptor(metrics.UnaryServerInterceptor()), grpc.StreamInterceptor(metrics.StreamServerInterceptor()))
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "shop.Shop", Methods: []grpc.MethodDesc{{MethodName: "Buy", Handler: s.handle}}}, nil)
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	metrics.InitializeMetrics(server)

	host := cmp.Or(os.Getenv("POD_IP"), "127.0.0.1")
	exporter := &http.Server{Addr: net.JoinHostPort(host, "9090"), Handler: promhttp.Handler(), ReadHeaderTimeout: time.Minute}
	go func() { log.Fatal(exporter.ListenAndServe()) }()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "8080"))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(server.Serve(listener))
}

// A shop has a fault in a share of its calls.
type shop struct {
	fault string
	share float64
}

// handle does for Buy what generated code would do.
//
//nolint:revive // grpc.MethodHandler takes the context second.
func (s shop) handle(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
	var request emptypb.Empty
	if err := decode(&request); err != nil {
		return nil, err
	}
	return intercept(ctx, &request, &grpc.UnaryServerInfo{FullMethod: "/shop.Shop/Buy"}, s.buy)
}

//nolint:gosec // Faults need no secure random numbers.
func (s shop) buy(ctx context.Context, _ any) (any, error) {
	if rand.Float64() < s.share {
		switch s.fault {
		case "fail":
			return nil, status.Error(codes.Internal, "no such column")
		case "refuse":
			return nil, status.Error(codes.NotFound, "no such product")
		case "hang":
			time.Sleep(time.Hour)
		case "wait":
			<-ctx.Done()
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
	time.Sleep(10*time.Millisecond + rand.N(20*time.Millisecond))
	return &emptypb.Empty{}, nil
}
