// The load generator of scripts/bench compare. It uses three replicas.
//
//	load [FLAG...] create|fill|remove|write|read|steady|transact
//
// A measurement prints three lines of JSON: when it begins, when it ends, and its latencies.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	replicas   = 3
	inFlight   = 10_000 // records; the default of franz-go
	leadIn     = time.Second
	retryPause = 100 * time.Millisecond
)

var (
	protocol   = flag.String("protocol", "kafka", "kafka, kafka-fsync or nats")
	addresses  = flag.String("addresses", "", "HOST:PORT,...")
	name       = flag.String("topic", "bench", "")
	partitions = flag.Int("partitions", 3, "or streams")
	duration   = flag.Duration("duration", 20*time.Second, "")
	backlog    = flag.Int("backlog", 300_000, "records of fill and read")
	rate       = flag.Int("rate", 1000, "records of steady, or transactions, per second")
	size       = flag.Int("size", 1000, "bytes of a record")
	producers  = flag.Int("producers", 1, "Kafka clients that take turns")
	consumers  = flag.Int("consumers", 0, "each follows the whole topic during steady; the first measures the delivery")
	keyed      = flag.Bool("keyed", false, "steady chooses partitions at random, as keys would")
	lz4        = flag.Bool("lz4", false, "steady sends text, which Kafka producers compress")
	linger     = flag.Duration("linger", 5*time.Millisecond, "of Kafka producers")
	ackTimeout = flag.Duration("ack-timeout", time.Minute, "until a NATS producer repeats a record")

	ctx     = context.Background()
	random  = rand.New(rand.NewSource(1))
	payload []byte
	records atomic.Int64 // acknowledged, or read
)

type system interface {
	create() error
	remove()
	// The address of the first partition's leader.
	leader() string
	// Retries until the record is acknowledged.
	send(partition int, value []byte, acknowledged func())
	consume(fromStart bool, received func(value []byte)) (stop func())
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

func report(line map[string]any) { check(json.NewEncoder(os.Stdout).Encode(line)) }

// Counts the records of a load that runs in the background.
func measure(leader string) {
	time.Sleep(leadIn)
	first, start := records.Load(), time.Now()
	report(map[string]any{"leader": leader})
	time.Sleep(*duration)
	report(map[string]any{"rate": float64(records.Load()-first) / time.Since(start).Seconds()})
}

func write(target system, count int) {
	window := make(chan struct{}, inFlight)
	acknowledged := func() {
		records.Add(1)
		<-window
	}
	for i := 0; i != count; i++ {
		window <- struct{}{}
		target.send(i%*partitions, payload, acknowledged)
	}
	for range inFlight {
		window <- struct{}{}
	}
}

func readForever(target system) {
	for {
		var unread sync.WaitGroup
		unread.Add(*backlog + *partitions)
		stop := target.consume(true, func([]byte) {
			records.Add(1)
			unread.Done()
		})
		unread.Wait()
		stop()
	}
}

// Latencies count from the time when a record was due, so a stall counts for every record that it delays.
func steady(target system) map[string]any {
	interval := time.Second / time.Duration(*rate)
	skipped, count := int(leadIn/interval), int((leadIn+*duration)/interval)
	latencies := map[string][]float64{}
	var pending sync.WaitGroup
	var start atomic.Int64
	noteIn := func(kind string) func(value []byte) {
		samples := make([]float64, count-skipped)
		latencies[kind] = samples
		pending.Add(len(samples))
		return func(value []byte) {
			i := int(binary.BigEndian.Uint32(value))
			if i >= skipped && i < count && samples[i-skipped] == 0 {
				samples[i-skipped] = float64(time.Now().UnixNano()-start.Load()-int64(i)*int64(interval)) / 1e6
				pending.Done()
			}
		}
	}
	acknowledged := noteIn("ack")
	if *consumers > 0 {
		attach(target, noteIn("delivery"))
	}
	for i := 1; i < *consumers; i++ {
		attach(target, func([]byte) {})
	}
	nextValue := func() []byte { return slices.Clone(payload) }
	if *lz4 {
		nextValue = textValues()
	}
	write(target, *partitions)
	leader := target.leader()
	start.Store(time.Now().UnixNano())
	go func() {
		for i := range count {
			sleepUntil(start.Load() + int64(i)*int64(interval))
			value := nextValue()
			binary.BigEndian.PutUint32(value, uint32(i))
			partition := i % *partitions
			if *keyed {
				partition = random.Intn(*partitions)
			}
			target.send(partition, value, func() {
				records.Add(1)
				acknowledged(value)
			})
		}
	}()
	measure(leader)
	pending.Wait()
	return percentiles(latencies)
}

// Returns a source of values that compress as application events do.
func textValues() func() []byte {
	var text []byte
	for len(text) < 4<<20 {
		text = fmt.Appendf(text, `{"order":%d,"customer":"c-%d","status":"shipped","total":%d}`, random.Intn(1e8), random.Intn(1e4), random.Intn(1e3))
	}
	return func() []byte { return slices.Clone(text[random.Intn(len(text)-*size):][:*size]) }
}

func percentiles(latencies map[string][]float64) map[string]any {
	result := map[string]any{}
	for kind, samples := range latencies {
		slices.Sort(samples)
		result[kind+"_p50"], result[kind+"_p99"], result[kind+"_max"] = samples[len(samples)/2], samples[len(samples)*99/100], samples[len(samples)-1]
	}
	return result
}

// Starts a consumer at the end, and waits until it receives from every partition.
func attach(target system, received func(value []byte)) {
	seen := make([]atomic.Bool, *partitions)
	target.consume(false, func(value []byte) {
		if len(value) == *size {
			received(value)
		} else {
			seen[binary.BigEndian.Uint32(value)].Store(true)
		}
	})
	for waits := true; waits; time.Sleep(retryPause) {
		waits = false
		for partition := range seen {
			if !seen[partition].Load() {
				target.send(partition, binary.BigEndian.AppendUint32(nil, uint32(partition)), func() {})
				waits = true
			}
		}
	}
}

// Go's timers can be a millisecond late, which would count as latency.
func sleepUntil(unixNano int64) {
	for left := unixNano - time.Now().UnixNano(); left > 0; left = unixNano - time.Now().UnixNano() {
		runtime.Gosched()
		pause := syscall.NsecToTimespec(unixNano - time.Now().UnixNano())
		_ = syscall.Nanosleep(&pause, nil) // the loop handles an interruption, and a time that has passed
	}
}

func main() {
	flag.Parse()
	payload = make([]byte, *size)
	random.Read(payload[4:])
	connect := map[string]func() system{"kafka": connectKafka, "kafka-fsync": connectKafka, "nats": connectNats}[*protocol]
	if connect == nil {
		log.Fatal("unknown protocol ", *protocol)
	}
	target := connect()
	switch flag.Arg(0) {
	case "create":
		// A node may still be starting. The caller limits the time.
		for err := target.create(); err != nil; err = target.create() {
			log.Print(err)
			time.Sleep(5 * retryPause)
		}
		write(target, *partitions)
	case "fill":
		write(target, *backlog)
	case "remove":
		target.remove()
	case "write":
		go write(target, -1)
		measure("")
		report(map[string]any{})
	case "read":
		go readForever(target)
		measure("")
		report(map[string]any{})
	case "steady":
		report(steady(target))
	case "transact":
		report(transact())
	default:
		log.Fatal("usage: load [FLAG...] create|fill|remove|write|read|steady|transact")
	}
}
