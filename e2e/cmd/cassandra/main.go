//go:build linux

// Command cassandra runs a real Cassandra node as a sandbox pod. Register it as an image with `sandbox
// up --image weir.dev/cassandra=PROGRAM`.
//
// The image tag selects the version. `make cassandra` downloads its jars to cassandra/VERSION in this
// program's directory. These environment variables configure the node:
//
//	DATA         directory shared by the nodes of one ring; each has DATACENTER/POD below it
//	DATACENTER   name of the datacenter, "dc1" if absent
//	RACK         name of the rack, "rack1" if absent
//	HEAP         JVM heap size, "320M" if absent
//	CONFIG       lines for cassandra.yaml that override the defaults
//	JVM_OPTIONS  flags for the JVM, separated by spaces
//	GROUP        group ID to run as, so that nftables can match the node's connections
//	JMX_PORT     port on 127.0.0.1 for nodetool; if absent, the node has no JMX
//	LIFETIME     how long Cassandra serves before it is killed, such as "2m"; if absent, it is not
//
// Two files in a node's directory let a test change that node alone. The node does not start while
// "wait" exists, and "jvm.options" holds extra JVM flags.
//
// A recreated pod gets a new address, so a fixed seed list would not work. Instead, each node writes its
// address to a file and uses the other reachable nodes as seeds.
//
// With the arguments `nodetool VERSION ARGS...` it runs that version's nodetool instead. In a pod, the arguments
// `nodetool --host ADDRESS ARGS...` do that for the node with this address, which needs DATA.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	var err error
	switch isNodetool := len(os.Args) > 3 && os.Args[1] == "nodetool"; {
	case isNodetool && os.Args[2] == "--host":
		err = remoteNodetool(os.Args[3], os.Args[4:])
	case isNodetool:
		err = nodetool(os.Args[2], os.Args[3:])
	default:
		err = run(os.Getenv)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "cannot run Cassandra:", err)
		os.Exit(1)
	}
}

// run runs the node until it exits or receives a signal.
func run(getenv func(string) string) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	n, err := newNode(getenv)
	if err != nil {
		return err
	}
	if getenv("MGMT_API_EXPLICIT_START") == "true" { // cass-operator sets it.
		return n.serveManagement(signals)
	}
	return n.run(signals)
}

// run runs Cassandra until it exits, and stops it when a signal arrives.
func (n *node) run(signals <-chan os.Signal) error {
	for exists(filepath.Join(n.dir(), "wait")) {
		select {
		case <-time.After(200 * time.Millisecond):
		case <-signals:
			return nil
		}
	}
	// The first node is the seed of all others, which wait for it.
	release, err := n.lockFirstStart()
	if err != nil {
		return err
	}
	defer release()
	command, err := n.command()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return fmt.Errorf("cannot start java: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	joined := time.NewTicker(500 * time.Millisecond)
	defer joined.Stop()
	for {
		select {
		case err := <-ended:
			if stopped := (&exec.ExitError{}); errors.As(err, &stopped) && stopped.ExitCode() == 143 {
				return nil // The JVM exited on SIGTERM.
			}
			return err
		case <-signals:
			// Cassandra drains itself on SIGTERM.
			if err := command.Process.Signal(syscall.SIGTERM); err != nil {
				return fmt.Errorf("cannot end java: %w", err)
			}
		case <-joined.C:
			if isListening(n.ip, cqlPort) {
				n.shareClasses()
				release()
				joined.Stop()
				if n.lifetime > 0 {
					time.AfterFunc(n.lifetime, func() { _ = command.Process.Kill() })
				}
			}
		}
	}
}

const (
	cqlPort       = "9042"
	internodePort = "7000"
)

// node holds the node's settings from the environment.
type node struct {
	ip, name, version, datacenter, rack, heap string
	config, options, jmxPort                  string
	group                                     uint32
	ring, jars                                string // directories
	// lifetime is how long Cassandra serves before it is killed, or zero.
	lifetime time.Duration
}

func newNode(getenv func(string) string) (*node, error) {
	n := &node{
		ip: getenv("POD_IP"), name: getenv("POD_NAME"), version: getenv("VERSION"),
		datacenter: cmp.Or(getenv("DATACENTER"), "dc1"), rack: cmp.Or(getenv("RACK"), "rack1"),
		heap: cmp.Or(getenv("HEAP"), "320M"), config: getenv("CONFIG"), options: getenv("JVM_OPTIONS"), ring: getenv("DATA"),
		jmxPort: getenv("JMX_PORT"),
	}
	if n.ip == "" || n.version == "" || n.ring == "" {
		return nil, errors.New("set POD_IP, POD_NAME, VERSION (the tag of the image) and DATA")
	}
	if group := getenv("GROUP"); group != "" {
		id, err := strconv.ParseUint(group, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("GROUP: %w", err)
		}
		n.group = uint32(id)
	}
	var err error
	if n.lifetime, err = time.ParseDuration(cmp.Or(getenv("LIFETIME"), "0s")); err != nil {
		return nil, fmt.Errorf("LIFETIME: %w", err)
	}
	if n.jars, err = findJars(n.version); err != nil {
		return nil, err
	}
	return n, os.MkdirAll(n.dir(), 0o750)
}

func (n *node) dir() string { return filepath.Join(n.ring, n.datacenter, n.name) }

// lockFirstStart lets only one node start if no peer is reachable. The other nodes block until that node
// calls release. Without the lock, each node would form its own ring.
func (n *node) lockFirstStart() (release func(), err error) {
	if seeds, err := n.peers(); err != nil || len(seeds) > 0 {
		return func() {}, err
	}
	lock, err := os.OpenFile(filepath.Join(n.ring, "first"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot open the lock of the ring: %w", err)
	}
	release = func() { _ = lock.Close() }
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return nil, fmt.Errorf("cannot lock the ring: %w", err)
	}
	seeds, err := n.peers()
	if err != nil || len(seeds) > 0 {
		release()
	}
	return release, err
}

// peers returns the addresses of the other reachable nodes.
func (n *node) peers() ([]string, error) {
	files, err := filepath.Glob(filepath.Join(n.ring, "*", "*", "address"))
	if err != nil {
		return nil, fmt.Errorf("cannot list the nodes: %w", err)
	}
	var found []string
	for _, file := range files {
		address, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("cannot read the address of a node: %w", err)
		}
		if ip := string(address); ip != n.ip && isListening(ip, internodePort) {
			found = append(found, ip)
		}
	}
	return found, nil
}

// seeds publishes the node's address and returns its seeds: the reachable peers, or else the node itself.
func (n *node) seeds() (string, error) {
	found, err := n.peers()
	if err != nil {
		return "", err
	}
	if len(found) == 0 {
		found = []string{n.ip}
	}
	return strings.Join(found, ","), os.WriteFile(filepath.Join(n.dir(), "address"), []byte(n.ip), 0o600)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func isListening(ip, port string) bool {
	connection, err := net.DialTimeout("tcp", net.JoinHostPort(ip, port), time.Second)
	if err != nil {
		return false
	}
	_ = connection.Close()
	return true
}
