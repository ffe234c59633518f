package source

import (
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/test/stubtest"
)

// When its client is closed, the library sets a passed deadline on each connection, in a goroutine that can run at any later time.
func TestTakenConnectionGetsNoDeadlineFromTheLibrary(t *testing.T) {
	cluster, err := Dial(Config{Bootstrap: stubtest.NewCluster(t, 1).Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	dedicated, err := cluster.Dedicate(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	conn, err := dedicated.Take()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = dedicated.conn.SetDeadline(time.Now()) // as the library, which ignores the error too
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(conn, make([]byte, answerHead)); err != nil {
		t.Fatal(err)
	}
}
