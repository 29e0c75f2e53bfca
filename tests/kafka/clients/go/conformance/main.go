// franz-go's part of the conformance test; tests/kafka/conformance/clients.py describes the jobs on its input.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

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

func write(address, topic, file, codec string, batchBytes int, id string) {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	options := []kgo.Opt{kgo.SeedBrokers(address), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(codecs[codec]), kgo.ProducerBatchMaxBytes(int32(batchBytes))}
	if id != "-" {
		options = append(options, kgo.TransactionalID(id))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	if id != "-" {
		check(client.BeginTransaction())
		defer func() { check(client.EndTransaction(context.Background(), kgo.TryCommit)) }()
	}
	var records []*kgo.Record
	for line := range strings.Lines(string(must(os.ReadFile(file)))) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		records = append(records, kgo.KeyStringRecord(key, value))
	}
	check(client.ProduceSync(context.Background(), records...).FirstErr())
}

func read(address, topic, file string, end int) {
	client := must(kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	defer client.Close()
	var lines strings.Builder
	for next := int64(0); next < int64(end); {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		for _, record := range fetches.Records() {
			fmt.Fprintf(&lines, "%d\t%d\t%s\t%s\n", record.Offset, record.Timestamp.UnixMilli(), record.Key, record.Value)
			next = record.Offset + 1
		}
	}
	check(os.WriteFile(file, []byte(lines.String()), 0o600))
}

func main() {
	for jobs := bufio.NewScanner(os.Stdin); jobs.Scan(); {
		fmt.Fprintln(os.Stderr, jobs.Text())
		job := strings.Split(jobs.Text(), "\t")
		if job[0] == "write" {
			write(job[1], job[2], job[3], job[4], must(strconv.Atoi(job[5])), job[6])
		} else {
			read(job[1], job[2], job[3], must(strconv.Atoi(job[4])))
		}
	}
}
