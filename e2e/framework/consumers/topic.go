package consumers

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/e2e/sandbox/shop/kafka"
)

const (
	// Partitions is the number of partitions, and of consumers.
	Partitions = 4
	// Each partition gets batchSize messages every batchInterval, for at most maxDuration.
	batchSize     = 50
	batchInterval = 200 * time.Millisecond
	maxDuration   = 15 * time.Minute
)

// topic sends messages and collects their results. The topic and its group are named after the namespace.
type topic struct {
	name   string
	client *kgo.Client
	admin  *kadm.Client

	mutex   sync.Mutex
	results []kafka.Result
}

func newTopic(f *framework.Fixture, broker string) *topic {
	f.T.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.Dialer(control.NewClient(f.Dir).DialContext),
		kgo.DefaultProduceTopic(f.Namespace), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(time.Second))
	f.Must(err)
	f.T.Cleanup(client.Close)
	t := &topic{name: f.Namespace, client: client, admin: kadm.NewClient(client)}
	for name, partitions := range map[string]int32{t.name: Partitions, kafka.ResultTopic(t.name): 1} {
		_, err := t.admin.CreateTopic(f.T.Context(), partitions, 1, nil, name)
		f.Must(err)
	}
	client.AddConsumeTopics(kafka.ResultTopic(t.name))
	background(f, t.collect)
	return t
}

// background calls step repeatedly until stop is called, the test ends or maxDuration has passed. stop lets
// the current call finish.
func background(f *framework.Fixture, step func(context.Context) error) (stop func()) {
	ctx := f.T.Context()
	running, cancel := context.WithTimeout(ctx, maxDuration)
	var loop sync.WaitGroup
	loop.Go(func() {
		for tick := time.Tick(batchInterval); running.Err() == nil; <-tick {
			if err := step(ctx); err != nil && ctx.Err() == nil {
				f.T.Error(err)
				return
			}
		}
	})
	stop = func() {
		cancel()
		loop.Wait()
	}
	f.T.Cleanup(stop)
	return stop
}

// produce sends a batch to every partition.
func (t *topic) produce(ctx context.Context) error {
	messages := make([]*kgo.Record, Partitions*batchSize)
	for i := range messages {
		messages[i] = &kgo.Record{Partition: int32(i % Partitions), Value: []byte("order")}
	}
	return t.client.ProduceSync(ctx, messages...).FirstErr()
}

// collect waits for more results.
func (t *topic) collect(ctx context.Context) error {
	fetches := t.client.PollFetches(ctx)
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for record := range fetches.RecordsAll() {
		var r kafka.Result
		if err := json.Unmarshal(record.Value, &r); err != nil {
			return err
		}
		t.results = append(t.results, r)
	}
	return fetches.Err()
}

// collected returns the results so far, oldest first.
func (t *topic) collected() []kafka.Result {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return slices.Clip(t.results)
}

// offsets returns how many messages the broker has, and how many of them the group has committed.
func (t *topic) offsets(ctx context.Context) (sent, committed int64, err error) {
	commits, err := t.admin.FetchOffsets(ctx, t.name)
	if err != nil {
		return 0, 0, err
	}
	commits.Each(func(o kadm.OffsetResponse) { committed += max(o.At, 0) })
	ends, err := t.admin.ListEndOffsets(ctx, t.name)
	if err != nil {
		return 0, 0, err
	}
	ends.Each(func(o kadm.ListedOffset) { sent += o.Offset })
	return sent, committed, ends.Error()
}

// ServeHTTP reports the group's lag under kafka_exporter's name for it.
func (t *topic) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	sent, committed, err := t.offsets(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = fmt.Fprintf(w, "kafka_consumergroup_lag{consumergroup=%q} %d\n", t.name, sent-committed)
}
