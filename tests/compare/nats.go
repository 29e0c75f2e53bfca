package main

import (
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// NATS JetStream, with one stream for each partition.
type natsSystem struct {
	client  jetstream.JetStream
	streams []string
	pending []chan publication
}

type publication struct {
	future       jetstream.PubAckFuture
	acknowledged func()
}

func connectNats() system {
	connection := must(nats.Connect(*addresses, nats.RetryOnFailedConnect(true), nats.ReconnectWait(retryPause), nats.MaxReconnects(-1)))
	n := &natsSystem{client: must(jetstream.New(connection, jetstream.WithPublishAsyncMaxPending(2*inFlight), jetstream.WithPublishAsyncTimeout(*ackTimeout)))}
	for partition := range *partitions {
		queue := make(chan publication, inFlight)
		n.streams, n.pending = append(n.streams, fmt.Sprintf("%s-%d", *name, partition)), append(n.pending, queue)
		go func() {
			for sent := range queue {
				select {
				case <-sent.future.Ok():
					sent.acknowledged()
				case <-sent.future.Err():
					n.retry(partition, sent.future.Msg().Data, sent.acknowledged)
				}
			}
		}()
	}
	return n
}

func (n *natsSystem) create() error {
	for _, stream := range n.streams {
		created, err := n.client.CreateStream(ctx, jetstream.StreamConfig{Name: stream, Replicas: replicas, Storage: jetstream.FileStorage})
		if err != nil {
			return err
		}
		info, err := created.Info(ctx)
		if err != nil {
			return err
		}
		for _, replica := range info.Cluster.Replicas {
			if !replica.Current {
				return fmt.Errorf("%s is not in sync", replica.Name)
			}
		}
	}
	return nil
}

func (n *natsSystem) remove() {
	for _, stream := range n.streams {
		// A busy stream answers late.
		for err := n.client.DeleteStream(ctx, stream); err != nil && !errors.Is(err, jetstream.ErrStreamNotFound); err = n.client.DeleteStream(ctx, stream) {
			log.Print(err)
			time.Sleep(retryPause)
		}
	}
}

// The servers are named by their ports.
func (n *natsSystem) leader() string {
	return "127.0.0.1:" + must(n.client.Stream(ctx, n.streams[0])).CachedInfo().Cluster.Leader
}

func (n *natsSystem) retry(partition int, value []byte, acknowledged func()) {
	time.AfterFunc(retryPause, func() { n.send(partition, value, acknowledged) })
}

func (n *natsSystem) send(partition int, value []byte, acknowledged func()) {
	if future, err := n.client.PublishAsync(n.streams[partition], value); err != nil {
		n.retry(partition, value, acknowledged)
	} else {
		n.pending[partition] <- publication{future, acknowledged}
	}
}

func (n *natsSystem) consume(fromStart bool, received func([]byte)) func() {
	config := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverNewPolicy, InactiveThreshold: 5 * time.Second}
	if fromStart {
		config.DeliverPolicy = jetstream.DeliverAllPolicy
	}
	var running []jetstream.ConsumeContext
	for _, stream := range n.streams {
		consumer := must(n.client.OrderedConsumer(ctx, stream, config))
		running = append(running, must(consumer.Consume(func(message jetstream.Msg) { received(message.Data()) }, jetstream.PullMaxMessages(2000))))
	}
	return func() {
		for _, consumer := range running {
			consumer.Stop()
		}
	}
}
