package main

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/browser"
)

const (
	targetKafka, targetHTTP = "127.0.0.1:23092", "127.0.0.1:23090"
	moveWidth               = 1240 // pixels
	moveTime                = 5 * time.Minute
	// watched is how long the page is open before its picture is taken, so that its graphs have a shape.
	watched = 40 * time.Second
)

// photographMove shows a move whose first topic has moved, while a large one is still copied. Two more hawsers stand in for the Kafkas.
func photographMove(ctx context.Context, file string) error {
	ctx, cancel := context.WithTimeout(ctx, moveTime)
	defer cancel()
	data, err := os.MkdirTemp("", "hawser-pictures-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(data) }()
	for _, b := range [][3]string{{"old", sourceKafka, sourceHTTP}, {"hawser", mirrorKafka, mirrorHTTP}, {"new", targetKafka, targetHTTP}} {
		broker, err := serve(ctx, data, b[0], b[1], b[2])
		if err != nil {
			return err
		}
		defer end(broker)
	}
	if err := beginMove(ctx); err != nil {
		return err
	}
	p, err := browser.Open(ctx, "http://"+mirrorHTTP+"/#link/move", moveWidth, 900)
	if err != nil {
		return err
	}
	defer p.Close()
	if err := errors.Join(p.WaitFor(ctx, "Can move now:"), run(ctx, mirrorHTTP, "mirror promote users --link move --wait")); err != nil {
		return err
	}
	if !backoff.Sleep(ctx, watched) {
		return ctx.Err()
	}
	var height int
	if err := p.Eval(`Math.round(document.querySelector(".topics").getBoundingClientRect().bottom + scrollY) + 16`, &height); err != nil {
		return err
	}
	return p.Picture(file, moveWidth, height)
}

func run(ctx context.Context, http, line string) error {
	return hawser(ctx, http, nil, strings.Fields(line)...)
}

func beginMove(ctx context.Context) error {
	for topic, records := range map[string]int{"orders": 100, "users": 100, "clicks": 200_000} {
		var lines strings.Builder
		for range records {
			for range 20 {
				lines.WriteString(rand.Text())
			}
			lines.WriteByte('\n')
		}
		if err := run(ctx, sourceHTTP, "topic create --partitions 4 "+topic); err != nil {
			return err
		}
		if err := hawser(ctx, sourceHTTP, strings.NewReader(lines.String()), "produce", topic, "--bootstrap-server", sourceKafka); err != nil {
			return err
		}
	}
	return run(ctx, mirrorHTTP, "link create move --yes --auto-mirror * --source-bootstrap-server "+sourceKafka+" --target-bootstrap-server "+targetKafka+
		" --config remote.cluster.name=old-kafka,link.backlog.max.bytes.per.second=1000000 --target-config remote.cluster.name=new-kafka")
}
