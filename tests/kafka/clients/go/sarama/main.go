// Sarama; ../../README.md says what it does.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// The client of SCRAM, which Sarama leaves to its users.
type scramClient struct {
	hash         scram.HashGeneratorFcn
	conversation *scram.ClientConversation
}

func (client *scramClient) Begin(user, password, authorisation string) error {
	proof, err := client.hash.NewClient(user, password, authorisation)
	if err == nil {
		client.conversation = proof.NewConversation()
	}
	return err
}
func (client *scramClient) Step(challenge string) (string, error) {
	return client.conversation.Step(challenge)
}
func (client *scramClient) Done() bool { return client.conversation.Done() }

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	parts := strings.Split(os.Getenv("KAFKA_LOGIN"), " ")
	if len(parts) != 3 {
		return config
	}
	config.Net.SASL.Enable = true
	config.Net.SASL.Mechanism = sarama.SASLMechanism(parts[0])
	config.Net.SASL.User = parts[1]
	config.Net.SASL.Password = parts[2]
	hash := scram.SHA256
	if parts[0] == sarama.SASLTypeSCRAMSHA512 {
		hash = scram.SHA512
	}
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: hash} }
	return config
}

func produce(address, topic string) {
	config := newConfig()
	config.Version = sarama.V2_1_0_0
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Compression = sarama.CompressionZSTD
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Net.MaxOpenRequests = 1
	producer, err := sarama.NewSyncProducer(strings.Split(address, ","), config)
	check(err)
	defer producer.Close()
	var messages []*sarama.ProducerMessage
	for i := 0; i < 1000; i++ {
		message := &sarama.ProducerMessage{
			Topic:     topic,
			Partition: int32(i % 3),
			Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i)),
			Key:       sarama.StringEncoder(fmt.Sprint("key-", i)),
			Headers:   []sarama.RecordHeader{{Key: []byte("number"), Value: []byte(strconv.Itoa(i))}},
		}
		if i%10 != 9 {
			message.Value = sarama.StringEncoder(fmt.Sprint("value ", i))
		}
		messages = append(messages, message)
	}
	check(producer.SendMessages(messages))
}

func ways(address, topic string) {
	for _, way := range []struct {
		name string
		set  func(*sarama.Config)
	}{
		{"default", func(*sarama.Config) {}},
		{"acks=0", func(config *sarama.Config) { config.Producer.RequiredAcks = sarama.NoResponse }},
		{"acks=1", func(config *sarama.Config) { config.Producer.RequiredAcks = sarama.WaitForLocal }},
		{"acks=all", func(config *sarama.Config) { config.Producer.RequiredAcks = sarama.WaitForAll }},
		{"idempotent", func(config *sarama.Config) {
			config.Producer.Idempotent = true
			config.Producer.RequiredAcks = sarama.WaitForAll
			config.Net.MaxOpenRequests = 1
		}},
	} {
		config := newConfig()
		config.Producer.Return.Successes = true // A SyncProducer demands it.
		way.set(config)
		producer, err := sarama.NewSyncProducer(strings.Split(address, ","), config)
		check(err)
		_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(way.name)})
		check(err)
		check(producer.Close())
		fmt.Println(way.name)
	}
}

func consume(address, topic string) {
	config := newConfig()
	config.Version = sarama.V2_1_0_0
	client, err := sarama.NewClient(strings.Split(address, ","), config)
	check(err)
	defer client.Close()
	consumer, err := sarama.NewConsumerFromClient(client)
	check(err)
	defer consumer.Close()
	for partition := int32(0); partition < 3; partition++ {
		end, err := client.GetOffset(topic, partition, sarama.OffsetNewest)
		check(err)
		from, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
		check(err)
		for next := int64(0); next < end; {
			message := <-from.Messages()
			next = message.Offset + 1
			value := "\\N"
			if message.Value != nil {
				value = string(message.Value)
			}
			fmt.Printf("%d\t%d\t%d\t%s\t%s\t%s\n", message.Partition, message.Offset, message.Timestamp.UnixMilli(),
				message.Key, value, message.Headers[0].Value)
		}
		check(from.Close())
	}
}

func send(address, topic string) {
	config := newConfig()
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	producer, err := sarama.NewAsyncProducer(strings.Split(address, ","), config)
	check(err)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		select {
		case producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(lines.Text())}:
		case failure := <-producer.Errors():
			check(failure)
		}
	}
	check(producer.Close())
}

func nodes(address, _ string) {
	client, err := sarama.NewClient(strings.Split(address, ","), newConfig())
	check(err)
	defer client.Close()
	fmt.Println(len(client.Brokers()))
}

func main() {
	programs := map[string]func(address, topic string){"produce": produce, "ways": ways, "consume": consume, "nodes": nodes,
		"send": send}
	programs[os.Args[1]](os.Args[2], os.Args[3])
}
