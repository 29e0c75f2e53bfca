package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	longPartitions = 300
	longRate       = 1000 // records of 1,000 bytes per second
	windowSeconds  = 10
)

// The latency of a record counts from the time when it was due.
func writeSteadily(producer *kgo.Client, seconds int) []time.Duration {
	latencies, value, start := make([]time.Duration, seconds*longRate), make([]byte, 1000), time.Now()
	for i := range latencies {
		due := start.Add(time.Duration(i) * time.Second / longRate)
		time.Sleep(time.Until(due))
		producer.Produce(ctx, &kgo.Record{Topic: "long", Partition: int32(i % longPartitions), Value: value}, func(_ *kgo.Record, err error) {
			latencies[i] = must(time.Since(due), err)
		})
	}
	check(producer.Flush(ctx))
	return latencies
}

// Each minute, a new consumer reads all retained records, and follows the topic for the rest of 20 seconds.
func catchUpRepeatedly() {
	for ; ; time.Sleep(40 * time.Second) {
		consumer, records := client(kgo.ConsumeTopics("long")), 0
		limited, cancel := context.WithTimeout(ctx, 20*time.Second)
		for limited.Err() == nil {
			records += consumer.PollFetches(limited).NumRecords()
		}
		cancel()
		consumer.Close()
		if records == 0 {
			check(errors.New("the consumer got no record"))
		}
	}
}

// The floor: how long the disk itself makes a synced write wait.
func longestBareSync() (longest time.Duration) {
	file, page := must(os.CreateTemp(*directory, "floor")), make([]byte, 4096)
	for end := time.Now().Add(*length); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		began := time.Now()
		must(file.WriteAt(page, 0))
		check(file.Sync())
		longest = max(longest, time.Since(began))
	}
	check(file.Close())
	return longest
}

func printPercentiles(name string, latencies []time.Duration) {
	slices.Sort(latencies)
	at := func(permille int) float64 { return milliseconds(latencies[(len(latencies)-1)*permille/1000]) }
	fmt.Printf("%s\t%f %f %f\n", name, at(500), at(999), at(1000))
}

func long() {
	create("long", longPartitions, "segment.ms=45000", "retention.ms=120000")
	producer := client(kgo.ProducerLinger(5 * time.Millisecond))
	write(producer, "long", longPartitions, 1000)
	go catchUpRepeatedly()
	writeSteadily(producer, int(warmUp.Seconds()))
	floor := make(chan time.Duration)
	go func() { floor <- longestBareSync() }()
	latencies := writeSteadily(producer, int(length.Seconds()))
	for window := range slices.Chunk(latencies, windowSeconds*longRate) {
		printPercentiles("window", window)
	}
	fmt.Printf("the longest bare sync meanwhile\t%f\n", milliseconds(<-floor))
	printPercentiles("all", latencies)
}
