// Makes the calls of a plan with grpc-go at its default settings; ../../README.md has the formats.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cairn/grpc-clients/logv1"
)

type call struct {
	kind, id, topic               string
	partition                     int32
	count, bytes, bad             int
	pauseMs, cancelMs, deadlineMs int
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func ms(count int) time.Duration { return time.Duration(count) * time.Millisecond }

func (c call) request(index int) *logv1.ProduceRequest {
	record := &logv1.Record{Key: fmt.Appendf(nil, "%s:%d", c.id, index), Value: make([]byte, c.bytes)}
	request := &logv1.ProduceRequest{Topic: c.topic, Partition: proto.Int32(c.partition), Record: record}
	if index == c.bad {
		request.ExpectedOffset = proto.Uint64(1 << 50)
	}
	return request
}

func (c call) unary(ctx context.Context, log logv1.LogClient, see func(string)) error {
	for index := range c.count {
		response, err := log.Produce(ctx, c.request(index))
		if err != nil {
			return err
		}
		see(fmt.Sprintf("%d %s:%d %d", response.Offset, c.id, index, c.bytes))
	}
	return nil
}

func (c call) write(ctx context.Context, log logv1.LogClient, see func(string)) error {
	stream, err := log.ProduceStream(ctx)
	if err != nil {
		return err
	}
	go func() {
		for index := 0; index < c.count && stream.Send(c.request(index)) == nil; index++ {
		}
		time.Sleep(ms(c.pauseMs / 2))
		_ = stream.CloseSend() // Recv reports every error
	}()
	time.Sleep(ms(c.pauseMs))
	for index := 0; ; index++ {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		see(fmt.Sprintf("%d %s:%d %d", response.Offset, c.id, index, c.bytes))
	}
}

func (c call) read(ctx context.Context, log logv1.LogClient, see func(string)) error {
	stream, err := log.ConsumeStream(ctx, &logv1.ConsumeRequest{Topic: c.topic, Partition: c.partition, StopAtEnd: true})
	if err != nil {
		return err
	}
	time.Sleep(ms(c.pauseMs))
	for range c.count {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		see(fmt.Sprintf("%d %s %d", response.Record.Offset, response.Record.Key, len(response.Record.Value)))
	}
	return nil
}

func (c call) run(log logv1.LogClient) {
	ctx, cancel := context.WithTimeout(context.Background(), ms(c.deadlineMs))
	defer cancel()
	if c.cancelMs >= 0 {
		defer time.AfterFunc(ms(c.cancelMs), cancel).Stop()
	}
	digest, seen := sha256.New(), 0
	method := map[string]func(context.Context, logv1.LogClient, func(string)) error{
		"unary": c.unary, "write": c.write, "read": c.read,
	}[c.kind]
	err := method(ctx, log, func(line string) {
		fmt.Fprintln(digest, line)
		seen++
	})
	if errors.Is(err, io.EOF) {
		err = nil
	}
	end := status.Convert(err)
	details := []byte{}
	if len(end.Proto().GetDetails()) > 0 {
		details = must(proto.Marshal(end.Proto()))
	}
	fmt.Printf("call %s %d %x %d x%x %q\n", c.id, seen, digest.Sum(nil), end.Code(), details, end.Message())
	if err != nil {
		time.Sleep(ms(50))
	}
}

func main() {
	log := logv1.NewLogClient(must(grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()))))
	calls := make(chan call)
	var workers sync.WaitGroup
	for range must(strconv.Atoi(os.Args[3])) {
		workers.Go(func() {
			for next := range calls {
				next.run(log)
			}
		})
	}
	for line := range strings.Lines(string(must(os.ReadFile(os.Args[2])))) {
		if _, err := os.Stat(os.Args[4]); err == nil {
			break
		}
		var c call
		must(fmt.Sscan(line, &c.kind, &c.id, &c.topic, &c.partition, &c.count, &c.bytes, &c.bad, &c.pauseMs, &c.cancelMs, &c.deadlineMs))
		calls <- c
	}
	close(calls)
	workers.Wait()
}
