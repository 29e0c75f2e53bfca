package main

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const recordsPerTransaction = 3

// Commits transactions at a fixed rate. The producers take turns, and each record goes to another partition.
func transact() map[string]any {
	interval := time.Second / time.Duration(*rate)
	skipped, count := int(leadIn/interval), int((leadIn+*duration)/interval)
	clients := make([]*kgo.Client, *producers)
	for i := range clients {
		clients[i] = kafkaProducer(kgo.TransactionalID(fmt.Sprint(*name, "-", i)))
		commitOne(clients[i], i) // finds the coordinator
	}

	samples := make([]float64, count)
	start := time.Now()
	var all sync.WaitGroup
	for first, client := range clients {
		all.Go(func() {
			for i := first; i < count; i += len(clients) {
				due := start.Add(time.Duration(i) * interval)
				time.Sleep(time.Until(due))
				commitOne(client, i)
				records.Add(recordsPerTransaction)
				samples[i] = float64(time.Since(due)) / 1e6
			}
		})
	}
	measure("")
	all.Wait()
	return percentiles(map[string][]float64{"ack": samples[skipped:]})
}

func commitOne(client *kgo.Client, number int) {
	check(client.BeginTransaction())
	var batch []*kgo.Record
	for i := range recordsPerTransaction {
		batch = append(batch, &kgo.Record{Partition: int32((number + i) % *partitions), Value: payload})
	}
	check(client.ProduceSync(ctx, batch...).FirstErr())
	check(client.EndTransaction(ctx, kgo.TryCommit))
}
