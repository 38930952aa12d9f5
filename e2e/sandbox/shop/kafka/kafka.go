// Package kafka lets the shop consume a topic, in a group of the same name. It writes a [Result] for each
// message to a second topic, and only then commits the offset.
package kafka

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weir-dev/weir/e2e/sandbox/shop"
)

// Poison is the value of a message that crashes every consumer.
const Poison = "poison"

// maxBatch limits the messages that are processed at once.
const maxBatch = 1000

// ResultTopic returns the name of the topic for the results of another.
func ResultTopic(topic string) string { return topic + "-results" }

// Result says which pod processed a message, and how that went.
type Result struct {
	Partition    int32
	Offset       int64
	Version, Pod string
	OK           bool
}

// Consume implements [shop.Consumer]. After an error it does not leave the group, like a crashed process.
func Consume(ctx context.Context, cfg shop.Config, handle func() bool) error {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(cfg.Broker), kgo.ConsumeTopics(cfg.Topic), kgo.ConsumerGroup(cfg.Topic), kgo.DefaultProduceTopic(ResultTopic(cfg.Topic)),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		// Tests should not wait long for a rebalance.
		kgo.HeartbeatInterval(500*time.Millisecond), kgo.SessionTimeout(15*time.Second), kgo.FetchMaxWait(500*time.Millisecond),
		// A rebalance must end before any session, because kfake also expires the members that wait for it.
		kgo.RebalanceTimeout(10*time.Second),
	)
	if err != nil {
		return fmt.Errorf("cannot consume from %s: %w", cfg.Broker, err)
	}
	for ctx.Err() == nil {
		fetches := client.PollRecords(ctx, maxBatch)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			slog.Warn("cannot fetch", "error", err) // The client retries.
		}
		if err := process(context.WithoutCancel(ctx), client, cfg, fetches.Records(), handle); err != nil {
			return err
		}
		client.AllowRebalance()
	}
	client.Close()
	return nil
}

// process handles a batch of messages, writes their results and commits them.
func process(ctx context.Context, client *kgo.Client, cfg shop.Config, messages []*kgo.Record, handle func() bool) error {
	results := make([]*kgo.Record, len(messages))
	var handlers sync.WaitGroup
	for i, m := range messages {
		if string(m.Value) == Poison {
			return fmt.Errorf("cannot process offset %d of partition %d", m.Offset, m.Partition)
		}
		handlers.Go(func() {
			// Encoding these types cannot fail.
			value, _ := json.Marshal(Result{Partition: m.Partition, Offset: m.Offset, Version: cfg.Version, Pod: cfg.Pod, OK: handle()})
			results[i] = kgo.SliceRecord(value)
		})
	}
	handlers.Wait()
	if err := client.ProduceSync(ctx, results...).FirstErr(); err != nil {
		return fmt.Errorf("cannot write to %s: %w", ResultTopic(cfg.Topic), err)
	}
	if err := client.CommitRecords(ctx, messages...); err != nil {
		slog.Warn("cannot commit", "error", err) // A later commit covers the messages, or they are delivered again.
	}
	return nil
}
