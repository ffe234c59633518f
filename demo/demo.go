// Package demo runs `hawser demo`: two clusters in their own processes, with a link, a producer, a mirror topic, the loss of the
// source cluster, a failover, writes on the other cluster and a failback. cmd/hawser calls it. Each result is checked on both clusters
// before it is printed. If a check fails, the demo ends with an error.
package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"time"
)

// Options are the options of the demo.
type Options struct {
	Once    bool      // end after the last step, with an error if a check failed. Otherwise, it continues until ctx ends
	Move    bool      // show a move between two clusters in place of a standby
	Standby bool      // show a standby between two Kafkas
	Step    bool      // wait for a line on In before each step
	Dir     string    // the data directory of the clusters, or empty for a temporary one
	Program string    // the hawser binary; empty: this program
	In      io.Reader // for Step
	Out     io.Writer
}

// tourTime limits a demo with Once, unless it waits for the user.
const tourTime = 2 * time.Minute

// step is a step of the demo. An error ends the demo and is shown to the user.
type step struct {
	title string
	run   func(context.Context) error
}

// Run runs the demo.
func Run(ctx context.Context, o Options) error {
	t, err := newTour(o)
	if err != nil {
		return err
	}
	defer t.close()
	limit := tourTime
	steps := []step{
		{"Start two clusters", t.startClusters},
		{"Produce orders on east", t.produceOrders},
		{"Make west the standby of east", t.linkAndMirror},
		{"Compare the two clusters", t.compare},
		{"Try to write to the mirror topic", t.writeToMirror},
		{"Sync the offsets of a consumer group, and check the standby", t.syncGroup},
		{"Lose east, fail over to west", t.failOver},
		{"Continue on west", t.goOn},
		{"Start east again, and fail back", t.failBack},
	}
	if !o.Once {
		steps = append(steps[:6:6], step{"Keep traffic flowing", t.stay})
	}
	if o.Move {
		m := &moveTour{tour: t}
		defer m.close()
		steps = m.steps()
	}
	if o.Standby {
		s := &standbyTour{tour: t}
		defer s.close()
		steps, limit = s.steps(), standbyTime
	}
	if o.Once && !o.Step {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	lines := bufio.NewScanner(readerOr(o.In))
	for i, s := range steps {
		if o.Step && !entered(ctx, lines) {
			return fmt.Errorf("the demo was stopped before step %d", i+1)
		}
		fmt.Fprintf(t.out, "\n%d. %s\n", i+1, s.title)
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("step %d (%s): %w", i+1, s.title, err)
		}
	}
	if o.Once {
		fmt.Fprintf(t.out, "\nAll steps were checked. The demo took %.1f s.\n", time.Since(t.began).Seconds())
	}
	return nil
}

// entered waits for a line. The program catches SIGINT and SIGTERM, so they do not end a plain read.
func entered(ctx context.Context, lines *bufio.Scanner) bool {
	read := make(chan bool, 1)
	go func() { read <- lines.Scan() }() // the goroutine stays until the process ends if nobody types
	select {
	case <-ctx.Done():
		return false
	case is := <-read:
		return is
	}
}

func readerOr(in io.Reader) io.Reader {
	if in == nil {
		return os.Stdin
	}
	return in
}

// say prints a result that was just checked.
func (t *tour) say(format string, args ...any) { fmt.Fprintf(t.out, "   "+format+"\n", args...) }
