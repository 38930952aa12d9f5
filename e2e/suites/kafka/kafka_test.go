// Package kafka releases consumers of a real Kafka broker. "make test-kafka" fetches its jars.
package kafka

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/consumers"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

const (
	version = "4.1.2"
	// address is the broker's listener in server.properties.
	address = "127.0.0.1:9092"
)

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "kafka", framework.Options{}))
}

func TestReleases(t *testing.T) {
	startBroker(t)
	t.Run("Promote", func(t *testing.T) {
		t.Parallel()
		consumers.Start(environment.NewFixture(t, "promote"), address).PromotesGoodVersion()
	})
	t.Run("Rollback", func(t *testing.T) {
		t.Parallel()
		consumers.Start(environment.NewFixture(t, "rollback"), address).RollsBackBadVersion()
	})
}

// startBroker formats the broker's storage, starts it in the sandbox, and waits until it serves.
func startBroker(t *testing.T) {
	t.Helper()
	jars, err := framework.Binary(filepath.Join("kafka", version))
	if err != nil {
		t.Fatalf("Kafka %s is missing: fetch it with 'make kafka'", version)
	}
	properties, err := filepath.Abs("server.properties")
	framework.Must(t, err)
	java := func(args ...string) []string {
		return append([]string{"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(jars, "*")}, args...)
	}
	format := exec.CommandContext(t.Context(), "java", java("kafka.tools.StorageTool", "format", "--cluster-id=d2Vpci1zYW5kYm94LTAwMQ", "--config", properties)...)
	format.Dir = environment.Dir
	if out, err := format.CombinedOutput(); err != nil {
		t.Fatalf("cannot format the storage: %v: %s", err, out)
	}
	broker := control.Process{Name: "kafka", Path: format.Path, Args: java("kafka.Kafka", properties), Dir: environment.Dir, Component: true}
	framework.Must(t, control.NewClient(environment.Dir).Start(t.Context(), broker))
	framework.Eventually(t, framework.DefaultTimeout, "the broker to start", func(ctx context.Context) error {
		log, err := environment.Run(ctx, "logs", broker.Name)
		if err != nil || strings.Contains(log, "Kafka Server started") {
			return err
		}
		return fmt.Errorf("its log is:\n%s", log)
	})
}
