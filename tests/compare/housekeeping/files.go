package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const patience = 5 * time.Minute

// Visits the topic's segment files of either server, in the order of their offsets.
func eachSegment(topic string, visit func(path string, size int64)) {
	check(filepath.Walk(*directory, func(path string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		kind := filepath.Ext(path)
		if err == nil && strings.Contains(strings.TrimPrefix(path, *directory), "/"+topic) && (kind == ".store" || kind == ".log") {
			visit(path, info.Size())
		}
		return err
	}))
}

// Extends a step until each replica's oldest segment is gone.
func removing(topic string, step func()) func() {
	oldest := map[string]string{}
	eachSegment(topic, func(path string, _ int64) {
		if oldest[filepath.Dir(path)] == "" {
			oldest[filepath.Dir(path)] = path
		}
	})
	if len(oldest) == 0 {
		check(errors.New("-dir has no segment of " + topic))
	}
	return func() {
		step()
		deadline := time.Now().Add(patience)
		for _, path := range oldest {
			for _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist); _, err = os.Stat(path) {
				check(err)
				if time.Now().After(deadline) {
					check(errors.New(path + " is not removed"))
				}
				time.Sleep(100 * time.Millisecond)
			}
		}
	}
}
