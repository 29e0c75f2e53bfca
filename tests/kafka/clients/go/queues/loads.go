package main

import (
	"flag"
	"fmt"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	seconds    = flag.Float64("seconds", 5, "duration of the measurement")
	records    = flag.Int64("records", 1<<62, "size of the backlog")
	partitions = flag.Int("partitions", 1, "of a new topic")
	workers    = flag.Int("workers", 1, "share consumers")
	batch      = flag.Int("batch", 1, "records in each fetch")
	jobTime    = flag.Duration("job", 0, "how long a worker takes for each fetch")
	confirms   = flag.Bool("confirm", false, "wait for each acknowledgement, and count repeated jobs")
)

func quantileMs(times []time.Duration, share float64) float64 {
	slices.Sort(times)
	return times[int(float64(len(times))*share)].Seconds() * 1000
}

func fill() result {
	client := connect(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16384),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.UnknownTopicRetries(-1))
	must(kadm.NewClient(client).CreateTopic(ctx, int32(*partitions), 3, nil, topic))
	value := make([]byte, 100)
	for range *records {
		client.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) { check(err) })
	}
	check(client.Flush(ctx))
	return nil
}

func configure() result {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: *group,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}
	check(kerr.ErrorForCode(must(request.RequestWith(ctx, connect())).Resources[0].ErrorCode))
	return nil
}

func newLoadWorker() *worker {
	// By default, franz-go waits up to 5 s before it looks for a new leader. Java waits 100 ms.
	return newWorker(kgo.ShareMaxRecords(int32(*batch)), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(500*time.Millisecond),
		// With the default of 50 MiB, a fetch from a backlog costs Kafka far more, however few records it takes.
		kgo.FetchMaxBytes(int32(64<<10+*batch*512)), kgo.MetadataMinAge(100*time.Millisecond))
}

// rate begins to measure when every worker has had a job.
func rate() result {
	configure()
	var jobs, working, repeated atomic.Int64
	var accepted sync.Map
	for range *workers {
		go func() {
			w, begin := newLoadWorker(), sync.OnceFunc(func() { working.Add(1) })
			for {
				// The next poll accepts them.
				polled := w.PollFetches(ctx).Records()
				if len(polled) > 0 {
					begin()
				}
				jobs.Add(int64(len(polled)))
				time.Sleep(*jobTime)
				for i := 0; *confirms && i < len(polled); i++ {
					place := [2]int64{int64(polled[i].Partition), polled[i].Offset}
					if _, again := accepted.Load(place); again {
						repeated.Add(1)
					}
					if polled[i].Ack(kgo.AckAccept); w.confirm() {
						accepted.Store(place, true)
					}
				}
			}
		}()
	}
	for began := time.Now(); working.Load() < int64(*workers) && jobs.Load() < *records; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			log.Fatalf("only %d workers get jobs", working.Load())
		}
	}
	fmt.Println("measuring")
	first, began := jobs.Load(), time.Now()
	seen, seenAt, pause := first, began, time.Duration(0)
	for time.Since(began).Seconds() < *seconds && seen < *records {
		time.Sleep(10 * time.Millisecond)
		pause = max(pause, time.Since(seenAt))
		if now := jobs.Load(); now > seen {
			seen, seenAt = now, time.Now()
		}
	}
	return result{"rate": float64(seen-first) / time.Since(began).Seconds(), "pause_s": pause.Seconds(), "repeated": float64(repeated.Load())}
}

// churn releases every second job again and again, until it is killed.
func churn() result {
	configure()
	for range *workers {
		go func() {
			for w := newLoadWorker(); ; {
				for _, record := range w.PollFetches(ctx).Records() {
					if record.Offset%2 == 0 {
						record.Ack(kgo.AckRelease)
					}
				}
			}
		}()
	}
	select {}
}

func latency() result {
	configure()
	arrivals := make(chan time.Time, 1)
	go func() {
		// A waiting fetch holds back the acknowledgements, which travel with the next one.
		for w := newLoadWorker(); ; {
			for range w.PollFetches(ctx).Records() {
				arrivals <- time.Now()
			}
		}
	}()
	producer := connect(kgo.ProducerLinger(0))
	check(producer.ProduceSync(ctx, kgo.StringRecord("first")).FirstErr())
	<-arrivals
	var produces, deliveries []time.Duration
	for began := time.Now(); time.Since(began).Seconds() < *seconds; {
		time.Sleep(15 * time.Millisecond)
		sent := time.Now()
		check(producer.ProduceSync(ctx, kgo.StringRecord("job")).FirstErr())
		stored := time.Now()
		produces, deliveries = append(produces, stored.Sub(sent)), append(deliveries, (<-arrivals).Sub(stored))
	}
	return result{"produce_ms": quantileMs(produces, 0.5), "delivery_ms": quantileMs(deliveries, 0.5)}
}

// commits measures the p99 of offset commits to many coordinators, and of transaction commits.
func commits() result {
	const groups = 32
	client := connect(kgo.TransactionalID(*group), kgo.ProducerLinger(0))
	admin, offsets := kadm.NewClient(client), kadm.Offsets{}
	offsets.AddOffset(topic, 0, 0, -1)
	var ofOffsets, ofTransactions []time.Duration
	for round, began := 0, time.Now(); round <= groups || time.Since(began).Seconds() < *seconds; round++ {
		sent := time.Now()
		check(admin.CommitAllOffsets(ctx, fmt.Sprint("reader-", round%groups), offsets))
		ofOffsets = append(ofOffsets, time.Since(sent))
		check(client.BeginTransaction())
		check(client.ProduceSync(ctx, kgo.StringRecord("result")).FirstErr())
		sent = time.Now()
		check(client.EndTransaction(ctx, kgo.TryCommit))
		ofTransactions = append(ofTransactions, time.Since(sent))
	}
	// The first rounds find the coordinators.
	return result{"offset": quantileMs(ofOffsets[groups:], 0.99), "transaction": quantileMs(ofTransactions[groups:], 0.99)}
}
