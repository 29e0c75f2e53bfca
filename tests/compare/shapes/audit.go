package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// audit writes to the partitions in turn until its input ends, and then reads them.
// It fails unless each record was acknowledged, and is stored once.
func audit() {
	writing, stop := context.WithCancel(ctx)
	go func() { must(io.Copy(io.Discard, os.Stdin)); stop() }()
	var ack latencies
	producer, sent := client(kgo.RecordDeliveryTimeout(2*time.Minute)), 0
	for start := time.Now(); writing.Err() == nil; time.Sleep(time.Millisecond) {
		for due := int(time.Since(start).Seconds() * float64(*rate)); sent < due; sent++ {
			at := time.Now()
			r := &kgo.Record{Partition: int32(sent % *partitions), Key: binary.BigEndian.AppendUint64(nil, uint64(sent)), Value: make([]byte, *size)}
			producer.Produce(ctx, r, func(_ *kgo.Record, err error) { check(err); ack.add(time.Since(at)) })
		}
	}
	limited, cancel := context.WithTimeout(ctx, *length)
	defer cancel()
	check(producer.Flush(limited))
	consumer, seen := client(kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())), map[string]bool{}
	for len(seen) < sent {
		check(limited.Err())
		consumer.PollFetches(limited).EachRecord(func(r *kgo.Record) {
			if seen[string(r.Key)] {
				check(fmt.Errorf("offset %d of partition %d repeats a record", r.Offset, r.Partition))
			}
			if r.Key != nil { // those of `touch` have none
				seen[string(r.Key)] = true
			}
		})
	}
	fmt.Print(ack.take("ack"), "records=", sent, "\n")
}
