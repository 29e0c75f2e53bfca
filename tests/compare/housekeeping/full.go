package main

import (
	"fmt"
	"sync/atomic"
	"time"
)

// Writes as fast as the server accepts. If retention keeps up, the peak size stays level from period to period.
func full() {
	const count, size, producers, periods, periodSeconds = 200, 100_000, 2, 4, 45
	create("full", count, "segment.bytes=4194304", "retention.bytes=4194304")
	var written atomic.Int64
	for range producers {
		go func() {
			for producer := client(); ; written.Add(count * size) {
				write(producer, "full", count, size)
			}
		}()
	}
	for period := 1; period <= periods; period++ {
		var peak int64
		for end := time.Now().Add(periodSeconds * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
			var stored int64
			eachSegment("full", func(_ string, bytes int64) { stored += bytes })
			peak = max(peak, stored/int64(*replicas))
		}
		fmt.Printf("until %d s\t%f %f\n", period*periodSeconds, float64(written.Load())/1e9, float64(peak)/1e9)
	}
}
