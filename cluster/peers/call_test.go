package peers_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/kafka"
)

type noRights struct{}

func (noRights) Allowed(string, string, kmsg.ACLOperation, kmsg.ACLResourceType, string) bool {
	return false
}

func (noRights) AllowedSomewhere(string, string, kmsg.ACLOperation, kmsg.ACLResourceType) bool {
	return false
}

type pair struct{ A, B int }

// callable starts broker 2 with these methods.
func callable(t *testing.T, methods peers.Methods, change func(*handler.Deps)) (address string) {
	t.Helper()
	deps := handler.Deps{ClusterID: "c", NodeID: 2, Calls: methods}
	if change != nil {
		change(&deps)
	}
	server := handler.NewServer(deps)
	if err := server.Listen(handler.Listener{Name: "INTERNAL", Address: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	go server.Serve()
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		server.Shutdown(ctx)
	})
	return server.Addr("INTERNAL")
}

func caller(t *testing.T, address func(int32) (string, error)) *peers.Peers {
	t.Helper()
	p := peers.New(peers.Config{ClusterID: "c", Address: address, Timeout: 10 * time.Second})
	t.Cleanup(p.Close)
	return p
}

func always(address string) func(int32) (string, error) {
	return func(int32) (string, error) { return address, nil }
}

func TestABrokerCallsAnother(t *testing.T) {
	address := callable(t, peers.Methods{
		"add": peers.On(func(_ context.Context, in pair) (int, error) { return in.A + in.B, nil }),
		"refuse": peers.On(func(context.Context, pair) (int, error) {
			return 0, kafka.Errorf(kafka.GroupIDNotFound, "No such group.")
		}),
		"size": peers.On(func(_ context.Context, in []byte) ([]byte, error) { return in, nil }),
	}, nil)
	p := caller(t, always(address))
	var sum int
	if err := p.Call(t.Context(), 2, "add", pair{3, 4}, &sum); err != nil || sum != 7 {
		t.Errorf("3+4 = %d, %v", sum, err)
	}
	var refused *kafka.Error
	err := p.Call(t.Context(), 2, "refuse", pair{}, nil)
	if !errors.As(err, &refused) || refused.Code != kafka.GroupIDNotFound || refused.Message != "No such group." || unanswered(err) {
		t.Errorf("a method's error: %v", err)
	}
	big := make([]byte, 8<<20)
	long, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // the race detector makes JSON slow
	defer cancel()
	if err := p.Call(long, 2, "size", big, &big); err != nil || len(big) != 8<<20 {
		t.Errorf("%d bytes, %v", len(big), err)
	}
	if err := p.Call(t.Context(), 2, "size", make([]byte, 16<<20), nil); kafka.CodeOf(err) != kafka.MessageTooLarge {
		t.Errorf("too many bytes: %v", err)
	}
}

// TestCallsThatAreNotAnswered checks that the error names the broker and the reason, and can be recognized.
func TestCallsThatAreNotAnswered(t *testing.T) {
	methods := peers.Methods{"add": peers.On(func(_ context.Context, in pair) (int, error) { return in.A + in.B, nil })}
	for _, c := range []struct {
		name, text string
		unanswered bool
		node       int32
		address    string
	}{
		{"a newer method", "Broker 2 does not answer: its version does not know newer", true, 2, callable(t, methods, nil)},
		{"another broker at the address", "Broker 3 does not answer: broker 2 has its address now", true, 3, callable(t, methods, nil)},
		{"nobody at the address", "Broker 2 does not answer", true, 2, ports.Address(t)},
		{"no permission", "super user", false, 2, callable(t, methods, func(d *handler.Deps) { d.Authorizer = noRights{} })},
		{"another cluster", "belongs to cluster other", false, 2, callable(t, methods, func(d *handler.Deps) { d.ClusterID = "other" })},
	} {
		err := caller(t, always(c.address)).Call(t.Context(), c.node, "newer", pair{}, nil)
		if err == nil || !strings.Contains(err.Error(), c.text) || unanswered(err) != c.unanswered {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// A paused broker does not respond and closes no connection. The call ends when the broker is no longer alive, or at its deadline. The method
// ends as well.
func TestACallEndsWithItsBroker(t *testing.T) {
	ended := make(chan struct{}, 2)
	address := callable(t, peers.Methods{"wait": func(ctx context.Context, _ json.RawMessage) (any, error) {
		<-ctx.Done()
		ended <- struct{}{}
		return nil, ctx.Err()
	}}, nil)
	var mu sync.Mutex
	asked := 0
	p := caller(t, func(int32) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		asked++
		if asked > 3 {
			return "", kafka.Errorf(kafka.BrokerNotAvailable, "Broker 2 is not alive.")
		}
		return address, nil
	})
	long, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := p.Call(long, 2, "wait", nil, nil); !unanswered(err) || !strings.Contains(err.Error(), "Broker 2") || long.Err() != nil {
		t.Errorf("a broker that is gone: %v", err)
	}
	<-ended
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := caller(t, always(address)).Call(short, 2, "wait", nil, nil); !unanswered(err) || !strings.Contains(err.Error(), "Broker 2") {
		t.Errorf("a slow broker: %v", err)
	}
	<-ended
}

// Calls do not wait for each other.
func TestCallsRunSideBySide(t *testing.T) {
	const n = 20
	var all sync.WaitGroup
	all.Add(n)
	address := callable(t, peers.Methods{"meet": func(context.Context, json.RawMessage) (any, error) {
		all.Done()
		all.Wait()
		return nil, nil
	}}, nil)
	p := caller(t, always(address))
	var callers sync.WaitGroup
	for range n {
		callers.Go(func() {
			if err := p.Call(t.Context(), 2, "meet", nil, nil); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
}

// unanswered reports whether an error of Call means that the broker did not respond.
func unanswered(err error) bool {
	return kafka.CodeOf(err) == kafka.BrokerNotAvailable || errors.Is(err, context.DeadlineExceeded)
}
