// file ADDRESSES TOPIC FILE: streams a file into an empty topic with grpc-go at its default settings, resumes as
// docs/api.md describes, and prints the SHA-256 of what it reads back.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cairn/grpc-clients/logv1"
)

const recordBytes = 4096

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// write sends the records from next on, and returns where to continue.
func write(ctx context.Context, log logv1.LogClient, topic string, records [][]byte, next int) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := log.ProduceStream(ctx)
	if err != nil {
		return next, err
	}
	go func(index int) {
		for ; index < len(records); index++ {
			record := &logv1.Record{Value: records[index]}
			if stream.Send(&logv1.ProduceRequest{Topic: topic, Record: record, ExpectedOffset: proto.Uint64(uint64(index))}) != nil {
				return
			}
		}
		_ = stream.CloseSend() // Recv reports every error
	}(next)
	for ; err == nil; next++ {
		_, err = stream.Recv()
	}
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.Reason == "UNEXPECTED_OFFSET" {
			return must(strconv.Atoi(info.Metadata["actual_offset"])), err
		}
	}
	return next - 1, err
}

// read appends the values from the offset next on, and returns where to continue.
func read(ctx context.Context, log logv1.LogClient, topic string, into io.Writer, next int) (int, error) {
	stream, err := log.ConsumeStream(ctx, &logv1.ConsumeRequest{
		Topic: topic, Offset: uint64(next), StopAtEnd: true, Consistency: logv1.Consistency_CONSISTENCY_LINEARIZABLE,
	})
	for err == nil {
		var response *logv1.ConsumeResponse
		if response, err = stream.Recv(); err == nil {
			must(into.Write(response.Record.Value))
			next++
		}
	}
	return next, err
}

func main() {
	var logs []logv1.LogClient
	for address := range strings.SplitSeq(os.Args[1], ",") {
		logs = append(logs, logv1.NewLogClient(must(grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials())))))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	// Tries the nodes in turn, until a stream has ended with OK.
	complete := func(stream func(logv1.LogClient, int) (int, error)) {
		for attempt, next := 0, 0; ; attempt++ {
			var err error
			if next, err = stream(logs[attempt%len(logs)], next); errors.Is(err, io.EOF) {
				return
			}
			fmt.Println("resuming at", next, "after", err)
			must(0, ctx.Err())
			time.Sleep(100 * time.Millisecond)
		}
	}

	topic, digest := os.Args[2], sha256.New()
	records := slices.Collect(slices.Chunk(must(os.ReadFile(os.Args[3])), recordBytes))
	complete(func(log logv1.LogClient, next int) (int, error) { return write(ctx, log, topic, records, next) })
	complete(func(log logv1.LogClient, next int) (int, error) { return read(ctx, log, topic, digest, next) })
	fmt.Printf("sha256 %x\n", digest.Sum(nil))
}
