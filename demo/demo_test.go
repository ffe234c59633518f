package demo

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAStepWaitsForEnterUntilItIsInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, nobody := io.Pipe()
		defer nobody.Close()
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		ended := make(chan error, 1)
		go func() { ended <- Run(ctx, Options{Once: true, Step: true, Dir: t.TempDir(), In: in, Out: io.Discard}) }()
		time.Sleep(2 * tourTime)
		if len(ended) > 0 {
			t.Fatalf("the demo did not wait: %v", <-ended)
		}
		interrupt()
		synctest.Wait()
		if len(ended) == 0 {
			t.Fatal("the demo ignores the interruption")
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "stopped before step 1") {
			t.Errorf("got %v", err)
		}
	})
}
