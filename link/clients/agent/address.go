package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
)

const (
	// lookEvery is how often the agent asks where clients belong. lookMax limits the wait for each cluster.
	lookEvery = time.Second
	lookMax   = 3 * time.Second
	// lateAfter is the time between two looks after which the machine has been suspended.
	lateAfter = 30 * time.Second
	// vouchMax limits how far ahead an operator can declare the source live, so that a forgotten flag does not outlast the next disaster.
	vouchMax = 7 * 24 * time.Hour
)

// Bootstrap is the bootstrap address at the site of the source (ADR 0040).
type Bootstrap struct {
	// Listener is where it is bound, or "". Servers are the brokers that it leads to, with commas, or "" for those of the agent.
	Listener, Servers string
	// LiveUntil is the time until which it opens also if the agent has never reached hawser.
	LiveUntil time.Time
}

// address offers a Bootstrap. It is closed while clients belong to hawser, so that they try their other address.
type address struct {
	*agent
	servers []string
	port    clients.Port
	wakes   chan struct{} // room for one

	sourceID, hawserID string // as they last answered

	mu   sync.Mutex
	next chan struct{} // closed after the first look that has not begun yet
}

func (a *agent) newAddress() (*address, error) {
	b := a.Bootstrap
	configs := map[string]string{settings.KeyClientListener: b.Listener, settings.KeyClientServers: cmp.Or(b.Servers, a.Source[settings.KeyBootstrap])}
	if err := config.Link.Check(configs); err != nil {
		return nil, err
	}
	servers := settings.ClientsOf(configs).Servers()
	if slices.Contains(servers, b.Listener) {
		return nil, fmt.Errorf("%s would lead to itself. Name brokers of the source", b.Listener)
	}
	if time.Until(b.LiveUntil) > vouchMax {
		return nil, fmt.Errorf("%s is more than 7 days ahead. Set --source-live-until to an earlier time", b.LiveUntil.Format(time.RFC3339))
	}
	l, err := net.Listen("tcp", b.Listener)
	if err != nil {
		return nil, err
	}
	return &address{agent: a, servers: servers, wakes: make(chan struct{}, 1), next: make(chan struct{})}, l.Close()
}

func (d *address) run(ctx context.Context) {
	defer d.port.Close()
	var state apps.AgentAddress
	var said string
	for last := time.Now(); ; {
		d.mu.Lock()
		done := d.next
		d.next = make(chan struct{})
		d.mu.Unlock()

		look, silence := d.look(ctx)
		if ctx.Err() != nil {
			return
		}
		now := time.Now().Round(0) // the monotonic clock stands still in a suspended machine
		look.Late = now.Sub(last) > lateAfter
		look.Vouched = now.Before(d.Bootstrap.LiveUntil)
		last = now
		state = state.After(look)
		bound, side := "", apps.NoSide
		if state.Open {
			bound, side = d.Bootstrap.Listener, apps.SideSource
		}
		unbound := d.port.Set(ctx, bound, side, d.pass)
		close(done)
		said = d.tell(said, state, silence, unbound)

		select {
		case <-ctx.Done():
			return
		case <-d.wakes:
		case <-time.After(lookEvery):
		}
	}
}

// tell logs the state if that has changed, and returns its text.
func (d *address) tell(said string, state apps.AgentAddress, silence, unbound error) string {
	var text string
	switch {
	case unbound != nil:
		text = "cannot offer the bootstrap address. The agent tries again"
	case state.Open && state.Alone:
		text = "the bootstrap address leads to the source, although hawser does not answer"
	case state.Open:
		text = "the bootstrap address leads to the source"
	case state.Alone:
		text = "the bootstrap address is closed, because hawser does not answer and may be the live cluster. If the source is live, restart the " +
			"agent with --source-live-until"
	default:
		text = "the bootstrap address is closed, because hawser is the live cluster"
	}
	switch err := cmp.Or(unbound, silence); {
	case text == said:
	case err != nil:
		d.Logger.Warn(text, "link", d.Link, "error", err)
	default:
		d.Logger.Info(text, "link", d.Link, "servers", strings.Join(d.servers, ","))
	}
	return text
}

// look asks hawser, and then the source. It also returns why hawser has not answered.
func (d *address) look(ctx context.Context) (look apps.AgentLook, silence error) {
	if d.sourceID == "" {
		if err := d.probeSource(ctx); err != nil {
			return look, fmt.Errorf("reach the source: %w", err)
		}
	}
	look.Side, silence = d.askSide(ctx)
	look.SourceUp = d.probeSource(ctx) == nil
	return look, silence
}

func (d *address) probeSource(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	found, err := d.kafka.Probe(ctx)
	if err == nil {
		d.sourceID = found.ClusterID
	}
	return err
}

func (d *address) askSide(ctx context.Context) (apps.Side, error) {
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	if d.hawserID == "" { // this also finds the brokers that are left
		found, err := d.there.Probe(ctx)
		if err != nil {
			return apps.NoSide, err
		}
		d.hawserID = found.ClusterID
	}
	hello := protocol.HelloRequest{Link: protocol.LinkInfo{Name: d.Link}}
	body, err := d.there.Call(ctx, &protocol.Request{Ask: protocol.Ask{Key: protocol.DescribeSide, Body: hello.Encode()}, Caller: d.sourceID,
		Callee: d.hawserID})
	if err != nil {
		d.hawserID = ""
		return apps.NoSide, err
	}
	if apps.Side(body) == apps.SideSource {
		return apps.SideSource, nil
	}
	return apps.SideHere, nil
}

// pass connects a client after a new look. When the network of a site returns, a client can be faster than the next regular one.
func (d *address) pass(_ context.Context, conn net.Conn) {
	side, period := d.port.Side()
	d.mu.Lock()
	looked := d.next
	d.mu.Unlock()
	wakeup.Send(d.wakes)
	select {
	case <-period.Done():
	case <-looked:
	}
	if side == apps.SideSource && period.Err() == nil {
		d.port.Connect(period, conn, d.servers)
	}
}
