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
	if _, err := os.Stat(jars); err != nil { //nolint:gosec // the pod says which version it runs
		return "", fmt.Errorf("cannot find the jars of Cassandra %s, run `make cassandra ALL=1`: %w", version, err)
	}
	return jars, nil
}

// java prepares a JVM that starts cheaply. It lives for minutes, so its code is not worth a
// second compilation.
func java(jars string, args ...string) *exec.Cmd {
	flags := []string{
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-cp", filepath.Join(jars, "*"),
	}
	for _, of := range opened {
		flags = append(flags, "--add-opens", of+"=ALL-UNNAMED")
	}
	command := exec.Command("java", append(flags, args...)...) //nolint:gosec // the pod says how it runs
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return command
}

// opened are the packages of Java that Cassandra looks into.
var opened = []string{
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
	// It keeps a history in the user's home.
	return java(jars, append([]string{"-Duser.home=" + jars, "org.apache.cassandra.tools.NodeTool"}, args...)...).Run()
}

// frugal are the flags that let nine nodes share two cores.
var frugal = []string{
	"-Dcassandra.available_processors=1",
	// By default an idle node wakes up 500 times a second to read the clock.
	"-Dcassandra.approximate_time_precision_ms=100",
	// By default a third of the start goes into measuring 100,000 sample rows.
	"-Dcassandra.memtable_row_overhead_computation_step=100",
	// A node still waits for its neighbours before it serves clients.
	"-Dcassandra.skip_wait_for_gossip_to_settle=0",
	// Without this, a start waits a second or more to learn whether its address is taken. No pod's is.
	"-Dcassandra.allow_unsafe_join=true",
	// Tests kill processes and not the machine, so files need not reach the disk.
	"-Dcassandra.skip_sync=true",
	"-Dcassandra.shutdown_announce_in_ms=500",
	"-Dcassandra.superuser_setup_delay_ms=0",
	"-Dcassandra.disable_tcactive_openssl=true",
}

// command prepares the JVM of the node.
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
		// It measures sizes of objects; without it 4.1 does not start on Java 17.
		"-javaagent:" + jamm[0],
		"-Xms" + n.heap, "-Xmx" + n.heap, "-XX:+ExitOnOutOfMemoryError",
		"-Dcassandra.config=file://" + filepath.Join(conf, "cassandra.yaml"),
		"-Dcassandra-rackdc.properties=file://" + filepath.Join(conf, "cassandra-rackdc.properties"),
		"-Dcassandra.storagedir=" + filepath.Join(n.home(), "data"),
		"-Dlogback.configurationFile=" + filepath.Join(conf, "logback.xml"),
		"-Djdk.net.hosts.file=" + filepath.Join(conf, "hosts"), "-Djava.io.tmpdir=" + n.home(),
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
	} else {
		args = append(args, "-Dorg.apache.cassandra.disable_mbean_registration=true")
	}
	if own := filepath.Join(n.home(), "jvm.options"); exists(own) {
		args = append(args, "@"+own)
	}
	command := java(n.jars, slices.Concat(args, frugal, strings.Fields(n.options), []string{"org.apache.cassandra.service.CassandraDaemon"})...)
	command.Dir = n.home()
	if n.group != 0 {
		command.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(os.Getuid()), Gid: n.group, NoSetGroups: true}
	}
	return command, nil
}

func (n *node) archive() string   { return filepath.Join(n.jars, "classes.jsa") }
func (n *node) classList() string { return filepath.Join(n.home(), "classes.txt") }

// shareClasses archives the classes that the node has loaded, once for each version, so that later
// nodes need not parse them. They also start without an archive.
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
