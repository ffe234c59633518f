package reverseconn

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
)

// offered offers a connection in the background and returns the answer.
func offered(t *testing.T, a *Acceptor, wait time.Duration) <-chan protocol.ConnectAnswer {
	t.Helper()
	return offeredBy(t, a, wait, nil)
}

func offeredBy(t *testing.T, a *Acceptor, wait time.Duration, agent *Agent) <-chan protocol.ConnectAnswer {
	t.Helper()
	got := make(chan protocol.ConnectAnswer, 1)
	go func() {
		body, take, err := a.Answer(t.Context(), protocol.ConnectRequest{Phase: protocol.Offer, WaitMs: int32(wait.Milliseconds()), Code: agent.code()})
		if err != nil || take != nil {
			t.Errorf("offer: %v", err)
		}
		answer, err := protocol.DecodeConnectAnswer(body)
		if err != nil {
			t.Errorf("offer: %v", err)
		}
		got <- answer
	}()
	return got
}

type dialed struct {
	conn net.Conn
	err  error
}

func dial(t *testing.T, a *Acceptor, address string, within time.Duration) <-chan dialed {
	t.Helper()
	got := make(chan dialed, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		conn, err := a.Dial(ctx, "tcp", address)
		got <- dialed{conn, err}
	}()
	return got
}

// ready says that the broker for an offer was reached, and hands the connection over.
func ready(t *testing.T, a *Acceptor, token int64) (near net.Conn) {
	t.Helper()
	_, take, err := a.Answer(t.Context(), protocol.ConnectRequest{Phase: protocol.Ready, Token: token})
	if err != nil || take == nil {
		t.Fatalf("ready: %v", err)
	}
	near, far := net.Pipe()
	take(far, nil)
	return near
}

func (a *Acceptor) inUse() int {
	_, used := a.Counts()
	return used
}

func TestAcceptorProvidesConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAcceptor()
		if idle := <-offered(t, a, time.Second); idle.Wanted {
			t.Errorf("nobody wants a connection, but %+v", idle)
		}
		offer := offered(t, a, time.Minute)
		conn := dial(t, a, "broker:1", time.Minute)
		answer := <-offer
		if !answer.Wanted || answer.Address != "broker:1" {
			t.Fatalf("wanted %+v", answer)
		}
		near := ready(t, a, answer.Token)
		got := <-conn
		if got.err != nil || a.inUse() != 1 {
			t.Fatalf("%v, %d in use", got.err, a.inUse())
		}
		got.conn.Close()
		got.conn.Close()
		if _, err := near.Read(make([]byte, 1)); err == nil || a.inUse() != 0 {
			t.Errorf("closed, and read %v with %d in use", err, a.inUse())
		}
		// The address by which no broker in particular is asked for is not told.
		offer = offered(t, a, time.Minute)
		conn = dial(t, a, settings.AnyBroker, time.Minute)
		answer = <-offer
		if answer.Address != "" {
			t.Errorf("any broker is %q", answer.Address)
		}
		ready(t, a, answer.Token)
		(<-conn).conn.Close()
		if _, _, err := a.Answer(t.Context(), protocol.ConnectRequest{Phase: protocol.Ready, Token: answer.Token}); kafka.CodeOf(err) != kafka.InvalidRequest {
			t.Errorf("ready twice: %v", err)
		}
	})
}

func TestAcceptorSaysWhyThereIsNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAcceptor()
		class := func(err error, want source.Class, words string) {
			t.Helper()
			var e *source.Error
			if !errors.As(err, &e) || e.Class != want || !strings.Contains(err.Error(), words) || e.Hint == "" {
				t.Errorf("%v, want %s and %q", err, want, words)
			}
		}
		begun := time.Now()
		class((<-dial(t, a, settings.AnyBroker, 10*time.Second)).err, source.Timeout, "has offered no connection")
		if took := time.Since(begun); took >= 10*time.Second || took < 8*time.Second {
			t.Errorf("told after %v: it must be before who asked has given up", took)
		}
		// The other side says that it cannot: another offer would come to the same.
		offer, conn := offered(t, a, time.Minute), dial(t, a, settings.AnyBroker, time.Minute)
		answer := <-offer
		if _, _, err := a.Answer(t.Context(), protocol.ConnectRequest{Phase: protocol.Failed, Token: answer.Token, Code: "AUTHENTICATION_ERROR", Words: "no such user"}); err != nil {
			t.Fatal(err)
		}
		class((<-conn).err, source.Auth, "no such user")
		// It says nothing more: the next offer is taken.
		offer, conn = offered(t, a, time.Minute), dial(t, a, settings.AnyBroker, time.Minute)
		lost := <-offer
		again := <-offered(t, a, time.Minute)
		if !again.Wanted || again.Token == lost.Token {
			t.Fatalf("after an offer that was lost: %+v", again)
		}
		ready(t, a, again.Token)
		got := <-conn
		if got.err != nil {
			t.Fatal(got.err)
		}
		got.conn.Close()
		// Who waited has given up when the connection comes: it is closed.
		offer, conn = offered(t, a, time.Minute), dial(t, a, settings.AnyBroker, 2*time.Second)
		late := <-offer
		class((<-conn).err, source.Timeout, "did not become ready")
		if _, err := ready(t, a, late.Token).Read(make([]byte, 1)); err == nil {
			t.Error("a connection that nobody waits for stays open")
		}
		if n := a.inUse(); n != 0 {
			t.Errorf("%d are counted as in use", n)
		}
	})
}

func TestOnlyAgentsThatAllowWritesGetWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, failed := NewAcceptor(), make(chan error)
		write := func() {
			_, err := a.DialWriter(t.Context(), "tcp", settings.AnyBroker)
			failed <- err
		}
		go write()
		synctest.Wait()
		if answer := <-offeredBy(t, a, time.Second, &Agent{}); answer.Wanted {
			t.Fatal("a writer got the connection of an agent that only reads")
		}
		go write()
		if err := <-failed; err == nil || !strings.Contains(err.Error(), "pass only reads") {
			t.Errorf("a writer that comes after that offer: %v", err)
		}
		answer := <-offeredBy(t, a, time.Second, &Agent{Writes: true})
		if _, _, err := a.Answer(t.Context(), protocol.ConnectRequest{Phase: protocol.Failed, Token: answer.Token, Words: "no route"}); err != nil {
			t.Fatal(err)
		}
		if err := <-failed; err == nil || !strings.Contains(err.Error(), "an agent cannot connect to the source: no route") {
			t.Errorf("the first writer: %v", err)
		}
	})
}

func TestConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAcceptor()
		ctx, cancel := context.WithCancel(t.Context())
		for range offersMax {
			go func() { _, _, _ = a.Answer(ctx, protocol.ConnectRequest{WaitMs: 60_000}) }()
		}
		synctest.Wait()
		if _, _, err := a.Answer(ctx, protocol.ConnectRequest{WaitMs: 60_000}); kafka.CodeOf(err) != kafka.ThrottlingQuotaExceeded {
			t.Errorf("one offer more than %d: %v", offersMax, err)
		}
		cancel()
		synctest.Wait()
		if idle := <-offered(t, a, time.Second); idle.Wanted {
			t.Error("an offer after all others have gone is wanted by nobody, but taken")
		}
		a.used = usedMax
		if _, err := a.Dial(t.Context(), "tcp", settings.AnyBroker); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("one connection more than %d: %v", usedMax, err)
		}
		a.used = 0
	})
}

func TestJoinCopiesBothWaysAndEndsWithEitherSide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for i := range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			a, b := net.Pipe()
			c, d := net.Pipe()
			done := make(chan struct{})
			go func() { new(Opener).join(ctx, b, c); close(done) }()
			for _, pair := range [][2]net.Conn{{a, d}, {d, a}} {
				go func() { _, _ = pair[0].Write([]byte("word")) }()
				got := make([]byte, 4)
				if n, err := pair[1].Read(got); err != nil || string(got[:n]) != "word" {
					t.Fatalf("%q, %v", got[:n], err)
				}
			}
			switch i {
			case 0:
				a.Close()
			case 1:
				d.Close()
			default:
				cancel()
			}
			<-done
			for _, end := range []net.Conn{a, d} {
				if _, err := end.Read(make([]byte, 1)); err == nil {
					t.Error("one end was closed and the other is open")
				}
			}
			cancel()
		}
	})
}

func TestAWritingAgentCountsAsConnectedBetweenItsOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAcceptor()
		has := func(want bool, when string) {
			t.Helper()
			synctest.Wait()
			if a.HasWritingAgent() != want {
				t.Errorf("%s: an agent is connected: %v", when, !want)
			}
		}
		reading := offeredBy(t, a, time.Second, &Agent{})
		has(false, "with one that reads")
		<-reading
		writing := offeredBy(t, a, time.Minute, &Agent{Writes: true})
		has(true, "during an offer")
		<-writing
		has(true, "after it")
		time.Sleep(offerGap)
		has(false, "without another")
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		_, _ = a.offer(gone, time.Minute, protocol.WritingAgent)
		has(false, "after it has closed its connection")
	})
}
