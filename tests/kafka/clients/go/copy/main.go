// Copies a topic exactly once with franz-go or Sarama: copy CLIENT ADDRESS FROM TO. ../../README.md says how.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func copyWithFranz(addresses []string, from, to string) {
	session := must(kgo.NewGroupTransactSession(kgo.SeedBrokers(addresses...), kgo.TransactionalID(to), kgo.DefaultProduceTopic(to),
		kgo.ConsumerGroup(to), kgo.ConsumeTopics(from), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(6*time.Second)))
	background := context.Background()
	for round := 0; ; round++ {
		records := session.PollRecords(background, 10).Records()
		check(session.Begin())
		var copies []*kgo.Record
		for _, record := range records {
			copies = append(copies, kgo.KeySliceRecord(record.Value, record.Value))
		}
		check(session.ProduceSync(background, copies...).FirstErr())
		// After an abort, the session reads the records again.
		must(session.End(background, kgo.TransactionEndTry(round%5 != 4)))
	}
}

type saramaCopier struct {
	producer sarama.SyncProducer
	to       string
	turn     chan bool
}

func (saramaCopier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaCopier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (copier saramaCopier) send(value []byte) {
	check(copier.producer.BeginTxn())
	_, _, err := copier.producer.SendMessage(&sarama.ProducerMessage{Topic: copier.to, Key: sarama.ByteEncoder(value), Value: sarama.ByteEncoder(value)})
	check(err)
}

func (copier saramaCopier) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		copier.turn <- true
		if message.Offset%10 == 0 {
			copier.send([]byte("aborted"))
			check(copier.producer.AbortTxn())
		}
		copier.send(message.Value)
		check(copier.producer.AddMessageToTxn(message, copier.to, nil))
		check(copier.producer.CommitTxn())
		<-copier.turn
	}
	return nil
}

func copyWithSarama(addresses []string, from, to string) {
	config := sarama.NewConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Transaction.ID = to
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.Group.Session.Timeout = 6 * time.Second
	config.Consumer.Group.Heartbeat.Interval = time.Second
	copier := saramaCopier{must(sarama.NewSyncProducer(addresses, config)), to, make(chan bool, 1)}
	group := must(sarama.NewConsumerGroup(addresses, to, config))
	for {
		check(group.Consume(context.Background(), []string{from}, copier))
	}
}

func main() {
	copiers := map[string]func([]string, string, string){"franz-go": copyWithFranz, "sarama": copyWithSarama}
	copiers[os.Args[1]](strings.Split(os.Args[2], ","), os.Args[3], os.Args[4])
}
