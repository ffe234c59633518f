package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/reverseconn"
	"github.com/hawserio/hawser/test/stubtest"
)

// destination is the link of a hawser. No ACL allows anything, so only listed agents can use it.
type destination struct {
	*reverseconn.Acceptor
	listed atomic.Bool
	link   atomic.Pointer[protocol.LinkInfo]
}

func (d *destination) IsAgent(string, *protocol.Request) bool { return d.listed.Load() }

func (d *destination) Answer(context.Context, string, *protocol.Request) ([]byte, error) {
	return protocol.HelloAnswer{Link: d.link.Load()}.Encode(), nil
}

func (d *destination) Connect(ctx context.Context, _ string, rq *protocol.Request) ([]byte, func(net.Conn, error), error) {
	m, err := protocol.DecodeConnectRequest(rq.Body)
	if err != nil {
		return nil, nil, err
	}
	return d.Acceptor.Answer(ctx, m)
}

func (*destination) Allowed(string, string, kmsg.ACLOperation, kmsg.ACLResourceType, string) bool {
	return false
}
func (*destination) AllowedSomewhere(string, string, kmsg.ACLOperation, kmsg.ACLResourceType) bool {
	return false
}

// lastLine keeps the last line of a log.
type lastLine struct{ atomic.Value }

func (l *lastLine) Write(p []byte) (int, error) {
	l.Store(string(p))
	return len(p), nil
}

func TestAnAgentServesOnlyWhileItsLinkListsIt(t *testing.T) {
	d, log := &destination{Acceptor: reverseconn.NewAcceptor()}, &lastLine{}
	server := handler.NewServer(handler.Deps{ClusterID: "destination", NodeID: 1, Peers: d, Authorizer: d})
	if err := server.Listen(handler.Listener{Name: "L", Address: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Link: "l", Source: map[string]string{"bootstrap.servers": stubtest.NewCluster(t, 1).Bootstrap()[0]},
		Destination: map[string]string{"bootstrap.servers": server.Addr("L")}, Logger: slog.New(slog.NewTextHandler(log, nil))}
	ended := make(chan error, 2)
	go func() { ended <- server.Serve() }()
	go func() { ended <- Run(t.Context(), cfg) }()
	t.Cleanup(func() {
		server.Close()
		if err := errors.Join(<-ended, <-ended); err != nil {
			t.Error(err)
		}
	})
	says := func(text string) {
		t.Helper()
		eventually.Within(t, time.Minute, text, func() (bool, any) { return strings.Contains(fmt.Sprint(log.Load()), text), log.Load() })
	}
	says("agent.principals")
	d.listed.Store(true)
	says("has no such link")
	d.link.Store(&protocol.LinkInfo{Name: "l", ID: kafka.TopicID{1}, Mode: protocol.Destination, Connection: protocol.Outbound})
	says("add --allow-writes")
	d.link.Store(&protocol.LinkInfo{Name: "l", ID: kafka.TopicID{1}, Mode: protocol.Source, Connection: protocol.Outbound})
	says("cannot use an agent")
	d.link.Store(&protocol.LinkInfo{Name: "l", ID: kafka.TopicID{1}, Mode: protocol.Destination, Connection: protocol.Inbound})
	says("serves the link")

	dial := func() net.Conn {
		conn, err := d.Dial(t.Context(), "tcp", "")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	answers := func(conn net.Conn, rq kmsg.Request) bool {
		_, sent := conn.Write(framed(rq, 0))
		_, read := conn.Read(make([]byte, 1))
		return sent == nil && read == nil
	}
	busy, idle := dial(), dial()
	if !answers(busy, &kmsg.ApiVersionsRequest{}) || answers(dial(), &kmsg.DeleteTopicsRequest{}) {
		t.Error("the agent must pass reads, and no writes")
	}
	d.listed.Store(false)
	if answers(busy, &kmsg.ApiVersionsRequest{}) {
		t.Error("a removed agent still delivers")
	}
	eventually.True(t, "its offers and idle connections end", func() bool {
		offers, _ := d.Counts()
		return offers == 0 && idle.SetDeadline(time.Time{}) != nil
	})
}

func TestWrongConfigsEndTheAgent(t *testing.T) {
	right, wrong := map[string]string{"bootstrap.servers": "127.0.0.1:1"}, map[string]string{"security.protocol": "TLS"}
	for side, cfg := range map[string]Config{"source": {Source: wrong, Destination: right}, "destination": {Source: right, Destination: wrong}} {
		if err := Run(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "configs of the "+side) {
			t.Errorf("%s: %v", side, err)
		}
	}
}
