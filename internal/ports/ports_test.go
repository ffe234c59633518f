package ports

import (
	"fmt"
	"net"
	"testing"
)

func TestNoPortIsGivenTwice(t *testing.T) {
	seen := map[int]bool{}
	for range 2 { // the second round begins as another process does, while the blocks of the first one are owned
		given.last = 0
		for range block + 10 {
			port, err := Free()
			if err != nil || seen[port] {
				t.Fatalf("port %d, given before: %v, error: %v", port, seen[port], err)
			}
			seen[port] = true
			listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
			if err != nil {
				t.Fatal(err)
			}
			listener.Close()
		}
	}
}
