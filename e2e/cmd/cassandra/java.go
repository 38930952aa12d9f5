//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// findJars returns the directory with the jars of a version.
func findJars(version string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("cannot find own binary: %w", err)
	}
	jars := filepath.Join(filepath.Dir(self), "cassandra", version)
	if _, err := os.Stat(jars); err != nil { //nolint:gosec // The pod spec is trusted test input.
		return "", fmt.Errorf("cannot find the jars of Cassandra %s, run `make cassandra ALL=1`: %w", version, err)
	}
	return jars, nil
}

// java returns a JVM command tuned for fast startup. The JVM runs only for minutes, so the optimizing
// compiler is disabled.
func java(jars string, args ...string) *exec.Cmd {
	flags := []string{
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-cp", filepath.Join(jars, "*"),
	}
	for _, pkg := range openedPackages {
		flags = append(flags, "--add-opens", pkg+"=ALL-UNNAMED")
	}
	command := exec.Command("java", append(flags, args...)...) //nolint:gosec // The pod spec is trusted test input.
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return command
}

// openedPackages lists the JDK packages that Cassandra accesses by reflection.
var openedPackages = []string{
	"java.base/java.lang", "java.base/java.lang.module", "java.base/java.lang.reflect", "java.base/java.lang.ref",
	"java.base/java.io", "java.base/java.math", "java.base/java.nio", "java.base/java.net", "java.base/java.util",
	"java.base/java.util.concurrent", "java.base/java.util.concurrent.atomic", "java.base/sun.nio.ch",
	"java.base/jdk.internal.loader", "java.base/jdk.internal.ref", "java.base/jdk.internal.reflect",
	"java.base/jdk.internal.math", "java.base/jdk.internal.module", "java.base/jdk.internal.util.jar",
	"java.base/jdk.internal.misc", "java.base/sun.security.ssl", "jdk.management/com.sun.management.internal",
	"java.management.rmi/com.sun.jmx.remote.internal.rmi", "java.rmi/sun.rmi.registry", "java.rmi/sun.rmi.server",
	"java.rmi/sun.rmi.transport", "java.rmi/sun.rmi.transport.tcp", "java.sql/java.sql",
}

func nodetool(version string, args []string) error {
	jars, err := findJars(version)
	if err != nil {
		return err
	}
	// nodetool writes a history file to user.home.
	return java(jars, append([]string{"-Duser.home=" + jars, "org.apache.cassandra.tools.NodeTool"}, args...)...).Run()
}

// remoteNodetool runs nodetool for the node with an address. JMX listens on the loopback address that all pods share,
// so each node publishes its own port.
func remoteNodetool(address string, args []string) error {
	port, err := os.ReadFile(jmxFile(os.Getenv("DATA"), address))
	if err != nil {
		return fmt.Errorf("cannot find the JMX port of %s: %w", address, err)
	}

	return nodetool(os.Getenv("VERSION"), append([]string{"--port", string(port)}, args...))
}

func jmxFile(ring, address string) string { return filepath.Join(ring, "jmx-"+address) }

// lowCPUFlags let nine nodes share two cores.
var lowCPUFlags = []string{
	"-Dcassandra.available_processors=1",
	// By default an idle node wakes up 500 times a second to read the clock.
	"-Dcassandra.approximate_time_precision_ms=100",
	// By default, measuring 100,000 sample rows takes a third of the startup time.
	"-Dcassandra.memtable_row_overhead_computation_step=100",
	// The node still waits for its peers before it serves clients.
	"-Dcassandra.skip_wait_for_gossip_to_settle=0",
	// Skip the address collision check, which takes a second or more. Pod addresses are unique.
	"-Dcassandra.allow_unsafe_join=true",
	// Tests kill processes and not the machine, so files need not reach the disk.
	"-Dcassandra.skip_sync=true",
	"-Dcassandra.shutdown_announce_in_ms=500",
	"-Dcassandra.superuser_setup_delay_ms=0",
	"-Dcassandra.disable_tcactive_openssl=true",
}

// command writes the node's configuration and returns its JVM command.
func (n *node) command() (*exec.Cmd, error) {
	conf, err := n.configure()
	if err != nil {
		return nil, err
	}
	jamm, err := filepath.Glob(filepath.Join(n.jars, "jamm-*.jar"))
	if err != nil || len(jamm) != 1 {
		return nil, fmt.Errorf("found %d jars of jamm in %s, want 1", len(jamm), n.jars)
	}
	args := []string{
		// jamm measures object sizes. Cassandra 4.1 needs it to start on Java 17.
		"-javaagent:" + jamm[0],
		"-Xms" + n.heap, "-Xmx" + n.heap, "-XX:+ExitOnOutOfMemoryError",
		"-Dcassandra.config=file://" + filepath.Join(conf, "cassandra.yaml"),
		"-Dcassandra-rackdc.properties=file://" + filepath.Join(conf, "cassandra-rackdc.properties"),
		"-Dcassandra.storagedir=" + filepath.Join(n.dir(), "data"),
		"-Dlogback.configurationFile=" + filepath.Join(conf, "logback.xml"),
		"-Djdk.net.hosts.file=" + filepath.Join(conf, "hosts"), "-Djava.io.tmpdir=" + n.dir(),
		"-Dcassandra-foreground=yes", "-Djava.security.manager=allow",
		"-Dio.netty.tryReflectionSetAccessible=true", "-Djdk.attach.allowAttachSelf=true",
	}
	if exists(n.archive()) {
		args = append(args, "-XX:SharedArchiveFile="+n.archive())
	} else {
		args = append(args, "-XX:DumpLoadedClassList="+n.classList())
	}
	if n.jmxPort != "" {
		args = append(args, "-Dcassandra.jmx.local.port="+n.jmxPort)
		if err := os.WriteFile(jmxFile(n.ring, n.ip), []byte(n.jmxPort), 0o600); err != nil {
			return nil, fmt.Errorf("cannot publish the JMX port: %w", err)
		}
	} else {
		args = append(args, "-Dorg.apache.cassandra.disable_mbean_registration=true")
	}
	if own := filepath.Join(n.dir(), "jvm.options"); exists(own) {
		args = append(args, "@"+own)
	}
	command := java(n.jars, slices.Concat(args, lowCPUFlags, strings.Fields(n.options), []string{"org.apache.cassandra.service.CassandraDaemon"})...)
	command.Dir = n.dir()
	if n.group != 0 {
		command.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(os.Getuid()), Gid: n.group, NoSetGroups: true}
	}
	return command, nil
}

func (n *node) archive() string   { return filepath.Join(n.jars, "classes.jsa") }
func (n *node) classList() string { return filepath.Join(n.dir(), "classes.txt") }

// shareClasses creates a class data sharing archive, once per version, so that later nodes start faster.
// The archive is optional, so errors are only logged.
func (n *node) shareClasses() {
	if exists(n.archive()) {
		return
	}
	part := n.archive() + "." + n.ip
	dump := java(n.jars, "-Xshare:dump", "-Xlog:disable", "-XX:SharedClassListFile="+n.classList(), "-XX:SharedArchiveFile="+part)
	err := dump.Run()
	if err == nil {
		err = os.Rename(part, n.archive())
	}
	if err != nil {
		fmt.Println("cannot archive the classes:", err)
	}
}
