// Command cassandra runs one real Cassandra node as a pod of the sandbox: an image
// for `sandbox up --image weir.dev/cassandra=PROGRAM`.
//
// The tag of the image is the version. Its jars are in ../cassandra/VERSION beside
// this program; `make cassandra` fetches them. The environment of the container says the rest:
//
//	DATA         directory shared by the nodes of one ring; each has DATACENTER/POD below it
//	DATACENTER   name of the datacenter, "dc1" if absent
//	RACK         name of the rack, "rack1" if absent
//	HEAP         of the JVM, "320M" if absent
//	CONFIG       lines for cassandra.yaml, which win over those of this program
//	JVM_OPTIONS  flags for the JVM, separated by spaces
//	GROUP        number of the group that the node runs as, by which nftables can tell its
//	             connections from those of others
//	JMX_PORT     port on 127.0.0.1 for nodetool; if absent, the node has no JMX
//
// Two files in a node's directory make it differ from others with the same template. It does not
// start while the file "wait" exists, and "jvm.options" has further flags for its JVM.
//
// A pod returns with another address, so no list of seeds would last. Each node
// writes its own to a file, and takes those of the others that answer as seeds.
//
// With the arguments `nodetool VERSION ARGS...` it runs that version's nodetool instead.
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
	if len(os.Args) > 2 && os.Args[1] == "nodetool" {
		err = nodetool(os.Args[2], os.Args[3:])
	} else {
		err = run(os.Getenv)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "cannot run Cassandra:", err)
		os.Exit(1)
	}
}

// run the node until it ends, or is told to.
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

// run Cassandra until it ends, or a signal arrives.
func (n *node) run(signals <-chan os.Signal) error {
	for exists(filepath.Join(n.home(), "wait")) {
		select {
		case <-time.After(200 * time.Millisecond):
		case <-signals:
			return nil
		}
	}
	// The first node is the seed of all others, which wait for it.
	release, err := n.turn()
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
				return nil // It was told to.
			}
			return err
		case <-signals:
			// Cassandra drains itself when it is told to end.
			if err := command.Process.Signal(syscall.SIGTERM); err != nil {
				return fmt.Errorf("cannot end java: %w", err)
			}
		case <-joined.C:
			if answers(n.ip, cqlPort) {
				n.shareClasses()
				release()
				joined.Stop()
			}
		}
	}
}

const (
	cqlPort       = "9042"
	internodePort = "7000"
)

// node is what the environment says about this one.
type node struct {
	ip, name, version, datacenter, rack, heap string
	config, options, jmxPort                  string
	group                                     uint32
	ring, jars                                string // directories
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
	if n.jars, err = findJars(n.version); err != nil {
		return nil, err
	}
	return n, os.MkdirAll(n.home(), 0o750)
}

func (n *node) home() string { return filepath.Join(n.ring, n.datacenter, n.name) }

// turn makes one node the first if none answers, and has the others wait until that is up: when a
// ring starts, and when all of it was down. Else all would begin rings of their own.
func (n *node) turn() (release func(), err error) {
	if seeds, err := n.others(); err != nil || len(seeds) > 0 {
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
	seeds, err := n.others()
	if err != nil || len(seeds) > 0 {
		release()
	}
	return release, err
}

// others are the addresses of the nodes that answer now.
func (n *node) others() ([]string, error) {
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
		if ip := string(address); ip != n.ip && answers(ip, internodePort) {
			found = append(found, ip)
		}
	}
	return found, nil
}

// seeds are the nodes that answer now, or this one if none does.
func (n *node) seeds() (string, error) {
	found, err := n.others()
	if err != nil {
		return "", err
	}
	if len(found) == 0 {
		found = []string{n.ip}
	}
	return strings.Join(found, ","), os.WriteFile(filepath.Join(n.home(), "address"), []byte(n.ip), 0o600)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// answers tells whether something listens.
func answers(ip, port string) bool {
	connection, err := net.DialTimeout("tcp", net.JoinHostPort(ip, port), time.Second)
	if err != nil {
		return false
	}
	_ = connection.Close()
	return true
}
