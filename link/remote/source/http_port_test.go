package source

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The client library reports this only in words, which a new version can change.
func TestAnHTTPPortIsRecognized(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
			io.Copy(io.Discard, conn)
			conn.Close()
		}
	}()
	client, err := kgo.NewClient(kgo.SeedBrokers(listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	err = client.Ping(t.Context())
	if class, advice := classOf(err); class != Refused || !strings.Contains(advice, "HTTP server") {
		t.Errorf("%v: got %v, %q", err, class, advice)
	}
}
