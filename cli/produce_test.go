package cli_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cli"
)

// aBroker starts a broker with the topic "t" of one partition. advertise can be empty.
func aBroker(t *testing.T, advertise string) (b *broker.Broker, url string) {
	t.Helper()
	b, err := broker.Start(t.Context(), broker.Config{Dir: t.TempDir(), Kafka: "127.0.0.1:0", HTTP: "127.0.0.1:0", Advertise: advertise, NodeID: 1,
		ClusterID: "this-one", Settings: map[string]string{"group.initial.rebalance.delay.ms": "0"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	url = "http://" + b.HTTPAddress()
	ok(t, url, "topic", "create", "t", "--partitions", "1")
	return b, url
}

// piped runs a command with an input, and fails if the command does not end.
func piped(t *testing.T, ctx context.Context, in io.Reader, args ...string) run {
	t.Helper()
	ended := make(chan run, 1)
	go func() {
		var out, err bytes.Buffer
		code := cli.Main(ctx, args, &out, &err, cli.Hooks{In: in})
		ended <- run{code, out.String(), err.String()}
	}()
	select {
	case r := <-ended:
		return r
	case <-time.After(30 * time.Second):
		t.Fatalf("hawser %s does not end", strings.Join(args, " "))
		return run{}
	}
}

// silentInput is an input at which the user presses Ctrl-C instead of typing.
type silentInput struct {
	interrupt func()
	closed    <-chan struct{}
}

func (s silentInput) Read([]byte) (int, error) {
	s.interrupt()
	<-s.closed
	return 0, io.EOF
}

func TestProduceCanBeInterruptedWhileItWaitsForInput(t *testing.T) {
	_, url := aBroker(t, "")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	if r := piped(t, ctx, silentInput{interrupt, t.Context().Done()}, "produce", "t", "--url", url); r.code != 1 || !strings.Contains(r.err, "interrupted") {
		t.Errorf("%+v", r)
	}
}

func TestProduceSendsNoHalfLineAfterAReadError(t *testing.T) {
	_, url := aBroker(t, "")
	in := io.MultiReader(strings.NewReader("whole\nhal"), iotest.ErrReader(errors.New("input/output error")))
	if r := piped(t, t.Context(), in, "produce", "t", "--url", url); r.code != 1 || !strings.Contains(r.err, "after line 1") {
		t.Errorf("%+v", r)
	}
	if got := ok(t, url, "consume", "t", "--exit-at-end"); got != "whole\n" {
		t.Errorf("the topic has %q", got)
	}
}

func TestProduceAndConsumeCheckTheClusterID(t *testing.T) {
	b, url := aBroker(t, "")
	for id, code := range map[string]int{"another": 1, "this-one": 0} {
		for _, command := range []string{"produce t", "consume t --exit-at-end"} {
			args := append(strings.Fields(command), "--bootstrap-server", b.KafkaAddress(), "--cluster", id)
			if r := piped(t, t.Context(), strings.NewReader(id+"\n"), args...); r.code != code {
				t.Errorf("%v: %+v", args, r)
			}
		}
	}
	if got := ok(t, url, "consume", "t", "--exit-at-end"); got != "this-one\n" {
		t.Errorf("the topic has %q", got)
	}
}

// A broker on another machine reports 127.0.0.1 by default, and the broker of this machine answers there.
func TestAReportedAddressMustLeadToTheSameCluster(t *testing.T) {
	local, url := aBroker(t, "")
	far := func(advertise string) *broker.Broker {
		b, err := broker.Start(t.Context(), broker.Config{Dir: t.TempDir(), Kafka: "127.0.0.1:0", HTTP: "127.0.0.1:0", Advertise: advertise,
			NodeID: 1, ClusterID: "far", Settings: map[string]string{"hawser.http.advertised": url}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close(context.Background()) })
		return b
	}
	farURL := "http://" + far(local.KafkaAddress()).HTTPAddress()
	for _, args := range [][]string{
		{"produce", "t", "--url", farURL},
		{"consume", "t", "--exit-at-end", "--url", farURL},
		{"topic", "delete", "t", "--force", "--bootstrap-server", far("").KafkaAddress()},
	} {
		if r := piped(t, t.Context(), strings.NewReader("wrong\n"), args...); r.code != 1 || !strings.Contains(r.err, "but cluster this-one answers there") {
			t.Errorf("%v: %+v", args, r)
		}
	}
	r := piped(t, t.Context(), nil, "topic", "delete", "t", "--force", "--bootstrap-server", far(local.KafkaAddress()).KafkaAddress())
	if r.code != 1 || !strings.Contains(r.err, "reports the Kafka address "+local.KafkaAddress()) || !strings.Contains(r.err, "advertised.listeners") {
		t.Errorf("with the Kafka address of another cluster: %+v", r)
	}
	if got := ok(t, url, "consume", "t", "--exit-at-end"); got != "" {
		t.Errorf("the topic has %q", got)
	}
}

// forwardUntilProduce passes requests to a broker, and closes the connection at the first Produce request.
func forwardUntilProduce(from net.Conn, address string) {
	defer from.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	go io.Copy(from, to)
	for head := make([]byte, 6); ; { // the size and the API key
		if _, err := io.ReadFull(from, head); err != nil || kmsg.Key(binary.BigEndian.Uint16(head[4:])) == kmsg.Produce {
			return
		}
		to.Write(head)
		io.CopyN(to, from, int64(binary.BigEndian.Uint32(head))-2)
	}
}

func TestProduceTimesOutIfARequestGetsNoResponse(t *testing.T) {
	between, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer between.Close()
	b, url := aBroker(t, between.Addr().String())
	go func() {
		for {
			conn, err := between.Accept()
			if err != nil {
				return
			}
			go forwardUntilProduce(conn, b.KafkaAddress())
		}
	}()
	if r := piped(t, t.Context(), strings.NewReader("a\n"), "produce", "t", "--timeout", "1s", "--url", url); r.code != 1 || !strings.Contains(r.err, "timed out") {
		t.Errorf("%+v", r)
	}
}
