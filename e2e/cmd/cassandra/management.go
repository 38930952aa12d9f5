//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// serveManagement fakes the management API of cass-operator's images, which is not on Maven Central. Like the
// real API since 0.1.88, it starts Cassandra on request and never restarts it. If Cassandra exits, its PID file
// stays, and only the liveness probe checks whether that process exists. It returns after a signal.
func (n *node) serveManagement(signals <-chan os.Signal) error {
	listener, err := net.Listen("tcp", net.JoinHostPort(n.ip, "8080"))
	if err != nil {
		return fmt.Errorf("cannot serve the management API: %w", err)
	}
	ifUp := func(w http.ResponseWriter, _ *http.Request) {
		if !isListening(n.ip, cqlPort) {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}
	mux := http.NewServeMux()
	var hasPIDFile, hasExited atomic.Bool
	mux.HandleFunc("GET /api/v0/probes/liveness", func(w http.ResponseWriter, _ *http.Request) {
		if hasExited.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	mux.HandleFunc("GET /api/v0/probes/readiness", ifUp)
	mux.HandleFunc("GET /api/v0/probes/cluster", ifUp) // The real API also ignores nodes that are down.
	mux.HandleFunc("POST /api/v0/ops/seeds/reload", ifUp)
	var process sync.WaitGroup
	stop := make(chan os.Signal, 1)
	mux.HandleFunc("POST /api/v0/lifecycle/start", func(w http.ResponseWriter, _ *http.Request) {
		switch {
		case hasPIDFile.CompareAndSwap(false, true):
			process.Go(func() {
				fmt.Println("Cassandra has ended:", n.run(stop))
				hasExited.Store(true)
			})
			w.WriteHeader(http.StatusCreated)
		case isListening(n.ip, cqlPort):
			w.WriteHeader(http.StatusAccepted)
		default:
			w.WriteHeader(http.StatusNoContent)
		}
	})
	mux.HandleFunc("GET /api/v0/lifecycle/pid", func(w http.ResponseWriter, _ *http.Request) {
		if !hasPIDFile.Load() {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		_, _ = fmt.Fprint(w, os.Getpid())
	})
	mux.HandleFunc("GET /api/v0/metadata/endpoints", func(w http.ResponseWriter, _ *http.Request) {
		rows, err := n.gossip()
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"entity": rows})
	})
	n.handleKeyspaces(mux)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go func() { fmt.Println("the management API ended:", server.Serve(listener)) }()
	stop <- <-signals // In the operator's pods, a preStop hook drains the node.
	process.Wait()
	return nil
}

func (n *node) connect() (*gocql.Session, error) {
	config := gocql.NewCluster(n.ip)
	config.ProtoVersion, config.NumConns, config.DisableInitialHostLookup = 4, 1, true
	config.Metadata.CacheMode = gocql.Disabled
	session, err := config.CreateSession()
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the node: %w", err)
	}
	return session, nil
}

// gossip returns the node's view of the ring, with the keys of the management API.
func (n *node) gossip() ([]map[string]any, error) {
	session, err := n.connect()
	if err != nil {
		return nil, err
	}
	defer session.Close()
	return session.Query(`SELECT address AS "ENDPOINT_IP", address AS "RPC_ADDRESS", host_id AS "HOST_ID",
		dc AS "DC", rack AS "RACK", status_with_port AS "STATUS_WITH_PORT" FROM system_views.gossip_info`).Iter().SliceMap()
}
