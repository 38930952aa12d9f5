//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// handleKeyspaces adds the calls with which k8ssandra-operator replicates the system keyspaces.
func (n *node) handleKeyspaces(mux *http.ServeMux) {
	handle := func(pattern string, answer func(*gocql.Session, *http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			var body any
			session, err := n.connect()
			if err == nil {
				defer session.Close()
				body, err = answer(session, r)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			_ = json.NewEncoder(w).Encode(body)
		})
	}
	const ofKeyspace = " FROM system_schema.keyspaces WHERE keyspace_name = ?"
	handle("GET /api/v0/ops/keyspace", func(s *gocql.Session, r *http.Request) (any, error) {
		names := make([]string, 1)
		return names, s.Query("SELECT keyspace_name"+ofKeyspace, r.FormValue("keyspaceName")).Scan(&names[0])
	})
	handle("GET /api/v0/ops/keyspace/replication", func(s *gocql.Session, r *http.Request) (any, error) {
		replication := &map[string]string{}
		return replication, s.Query("SELECT replication"+ofKeyspace, r.FormValue("keyspaceName")).Scan(replication)
	})
	handle("POST /api/v0/ops/keyspace/alter", alterKeyspace)
	handle("GET /api/v1/ops/node/schema/versions", schemaVersions)
}

func alterKeyspace(s *gocql.Session, r *http.Request) (any, error) {
	var request struct {
		Keyspace    string              `json:"keyspace_name"`
		Datacenters []map[string]string `json:"replication_settings"`
	}
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		return nil, fmt.Errorf("cannot read the request: %w", err)
	}
	settings := []string{"'class': 'NetworkTopologyStrategy'"}
	for _, d := range request.Datacenters {
		settings = append(settings, fmt.Sprintf("'%s': %s", d["dc_name"], d["replication_factor"]))
	}
	return "OK", s.Query(fmt.Sprintf("ALTER KEYSPACE %s WITH replication = {%s}", request.Keyspace, strings.Join(settings, ", "))).Exec()
}

// schemaVersions returns the addresses of the nodes by their schema version.
func schemaVersions(s *gocql.Session, _ *http.Request) (any, error) {
	var address, version string
	versions, rows := map[string][]string{}, s.Query(`SELECT address, "schema" FROM system_views.gossip_info`).Iter()
	for rows.Scan(&address, &version) {
		versions[version] = append(versions[version], address)
	}
	return versions, rows.Close()
}
