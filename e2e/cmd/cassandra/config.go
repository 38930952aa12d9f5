//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// configure writes the node's configuration and returns its directory.
func (n *node) configure() (string, error) {
	seeds, err := n.seeds()
	if err != nil {
		return "", err
	}
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("cannot read the host name: %w", err)
	}
	conf := filepath.Join(n.dir(), "conf")
	if err := os.MkdirAll(conf, 0o750); err != nil {
		return "", fmt.Errorf("cannot make the directory of the configuration: %w", err)
	}
	yaml := strings.NewReplacer("$IP", n.ip, "$SEEDS", seeds).Replace(settings)
	if !strings.HasPrefix(n.version, "4.") {
		yaml += quickHints
	}
	for name, text := range map[string]string{
		"cassandra.yaml":              yaml + n.config + "\n",
		"cassandra-rackdc.properties": "dc=" + n.datacenter + "\nrack=" + n.rack + "\n",
		"logback.xml":                 logback,
		"hosts":                       "127.0.0.1 localhost " + host + "\n", // The sandbox has no DNS.
	} {
		if err := os.WriteFile(filepath.Join(conf, name), []byte(text), 0o600); err != nil {
			return "", fmt.Errorf("cannot write the configuration: %w", err)
		}
	}
	return conf, nil
}

// settings is the base cassandra.yaml. It uses the option names of 4.0, which later versions still
// accept. If an option appears twice, the last value wins.
const settings = `cluster_name: weir
num_tokens: 4
auto_bootstrap: false
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: GossipingPropertyFileSnitch
commitlog_sync: periodic
commitlog_sync_period_in_ms: 10000
commitlog_segment_size_in_mb: 8
memtable_heap_space_in_mb: 48
memtable_offheap_space_in_mb: 48
hints_flush_period_in_ms: 1000
concurrent_reads: 4
concurrent_writes: 4
native_transport_max_threads: 8
listen_address: $IP
rpc_address: $IP
start_native_transport: true
seed_provider:
- class_name: org.apache.cassandra.locator.SimpleSeedProvider
  parameters: [{seeds: "$SEEDS"}]
`

// quickHints makes a node close each hint file immediately. Every 10 seconds, Cassandra sends the closed
// files and closes the open ones, so this saves one round. It is unsuitable for 4.x, which would write
// hundreds of files per second.
const quickHints = "max_hints_file_size_in_mb: 0\n"

const logback = `<configuration>
  <appender name="OUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{HH:mm:ss.SSS} %-5level %logger{0} %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="OUT"/></root>
</configuration>
`
