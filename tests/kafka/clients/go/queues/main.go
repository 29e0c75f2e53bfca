// queues MODE ADDRESSES TOPIC [FLAG...]: the franz-go worker of tests/queues/clients_test.py (mode "work"), and the
// loads of tests/queues/bench.py, which print their results as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	ctx   = context.Background()
	topic string
	group = flag.String("group", "", "the share group; by default, the topic's name")
)

type result map[string]float64

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(os.Args[2], ",")...), kgo.DefaultProduceTopic(topic))...))
}

type worker struct {
	*kgo.Client
	failed atomic.Bool
}

func newWorker(options ...kgo.Opt) *worker {
	w := &worker{}
	w.Client = connect(append(options, kgo.ConsumeTopics(topic), kgo.ShareGroup(*group),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if results.Error() != nil {
				w.failed.Store(true)
			}
		}))...)
	return w
}

// confirm reports whether all acknowledgements since its last call have succeeded.
func (w *worker) confirm() bool {
	err := w.FlushAcks(ctx)
	return !w.failed.Swap(false) && err == nil
}

func work() result {
	w := newWorker()
	for {
		var lines strings.Builder
		for _, record := range w.PollFetches(ctx).Records() {
			job, verdict := string(record.Value), kgo.AckAccept
			if strings.HasPrefix(job, "flaky") && record.DeliveryCount() == 1 {
				record.Ack(kgo.AckRelease)
				continue
			}
			if strings.HasPrefix(job, "bad") {
				verdict = kgo.AckReject
			}
			fmt.Println("finishing", job)
			record.Ack(verdict)
			fmt.Fprintln(&lines, "finished", job)
		}
		if w.confirm() {
			fmt.Print(lines.String())
		}
	}
}

func main() {
	topic = os.Args[3]
	*group = topic
	check(flag.CommandLine.Parse(os.Args[4:]))
	modes := map[string]func() result{"work": work, "fill": fill, "configure": configure, "rate": rate, "churn": churn, "latency": latency, "commits": commits}
	check(json.NewEncoder(os.Stdout).Encode(modes[os.Args[1]]()))
}
