package cli

import (
	"context"
	"io"
)

// interruptible is an input that ends with its context. The program catches SIGINT and SIGTERM, so they do not end a plain read.
type interruptible struct {
	ctx context.Context
	in  io.Reader
}

// Read implements io.Reader.
func (r interruptible) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	own := make([]byte, min(len(p), 64<<10)) // an abandoned read must not write to p
	var n int
	done := make(chan error, 1)
	go func() { // the goroutine stays until the process ends if nobody types
		var err error
		n, err = r.in.Read(own)
		done <- err
	}()
	select {
	case <-r.ctx.Done():
		return 0, r.ctx.Err()
	case err := <-done:
		return copy(p, own[:n]), err
	}
}
