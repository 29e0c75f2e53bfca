// The load generator of scripts/bench housekeeping. It prints each result as a name, a tab and numbers.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	address    = flag.String("addr", "", "a server")
	directory  = flag.String("dir", "", "that contains the servers' data")
	replicas   = flag.Int("replicas", 1, "of each partition")
	partitions = flag.Int("partitions", 1000, "of the topic that needs housekeeping")
	gigabytes  = flag.Int("gigabytes", 20, "that expire at once")
	length     = flag.Duration("for", 20*time.Minute, "of the long run")
	warmUp     = flag.Duration("warm", 5*time.Minute, "before the long run")
	ctx        = context.Background()
	admin      *kadm.Client
)

func main() {
	flag.Parse()
	mode := map[string]func(){"waits": waits, "large": large, "full": full, "rounds": rounds, "long": long}[flag.Arg(0)]
	if mode == nil {
		check(errors.New("usage: housekeeping [FLAG...] waits|large|full|rounds|long"))
	}
	admin = kadm.NewClient(client())
	admin.SetTimeoutMillis(120_000)
	mode()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T { check(err); return value }

func options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(*address), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(20 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.MaxBufferedRecords(1_000_000)}, more...)
}

func client(more ...kgo.Opt) *kgo.Client { return must(kgo.NewClient(options(more...)...)) }

func milliseconds(duration time.Duration) float64 { return duration.Seconds() * 1000 }

// Each setting is NAME=VALUE.
func create(topic string, count int, settings ...string) {
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	must(admin.CreateTopic(ctx, int32(count), int16(*replicas), configs, topic))
}

func alter(topic, name, value string) {
	check(must(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic))[0].Err)
}

// Writes one record to each of the first partitions, and waits for them.
func write(producer *kgo.Client, topic string, count, size int) {
	value, records := make([]byte, size), make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i), Value: value}
	}
	check(producer.ProduceSync(ctx, records...).FirstErr())
}
