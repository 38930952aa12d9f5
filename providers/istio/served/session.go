package served

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/structpb"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/weir-dev/weir/metrics/safe"
)

const (
	routesType = "type.googleapis.com/envoy.config.route.v3.RouteConfiguration"
	// connectTimeout bounds one attempt to connect.
	connectTimeout = 5 * time.Second
	// The client pings an idle stream after pingAfter and waits pingTimeout for the reply. istiod allows
	// these keepalives, and its own agents send them.
	pingAfter, pingTimeout = 30 * time.Second, 10 * time.Second
	// answerTimeout bounds the wait after subscribing. istiod always responds, even if it has no routes.
	answerTimeout = 15 * time.Second
	// maxResponse is the size limit of a response, in bytes.
	maxResponse = 64 << 20
)

// errSilent means that istiod keeps the stream open but does not respond.
var errSilent = errors.New("no answer on the stream")

type stream = discoveryv3.AggregatedDiscoveryService_StreamAggregatedResourcesClient

// session runs one stream and calls onResponse for each response. It returns an error if the stream
// breaks, and nil when no subscriptions are left.
func (c *Client) session(ctx context.Context, onResponse func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := c.options.connect()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // Close fails only if already closed.
	ctx, err = c.options.identify(ctx)
	if err != nil {
		return err
	}
	s, err := discoveryv3.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
	if err != nil {
		return fmt.Errorf("cannot open a stream: %w", err)
	}
	responses, broken := make(chan *discoveryv3.DiscoveryResponse), make(chan error, 1)
	safe.Go(func() { broken <- safe.Call(func() error { return receive(s, responses) }) })
	return c.exchange(s, responses, broken, onResponse)
}

// receive forwards responses until the stream ends.
func receive(s stream, responses chan<- *discoveryv3.DiscoveryResponse) error {
	for {
		r, err := s.Recv()
		if err != nil {
			return fmt.Errorf("the stream ended: %w", err)
		}
		select {
		case responses <- r:
		case <-s.Context().Done():
			return fmt.Errorf("the stream ended: %w", s.Context().Err())
		}
	}
}

// exchange keeps the stream's subscriptions up to date and caches the responses.
func (c *Client) exchange(s stream, responses <-chan *discoveryv3.DiscoveryResponse, broken <-chan error, onResponse func()) error {
	forget := time.NewTicker(forgetInterval)
	defer forget.Stop()
	asked := &subscriber{stream: s, node: c.options.node()}
	var oldest time.Time
	for {
		names := c.current(oldest)
		if len(names) == 0 {
			return nil
		}
		if err := asked.send(names); err != nil {
			return err
		}
		select {
		case err := <-broken:
			return err
		case <-asked.silence:
			return errSilent
		case <-c.wanted:
			time.Sleep(batchDelay) // Collect more names. This also delays responses.
		case now := <-forget.C:
			oldest = now.Add(-forgetAfter)
		case r := <-responses:
			configs, err := decode(r)
			if err != nil {
				return err
			}
			onResponse()
			c.store(configs)
			// The next request acknowledges r.
			asked.version, asked.nonce, asked.due, asked.silence = r.GetVersionInfo(), r.GetNonce(), true, nil
		}
	}
}

// subscriber sends subscriptions and acknowledgments.
type subscriber struct {
	stream stream
	node   *corev3.Node
	names  []string
	// version and nonce identify the last response, and due is true until it is acknowledged. istiod
	// ignores a request with an older nonce.
	version, nonce string
	due            bool
	// silence fires when a response is overdue.
	silence <-chan time.Time
}

// send sends all names if they have changed or an acknowledgment is due.
func (s *subscriber) send(names []string) error {
	if !s.due && slices.Equal(s.names, names) {
		return nil
	}
	err := s.stream.Send(&discoveryv3.DiscoveryRequest{
		Node: s.node, TypeUrl: routesType, ResourceNames: names, VersionInfo: s.version, ResponseNonce: s.nonce,
	})
	if err != nil {
		return fmt.Errorf("cannot ask on the stream: %w", err)
	}
	if s.silence == nil && !sets.New(s.names...).HasAll(names...) {
		s.silence = time.After(answerTimeout)
	}
	s.node, s.names, s.due = nil, names, false // Only the first request includes the node.
	return nil
}

// decode returns the route configurations in r by name.
func decode(r *discoveryv3.DiscoveryResponse) (map[string]served, error) {
	if r.GetTypeUrl() != routesType {
		return nil, fmt.Errorf("asked for routes and got %q", r.GetTypeUrl())
	}
	out := make(map[string]served, len(r.GetResources()))
	for _, resource := range r.GetResources() {
		config := &routev3.RouteConfiguration{}
		if err := resource.UnmarshalTo(config); err != nil {
			return nil, fmt.Errorf("cannot read a route configuration: %w", err)
		}
		out[config.GetName()] = read(config)
	}
	return out, nil
}

// connect returns a connection that dials on first use.
func (o Options) connect() (*grpc.ClientConn, error) {
	transport := insecure.NewCredentials()
	if o.CA != "" {
		text, err := os.ReadFile(o.CA)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("ConfigMap istio-ca-root-cert is not mounted at %s: istiod creates it only in the namespaces that "+
				"meshConfig.discoverySelectors select, so label namespace %s to match, or copy the ConfigMap there", o.CA, o.Namespace)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the certificates of istiod's CA: %w", err)
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no certificates", o.CA)
		}
		transport = credentials.NewTLS(o.tlsConfig(roots))
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(transport),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: connectTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: pingTimeout}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponse)),
		grpc.WithDisableServiceConfig(),
	}
	target := "dns:///" + o.Address
	if o.Dial != nil {
		target = "passthrough:///" + o.Address
		options = append(options, grpc.WithContextDialer(o.Dial))
	}
	conn, err := grpc.NewClient(target, options...)
	if err != nil {
		return nil, fmt.Errorf("cannot make a client for %s: %w", o.Address, err)
	}
	return conn, nil
}

// identify adds the current token to ctx. It refuses to do so without TLS.
func (o Options) identify(ctx context.Context) (context.Context, error) {
	if o.Token == "" {
		return ctx, nil
	}
	if o.CA == "" {
		return nil, errors.New("a token goes to an istiod only whose certificate can be checked")
	}
	token, err := os.ReadFile(o.Token)
	if err != nil {
		return nil, fmt.Errorf("cannot read the token for istiod: %w", err)
	}
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+strings.TrimSpace(string(token))), nil
}

// node returns the client's identity, a sidecar in Weir's namespace. It matches no pod, so labels do not
// affect what istiod serves.
func (o Options) node() *corev3.Node {
	text := structpb.NewStringValue
	return &corev3.Node{
		Id: fmt.Sprintf("sidecar~127.0.0.1~weir.%s~%[1]s.svc.%s", o.Namespace, o.Domain),
		Metadata: &structpb.Struct{Fields: map[string]*structpb.Value{
			"NAMESPACE": text(o.Namespace), "CLUSTER_ID": text("Kubernetes"),
		}},
	}
}
