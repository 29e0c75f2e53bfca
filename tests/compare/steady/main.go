// The load generator of scripts/bench iops. It writes 5,000 records of 1 KiB per second to the partitions of a new topic in turn.
//
//	steady ADDRESS PARTITIONS REPLICAS WARM_UP_SECONDS SECONDS
//
// After the warm-up it prints the seconds from the topic's creation until every partition had taken a record. At the end it
// prints the median and p99 time from a record's submission to its acknowledgement, in milliseconds.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const rate = 5000

var (
	ctx   = context.Background()
	value = make([]byte, 1024)
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

// Submits records at the fixed rate, however slowly they are acknowledged, and returns their latencies.
func write(client *kgo.Client, partitions, records int) []time.Duration {
	latencies := make([]time.Duration, records)
	start := time.Now()
	for i := range records {
		time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / rate).Truncate(time.Millisecond)))
		sent := time.Now()
		client.Produce(ctx, &kgo.Record{Value: value, Partition: int32(i % partitions)}, func(_ *kgo.Record, err error) {
			latencies[i] = must(time.Since(sent), err)
		})
	}
	must(0, client.Flush(ctx))
	return latencies
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: steady ADDRESS PARTITIONS REPLICAS WARM_UP_SECONDS SECONDS")
	}
	number := func(i int) int { return must(strconv.Atoi(os.Args[i])) }
	partitions, topic := number(2), fmt.Sprintf("steady-%d", os.Getpid())
	client := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(5*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.MaxBufferedRecords(1_000_000)))
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(120_000)
	start := time.Now()
	must(admin.CreateTopic(ctx, int32(partitions), int16(number(3)), nil, topic))
	write(client, partitions, partitions)
	created := time.Since(start)
	write(client, partitions, number(4)*rate)
	fmt.Println(created.Seconds())
	latencies := write(client, partitions, number(5)*rate)
	slices.Sort(latencies)
	fmt.Println(latencies[len(latencies)/2].Seconds()*1000, latencies[len(latencies)*99/100].Seconds()*1000)
}
