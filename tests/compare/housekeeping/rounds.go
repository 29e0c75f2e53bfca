package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func printMedian(name string, times int, operation func(turn int)) {
	durations := make([]time.Duration, times)
	for turn := range durations {
		began := time.Now()
		operation(turn)
		durations[turn] = time.Since(began)
	}
	slices.Sort(durations)
	fmt.Printf("%s\t%f\n", name, milliseconds(durations[times/2]))
}

func rounds() {
	const count, times = 48, 15
	producer := client()
	create("one", 1)
	create("wide", count)
	printMedian("one record", times, func(int) { write(producer, "one", 1, 100) })
	printMedian("100 kB to each of 48 partitions", times, func(int) { write(producer, "wide", count, 100_000) })
	printMedian("an offset commit", times, func(turn int) {
		var offsets kadm.Offsets
		offsets.AddOffset("one", 0, int64(turn), -1)
		check(admin.CommitAllOffsets(ctx, "readers", offsets))
	})
	session := must(kgo.NewGroupTransactSession(options(kgo.TransactionalID("teller"), kgo.ConsumerGroup("tellers"), kgo.ConsumeTopics("one"))...))
	printMedian("a transaction with an offset", times, func(int) {
		check(session.PollRecords(ctx, 1).Err())
		check(session.Begin())
		write(session.Client(), "wide", 1, 100)
		if !must(session.End(ctx, kgo.TryCommit)) {
			check(errors.New("the transaction was aborted"))
		}
	})
	printMedian("a new topic of 48 partitions, until its first records", 5, func(turn int) {
		topic := fmt.Sprint("new-", turn)
		create(topic, count)
		write(producer, topic, count, 100)
	})
}
