package main

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Both servers remove files after they have answered.
const aftermath = 6 * time.Second

func bystander() *kgo.Client {
	create("other", 1)
	producer := client()
	for range 2000 {
		write(producer, "other", 1, 100)
	}
	return producer
}

// Prints the longest wait of a producer of another topic, and the duration of the step.
func beside(producer *kgo.Client, name string, step func()) {
	var done atomic.Bool
	var took time.Duration
	go func() {
		began := time.Now()
		step()
		took = time.Since(began)
		time.Sleep(aftermath)
		done.Store(true)
	}()
	var longest time.Duration
	for ; !done.Load(); time.Sleep(10 * time.Millisecond) {
		began := time.Now()
		write(producer, "other", 1, 100)
		longest = max(longest, time.Since(began))
	}
	fmt.Printf("%s\t%f %f\n", name, milliseconds(longest), took.Seconds())
}

func ends(topic string) kadm.Offsets {
	listed := must(admin.ListEndOffsets(ctx, topic))
	check(listed.Error())
	return listed.Offsets()
}

func expire(topic string) {
	end, deadline := ends(topic)[topic], time.Now().Add(patience)
	alter(topic, "retention.ms", "1")
	for left := true; left; time.Sleep(time.Second) {
		left = false
		must(admin.ListStartOffsets(ctx, topic)).Each(func(start kadm.ListedOffset) {
			left = left || start.Err != nil || start.Offset < end[start.Partition].At
		})
		if time.Now().After(deadline) {
			check(errors.New("the records do not expire"))
		}
	}
}

func waits() {
	other, producer := bystander(), client()
	touch := func() { write(producer, "wide", *partitions, 100) }
	beside(other, "are created", func() { create("wide", *partitions); touch() })
	for range 10 {
		touch()
	}
	beside(other, "get a record", touch)
	beside(other, "begin new segments", func() {
		alter("wide", "segment.ms", "3000")
		time.Sleep(4 * time.Second)
		touch()
		alter("wide", "segment.ms", "600000")
	})
	beside(other, "are purged", removing("wide", func() { check(must(admin.DeleteRecords(ctx, ends("wide"))).Error()) }))
	touch()
	beside(other, "expire", removing("wide", func() { expire("wide") }))
	beside(other, "are deleted", removing("wide", func() { must(admin.DeleteTopic(ctx, "wide")) }))
}

func large() {
	const count, size = 20, 900_000
	producer := client()
	create("large", count)
	for range *gigabytes * 1e9 / count / size {
		write(producer, "large", count, size)
	}
	beside(bystander(), fmt.Sprintf("%d GB expire", *gigabytes), func() {
		expire("large")
		time.Sleep(time.Duration(*gigabytes) * time.Second)
	})
}
