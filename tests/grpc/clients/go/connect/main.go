// connect-go: gRPC, and single calls by Connect's protocol and gRPC-Web; ../../README.md says what it does.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"connectrpc.com/connect/v2/connectproto"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/types/known/emptypb"

	"cairn/grpc-clients/logv1"
	"cairn/grpc-clients/logv1/logv1connect"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A client that speaks one version of HTTP only, and where it finds the server.
func httpClient(address, certificates string, two bool) (*http.Client, string) {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!two)
	if certificates == "" {
		transport.Protocols.SetUnencryptedHTTP2(two)
		return &http.Client{Transport: transport}, "http://" + address
	}
	transport.Protocols.SetHTTP2(two)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(must(os.ReadFile(filepath.Join(certificates, "ca.pem"))))
	own := must(tls.LoadX509KeyPair(filepath.Join(certificates, "client.pem"), filepath.Join(certificates, "client-key.pem")))
	transport.TLSClientConfig = &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{own}}
	return &http.Client{Transport: transport}, "https://" + address
}

func logClient(client *http.Client, url string, options ...connecthttp.Option) logv1connect.LogClient {
	return logv1connect.NewLogClient(connect.NewClient(connecthttp.NewTransport(client, url, options...)))
}

func request(topic string, value []byte) *logv1.ProduceRequest {
	return &logv1.ProduceRequest{Topic: topic, Record: &logv1.Record{Value: value}}
}

// As gRPC writes it.
func codeName(err error) string {
	return map[connect.Code]string{
		connect.CodeCanceled: "CANCELLED", connect.CodeOutOfRange: "OUT_OF_RANGE",
		connect.CodeUnimplemented: "UNIMPLEMENTED", connect.CodeDeadlineExceeded: "DEADLINE_EXCEEDED",
	}[connect.CodeOf(err)]
}

func reason(err error) string {
	failure, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return ""
	}
	for _, detail := range failure.Details() {
		if info, ok := must(connectproto.UnmarshalErrorDetail(detail)).(*errdetails.ErrorInfo); ok {
			return info.Reason
		}
	}
	return ""
}

// The size of a value that was written and read again, if it is the same; otherwise what went wrong.
func thereAndBack(ctx context.Context, log logv1connect.LogClient, value []byte) any {
	written, err := log.Produce(ctx, request("large", value))
	if err != nil {
		return err.Error()
	}
	read, err := log.Consume(ctx, &logv1.ConsumeRequest{Topic: "large", Offset: written.Offset})
	if err != nil {
		return err.Error()
	}
	if !bytes.Equal(read.Record.Value, value) {
		return "another value"
	}
	return len(value)
}

func produceStream(ctx context.Context, log logv1connect.LogClient, topic string) (inOrder int) {
	stream := must(log.ProduceStream(ctx))
	go func() {
		for i := 1; i <= 1000; i++ {
			if stream.Send(request(topic, fmt.Append(nil, "value ", i))) != nil {
				return // Receive says why
			}
		}
		stream.CloseSend()
	}()
	for i := uint64(1); i <= 1000; i++ {
		if must(stream.Receive()).Offset == i {
			inOrder++
		}
	}
	must(0, stream.Close())
	return inOrder
}

func main() {
	address, topic, certificates := os.Args[1], os.Args[2], ""
	if len(os.Args) > 3 {
		certificates = os.Args[3]
	}
	http2, url := httpClient(address, certificates, true)
	grpc := connect.NewClient(connecthttp.NewTransport(http2, url, connecthttp.WithGRPC()))
	log := logv1connect.NewLogClient(grpc)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	seen := map[string]any{"client": "connect-go " + connect.Version}

	seen["produce"] = must(log.Produce(ctx, request(topic, []byte("value 0")))).Offset
	seen["produce_stream"] = produceStream(ctx, log, topic)

	following, leave := context.WithCancel(ctx)
	stream := must(log.ConsumeStream(following, &logv1.ConsumeRequest{Topic: topic}))
	inOrder := 0
	for i := 0; i <= 1000; i++ {
		if string(must(stream.Receive()).Record.Value) == fmt.Sprint("value ", i) {
			inOrder++
		}
	}
	seen["consume_stream"] = inOrder
	must(log.Produce(ctx, request(topic, []byte("value 1001"))))
	seen["follow"] = string(must(stream.Receive()).Record.Value)
	leave()
	_, err := stream.Receive()
	seen["cancel"] = codeName(err)

	beyond := &logv1.ConsumeRequest{Topic: topic, Offset: 5000}
	_, err = log.Consume(ctx, beyond)
	seen["beyond_the_end"] = codeName(err)
	seen["reason"] = reason(err)

	err = grpc.CallUnary(ctx, connect.Spec{Procedure: "/log.v1.Log/Unknown"}, &emptypb.Empty{}, &emptypb.Empty{})
	seen["unknown_method"] = codeName(err)

	short, end := context.WithTimeout(ctx, 300*time.Millisecond)
	defer end()
	// Nothing comes, not even headers: either call may be the one that ends.
	empty, err := log.ConsumeStream(short, &logv1.ConsumeRequest{Topic: "empty"})
	if err == nil {
		_, err = empty.Receive()
	}
	seen["deadline"] = codeName(err)

	compressible := bytes.Repeat([]byte("a"), 100_000)
	seen["large"] = thereAndBack(ctx, log, bytes.Repeat([]byte("0123456789abcdef"), 3<<16))
	seen["gzip"] = thereAndBack(ctx, logClient(http2, url, connecthttp.WithGRPC(), connecthttp.WithSendGzip()), compressible)

	question := &grpc_health_v1.HealthCheckRequest{Service: "log.v1.Log"}
	var checked, watched grpc_health_v1.HealthCheckResponse
	must(0, grpc.CallUnary(ctx, connect.Spec{Procedure: grpc_health_v1.Health_Check_FullMethodName}, question, &checked))
	seen["health"] = checked.Status.String()
	watch := connect.Spec{Procedure: grpc_health_v1.Health_Watch_FullMethodName, StreamType: connect.StreamTypeServer}
	changes := must(grpc.CallServerStream(ctx, watch, question))
	must(0, changes.Receive(&watched))
	seen["watch"] = watched.Status.String()
	changes.Close()

	for version, two := range map[string]bool{"http1": false, "http2": true} {
		client, url := httpClient(address, certificates, two)
		for name, protocol := range map[string][]connecthttp.Option{
			"connect": {},
			"json":    {connecthttp.WithProtoJSON()},
			"web":     {connecthttp.WithGRPCWeb()},
		} {
			log := logClient(client, url, protocol...)
			name += "_" + version
			seen[name] = thereAndBack(ctx, log, []byte("a value"))
			_, err := log.Consume(ctx, beyond)
			seen[name+"_error"] = codeName(err) + " " + reason(err)
			seen[name+"_gzip"] = thereAndBack(ctx, logClient(client, url, append(protocol, connecthttp.WithSendGzip())...), compressible)
		}
	}

	must(0, json.NewEncoder(os.Stdout).Encode(seen))
}
