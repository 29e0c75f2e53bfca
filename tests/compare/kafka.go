package main

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The default of the Java client and of librdkafka.
const javaFetchWait = 500 * time.Millisecond

// cairn or Apache Kafka. By default, franz-go uses acks=all and idempotence.
type kafkaSystem struct {
	producers []*kgo.Client
	sent      *atomic.Int64
	admin     *kadm.Client
}

func kafkaClient(options ...kgo.Opt) *kgo.Client {
	// Short pauses, so that a failover measures the servers.
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*addresses, ",")...), kgo.MetadataMinAge(retryPause),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }))...))
}

func kafkaProducer(options ...kgo.Opt) *kgo.Client {
	codec := kgo.NoCompression()
	if *lz4 {
		codec = kgo.Lz4Compression()
	}
	return kafkaClient(append(options, kgo.DefaultProduceTopic(*name), kgo.ProducerLinger(*linger), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codec), kgo.UnknownTopicRetries(-1))...)
}

func connectKafka() system {
	clients := make([]*kgo.Client, *producers)
	for i := range clients {
		clients[i] = kafkaProducer()
	}
	return kafkaSystem{clients, new(atomic.Int64), kadm.NewClient(clients[0])}
}

func (k kafkaSystem) create() error {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil || len(brokers) < replicas {
		return fmt.Errorf("%d brokers: %v", len(brokers), err)
	}
	configs := map[string]*string{"min.insync.replicas": kadm.StringPtr("2")}
	if *protocol == "kafka-fsync" {
		configs["flush.messages"] = kadm.StringPtr("1")
	}
	if _, err = k.admin.CreateTopic(ctx, int32(*partitions), replicas, configs, *name); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	topics, err := k.admin.ListTopics(ctx, *name)
	for partition := range int32(*partitions) {
		if len(topics[*name].Partitions[partition].ISR) < replicas {
			return fmt.Errorf("partition %d is not in sync: %v", partition, err)
		}
	}
	return nil
}

func (k kafkaSystem) remove() { must(k.admin.DeleteTopic(ctx, *name)) }

func (k kafkaSystem) leader() string {
	metadata := must(k.admin.Metadata(ctx, *name))
	for _, broker := range metadata.Brokers {
		if broker.NodeID == metadata.Topics[*name].Partitions[0].Leader {
			return fmt.Sprintf("%s:%d", broker.Host, broker.Port)
		}
	}
	return ""
}

func (k kafkaSystem) send(partition int, value []byte, acknowledged func()) {
	producer := k.producers[int(k.sent.Add(1))%len(k.producers)]
	producer.Produce(ctx, &kgo.Record{Partition: int32(partition), Value: value}, func(_ *kgo.Record, err error) {
		check(err)
		acknowledged()
	})
}

func (k kafkaSystem) consume(fromStart bool, received func([]byte)) func() {
	offset := kgo.NewOffset().AtEnd()
	if fromStart {
		offset = offset.AtStart()
	}
	client := kafkaClient(kgo.ConsumeTopics(*name), kgo.ConsumeResetOffset(offset), kgo.FetchMaxWait(javaFetchWait))
	go func() {
		for fetches := client.PollFetches(ctx); !fetches.IsClientClosed(); fetches = client.PollFetches(ctx) {
			fetches.EachRecord(func(record *kgo.Record) { received(record.Value) })
		}
	}()
	return func() { go client.Close() }
}
