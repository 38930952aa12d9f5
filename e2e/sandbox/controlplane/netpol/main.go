// Command netpol enforces NetworkPolicies on the node that it runs on. It is kube-router's policy
// controller without the rest of kube-router, and needs iptables and ipset in its PATH.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/cloudnativelabs/kube-router/v2/pkg/controllers/netpol"
	"github.com/cloudnativelabs/kube-router/v2/pkg/healthcheck"
	"github.com/cloudnativelabs/kube-router/v2/pkg/options"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

func main() {
	config := options.NewKubeRouterConfig()
	config.EnableIPv4 = true
	flag.StringVar(&config.Kubeconfig, "kubeconfig", "", "path of the kubeconfig")
	flag.StringVar(&config.HostnameOverride, "node", "", "name of the Node")
	services := flag.String("service-cidr", "", "range of the Services' addresses")
	flag.Parse()
	config.ClusterIPCIDRs = []string{*services}
	if err := run(config); err != nil {
		log.Fatal(err)
	}
}

// run returns only if the controller cannot start.
func run(config *options.KubeRouterConfig) error {
	rest, err := clientcmd.BuildConfigFromFlags("", config.Kubeconfig)
	if err != nil {
		return fmt.Errorf("cannot read --kubeconfig: %w", err)
	}
	client, err := kubernetes.NewForConfig(rest)
	if err != nil {
		return fmt.Errorf("cannot make a client: %w", err)
	}
	// The controller reads the Node's address only once.
	err = wait.PollUntilContextTimeout(context.Background(), 200*time.Millisecond, 5*time.Minute, true, func(ctx context.Context) (bool, error) {
		node, err := client.CoreV1().Nodes().Get(ctx, config.HostnameOverride, metav1.GetOptions{})
		return err == nil && len(node.Status.Addresses) > 0, nil
	})
	if err != nil {
		return fmt.Errorf("cannot find the address of node %s: %w", config.HostnameOverride, err)
	}
	iptables, ipsets, err := netpol.NewIPTablesHandlers(config)
	if err != nil {
		return err
	}
	shared := informers.NewSharedInformerFactory(client, 0)
	var (
		pods       = shared.Core().V1().Pods().Informer()
		namespaces = shared.Core().V1().Namespaces().Informer()
		policies   = shared.Networking().V1().NetworkPolicies().Informer()
	)
	controller, err := netpol.NewNetworkPolicyController(client, config, pods, policies, namespaces, &sync.Mutex{}, iptables, ipsets)
	if err != nil {
		return err
	}
	for informer, handler := range map[cache.SharedIndexInformer]cache.ResourceEventHandler{
		pods:       controller.PodEventHandler,
		namespaces: controller.NamespaceEventHandler,
		policies:   controller.NetworkPolicyEventHandler,
	} {
		if _, err := informer.AddEventHandler(handler); err != nil {
			return fmt.Errorf("cannot watch: %w", err)
		}
	}
	shared.Start(wait.NeverStop)
	shared.WaitForCacheSync(wait.NeverStop)

	// Drain the heartbeats, because the controller blocks on sending one before each sync.
	heartbeats := make(chan *healthcheck.ControllerHeartbeat)
	var group sync.WaitGroup
	group.Add(1)
	go controller.Run(heartbeats, wait.NeverStop, &group)
	for {
		<-heartbeats
	}
}
