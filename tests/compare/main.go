// The load generator of scripts/bench compare. It writes 100-byte records to one partition or stream.
//
//	compare kafka|kafka-fsync|nats|redis ADDRESS REPLICAS IN_FLIGHT SECONDS
//
// It prints the acknowledged records per second, and the median and p99 latency in milliseconds.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	ctx   = context.Background()
	value = make([]byte, 100)
	name  = fmt.Sprintf("bench-%d", os.Getpid())
)

// A target sends a number of records and waits for all acknowledgements; remove deletes its data.
type target struct {
	send   func(count int)
	remove func()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func kafkaTarget(address string, replicas int, configs map[string]*string) target {
	client := must(kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(name), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(50*time.Millisecond)))
	admin := kadm.NewClient(client)
	must(admin.CreateTopic(ctx, 1, int16(replicas), configs, name))
	return target{func(count int) {
		records := make([]*kgo.Record, count)
		for i := range records {
			records[i] = &kgo.Record{Value: value}
		}
		check(client.ProduceSync(ctx, records...).FirstErr())
	}, func() { must(admin.DeleteTopic(ctx, name)) }}
}

func natsTarget(address string, replicas int) target {
	streams := must(must(nats.Connect(address)).JetStream(nats.MaxWait(20 * time.Second)))
	must(streams.AddStream(&nats.StreamConfig{Name: name, Replicas: replicas, Storage: nats.FileStorage}))
	return target{func(count int) {
		futures := make([]nats.PubAckFuture, count)
		for i := range futures {
			futures[i] = must(streams.PublishAsync(name, value))
		}
		for _, future := range futures {
			select {
			case <-future.Ok():
			case err := <-future.Err():
				check(err)
			}
		}
	}, func() { check(streams.DeleteStream(name)) }}
}

func redisTarget(address string, replicas int) target {
	client := redis.NewClient(&redis.Options{Addr: address, PoolSize: 1})
	return target{func(count int) {
		pipeline := client.Pipeline()
		for range count {
			pipeline.Do(ctx, "XADD", name, "*", "v", value)
		}
		if replicas > 1 {
			pipeline.Do(ctx, "WAIT", replicas/2, 0) // a majority, counting the primary
		}
		must(pipeline.Exec(ctx))
	}, func() { check(client.Del(ctx, name).Err()) }}
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: compare kafka|kafka-fsync|nats|redis ADDRESS REPLICAS IN_FLIGHT SECONDS")
	}
	address, replicas, inFlight := os.Args[2], must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	duration := must(time.ParseDuration(os.Args[5] + "s"))
	var system target
	switch os.Args[1] {
	case "kafka":
		system = kafkaTarget(address, replicas, nil)
	case "kafka-fsync":
		system = kafkaTarget(address, replicas, map[string]*string{"flush.messages": kadm.StringPtr("1")})
	case "nats":
		system = natsTarget(address, replicas)
	case "redis":
		system = redisTarget(address, replicas)
	default:
		log.Fatal("unknown system ", os.Args[1])
	}
	system.send(inFlight) // waits for the leader election
	var latencies []time.Duration
	start := time.Now()
	for time.Since(start) < duration {
		sent := time.Now()
		system.send(inFlight)
		latencies = append(latencies, time.Since(sent))
	}
	rate := float64(len(latencies)*inFlight) / time.Since(start).Seconds()
	slices.Sort(latencies)
	fmt.Println(rate, latencies[len(latencies)/2].Seconds()*1e3, latencies[len(latencies)*99/100].Seconds()*1e3)
	system.remove()
}
