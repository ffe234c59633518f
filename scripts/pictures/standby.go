package main

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/browser"
)

const (
	targetKafka, targetHTTP = "127.0.0.1:23092", "127.0.0.1:23090"
	pageWidth               = 1240 // pixels
	standbyTime             = 5 * time.Minute
	// watched is how long the page is open before its picture is taken, so that its graphs have a shape.
	watched = 40 * time.Second
)

// photographStandby shows a Kafka that stands by while producers write to the live one. Two more hawsers stand in for the Kafkas.
func photographStandby(ctx context.Context, file string) error {
	ctx, cancel := context.WithTimeout(ctx, standbyTime)
	defer cancel()
	data, err := os.MkdirTemp("", "hawser-pictures-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(data) }()
	for _, b := range [][3]string{{"east", sourceKafka, sourceHTTP}, {"hawser", mirrorKafka, mirrorHTTP}, {"west", targetKafka, targetHTTP}} {
		broker, err := serve(ctx, data, b[0], b[1], b[2])
		if err != nil {
			return err
		}
		defer end(broker)
	}
	if err := createStandby(ctx); err != nil {
		return err
	}
	traffic, quiet := context.WithCancel(ctx)
	var writing sync.WaitGroup
	for topic, perSecond := range standbyTopics {
		writing.Go(func() { writeSteadily(traffic, topic, perSecond) })
	}
	defer writing.Wait()
	defer quiet()
	p, err := browser.Open(ctx, "http://"+mirrorHTTP+"/#link/prod", pageWidth, 900)
	if err != nil {
		return err
	}
	defer p.Close()
	if err := p.WaitFor(ctx, "Protected\n"); err != nil {
		return err
	}
	if !backoff.Sleep(ctx, watched) {
		return ctx.Err()
	}
	var height int
	if err := p.Eval(`Math.round(document.querySelector(".topics").getBoundingClientRect().bottom + scrollY) + 16`, &height); err != nil {
		return err
	}
	return p.Picture(file, pageWidth, height)
}

func run(ctx context.Context, http, line string) error {
	return hawser(ctx, http, nil, strings.Fields(line)...)
}

// standbyTopics has the records that each topic gets in a second.
var standbyTopics = map[string]int{"orders": 200, "payments": 100, "clicks": 2000}

func createStandby(ctx context.Context) error {
	var errs []error
	for topic := range standbyTopics {
		errs = append(errs, run(ctx, sourceHTTP, "topic create --partitions 4 "+topic))
	}
	return errors.Join(append(errs, run(ctx, mirrorHTTP, "link create prod --protect --yes --source-bootstrap-server "+sourceKafka+
		" --target-bootstrap-server "+targetKafka+" --config remote.cluster.name=kafka-east --target-config remote.cluster.name=kafka-west"))...)
}

// writeSteadily feeds one producer until ctx ends.
func writeSteadily(ctx context.Context, topic string, perSecond int) {
	lines, feed := io.Pipe()
	var feeding sync.WaitGroup
	feeding.Go(func() {
		defer func() { _ = feed.Close() }() // closing a pipe never fails
		for backoff.Sleep(ctx, 100*time.Millisecond) {
			var some strings.Builder
			for range perSecond / 10 {
				some.WriteString(strings.Repeat(rand.Text(), 8) + "\n")
			}
			if _, err := io.WriteString(feed, some.String()); err != nil {
				return
			}
		}
	})
	_ = hawser(ctx, sourceHTTP, lines, "produce", topic, "--bootstrap-server", sourceKafka) // ctx kills it
	_ = lines.Close()
	feeding.Wait()
}
